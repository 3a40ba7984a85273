import { expect } from 'vitest';
import type { RunResult } from '../../../lab/run.ts';
import { resourcesOn } from '../placement.ts';
import {
  composeFile,
  covey,
  destroy,
  must,
  NODES,
  type NodeName,
  publish,
  record,
  rootCertificate,
} from '../support.ts';
import { removeApp } from '../up/laptop.ts';
import { clearConditions, injectCondition, type Roles } from './conditions.ts';
import { type AcceptanceApp, type ExpectedState, expectEverywhere, requestPage } from './expected-state.ts';
import { type Case, type Condition, type Project, TRANSITIONS, type Transition, titleOf } from './table.ts';

/** An app's master and slave. */
type Placement = Pick<ExpectedState, 'master' | 'slave'>;

/** The expected error output: the cause, the step that failed, and the outcome for the app. */
const EXPECTED_ERRORS: Partial<Record<Condition, RegExp>> = {
  sendFails:
    /operation not permitted.*send the volumes to node\d while the app runs.*The operation was undone\./is,
  // This failure occurs before the app is stopped. The fault matrix covers a later one, at `adopt`.
  restoreFails: /operation not permitted.*create the containers.*The operation was undone\./is,
  nobodyWithGit: /No live node can reach the repository/,
};

/** A project for `covey up`, without any key for covey. */
const PLAIN_COMPOSE = `services:
  web:
    build: .
    restart: unless-stopped
    volumes: ["data:/data"]
volumes:
  data:
    labels: {purpose: notes}
`;

/**
 * Publishes one app of the given kind, on which any selection of cells can run in sequence.
 * @param repo only letters, so that it is also the name of the compose project
 */
export async function setUpAcceptanceApp(repo: string, project: Project, command: 'up' | 'deploy') {
  const host = `${repo}.lab`;
  const withVolumes = command === 'up' ? PLAIN_COMPOSE : composeFile(host);
  const compose = project === 'data' ? withVolumes : withoutVolumes(withVolumes);
  let releases = 0;
  const publishRelease = async () => {
    const text = `${repo} ${++releases}`;
    return { text, app: await publish(repo, { compose, release: text }) };
  };
  const { app: published } = await publishRelease();
  const app: AcceptanceApp =
    command === 'up'
      ? { ...published, name: repo, project: repo, host, ca: await rootCertificate('node3') }
      : { ...published, host };
  const remove = () => (command === 'up' ? removeApp(repo) : destroy(app.http));
  const deployArguments = ({ master, slave }: Placement): string[] => {
    const nodes = ['--master', master, ...(slave ? ['--replica', slave] : [])];
    if (command === 'deploy') return ['app', 'deploy', app.http, 'master', ...nodes, '--wait'];
    const source = [app.http, '--branch', 'master', '--name', repo, '--domain', `${host}=web:8000`];
    return ['up', ...source, ...nodes, ...(slave ? [] : ['--no-replica']), '--yes', '--wait'];
  };
  await clearConditions();
  await remove();

  /** Brings the app into the transition's initial state, if necessary. */
  async function prepareFor(transition: Transition): Promise<void> {
    const current = await record(app.name);
    if (transition === 'new') {
      if (current) await remove();
    } else if (!current?.slave) {
      const master = (current?.master ?? 'node1') as NodeName;
      const slave = NODES.find((node) => node !== master) ?? master;
      await must(master, 'covey', ...deployArguments({ master, slave }));
    }
  }

  return {
    run: async (cell: Case): Promise<void> => {
      const { transition, condition, outcome } = cell;
      await prepareFor(transition);
      const from = (await record(app.name)) as (Record<string, unknown> & Placement) | undefined;
      const oldRelease = from && (await requestPage(app, 'node1', '/release')).body.trim();
      const to = destination(transition, from);
      const roles: Roles = { current: from?.master, future: to.master };
      const next = await publishRelease();
      let result: RunResult;
      let before: RunningState | undefined;
      let notes: string | undefined;
      try {
        await injectCondition(condition, app, roles);
        if (from && project === 'data')
          expect((await requestPage(app, from.master, '/notes', { text: titleOf(cell) })).status).toBe(201);
        before = from && (await runningState(app, from.master, project));
        notes = project === 'data' ? (before?.notes ?? '') : undefined;
        result = await covey(bystander(roles), ...deployArguments(to));
      } finally {
        await clearConditions();
      }
      if (outcome === 'deployed' || outcome === 'from a peer') {
        expect([result.exitCode, result.stderr]).toEqual([0, '']);
        const fetchedFromPeer = `${to.master} cannot reach the repository, so it gets the release from node`;
        expect(result.stdout.includes(fetchedFromPeer)).toBe(outcome === 'from a peer');
        await expectEverywhere(app, { ...to, release: next.text, commit: next.app.commit, notes });
        if (from && from.master !== to.master && notes !== undefined)
          expect((await resourcesOn(app, from.master)).snapshots).toBe(true);
        return;
      }
      expect(result.exitCode).not.toBe(0);
      expect(result.stderr).toMatch(EXPECTED_ERRORS[condition] ?? /^$/);
      if (outcome === 'refused') for (const node of NODES) expect(result.stderr).toContain(node);
      expect(await record(app.name)).toEqual(from);
      const commit = `${from?.commit}`;
      await expectEverywhere(app, from && { ...placementOf(from), release: oldRelease ?? '', commit, notes });
      if (before) expect(await runningState(app, before.node, project)).toEqual(before);
    },
    end: async () => {
      await clearConditions();
      await remove();
    },
  };
}

/** Returns the placement that a transition requests. */
function destination(transition: Transition, from: Placement | undefined): Placement {
  if (transition === 'new') return { master: 'node1', slave: 'node2' };
  if (!from?.slave) throw new Error(`${TRANSITIONS[transition].title}: the app has no replica`);
  if (transition === 'again') return placementOf(from);
  if (transition === 'swap') return { master: from.slave, slave: from.master };
  const third = NODES.find((node) => node !== from.master && node !== from.slave);
  return { master: third ?? from.master, slave: null };
}

const placementOf = ({ master, slave }: Placement): Placement => ({ master, slave });

/** Returns a node that is neither the current nor the future master. It receives the command. */
const bystander = ({ current, future }: Roles): NodeName =>
  NODES.findLast((node) => node !== current && node !== future) ?? 'node3';

interface RunningState {
  node: NodeName;
  /** The containers' IDs and start times, which reveal a restart. */
  containers: string;
  notes: string | undefined;
}

async function runningState(app: AcceptanceApp, node: NodeName, project: Project): Promise<RunningState> {
  const ids = await must(node, 'docker', 'ps', '--quiet', '--filter', `name=${app.project}`);
  const format = '{{.Id}} {{.State.StartedAt}}';
  const containers = await must(node, 'docker', 'inspect', '--format', format, ...ids.trim().split('\n'));
  const page = await requestPage(app, node, '/notes');
  return { node, containers, notes: project === 'data' ? page.body : undefined };
}

function withoutVolumes(compose: string): string {
  return compose.replace(/ {4}volumes: .*\n/, '').replace(/volumes:\n {2}data:\n.*\n/, '');
}
