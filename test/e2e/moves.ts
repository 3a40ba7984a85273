import { expect } from 'vitest';
import { z } from 'zod';
import * as lab from '../../lab/lab.ts';
import { keysBelow } from './consul-keys.ts';
import type { FaultApp } from './fault-apps.ts';
import { arm, disarm } from './fault-injection.ts';
import { doneSince, missingRows, rowsInSnapshots } from './fleet.ts';
import { expectRoles, type Roles } from './placement.ts';
import { SITUATIONS, type SituationName } from './situations.ts';
import {
  covey,
  eventually,
  must,
  mustAll,
  NODES,
  type NodeName,
  type PublishedApp,
  record,
  requestVia,
  rootCertificate,
} from './support.ts';

/** The steps of a move in order, each with the role of the node that runs it. Only update.sh adds `script`. */
export const STEPS = [
  'fetch@old',
  'build@next',
  'check@next',
  'send-first@old',
  'create@next',
  'certificates@next',
  'hold@old',
  'drain@old',
  'stop@old',
  'send@old',
  'adopt@next',
  'register@old',
  'script@next',
  'start@next',
  'health@next',
  'register@next',
  'commit@third',
  'acknowledge@third',
  'clear@next',
  'clear@old',
] as const;
export type StepName = (typeof STEPS)[number];

/** The steps of a deploy that replaces one service. `old` is the master, and `next` the slave. */
export const PARTIAL_STEPS = [
  'fetch@next',
  'build@old',
  'check@old',
  'prepare@old',
  'hold@old',
  'drain@old',
  'stop@old',
  'snapshot@old',
  'start@old',
  'health@old',
  'register@old',
  'commit@third',
  'acknowledge@third',
  'clear@old',
] as const;

/** The steps of such a deploy that are different if the service starts first. */
export const START_FIRST_STEPS = [
  'start@old',
  'health@old',
  'stand-in@old',
  'commit@third',
  'retire@old',
] as const;
export type PartialStepName = (typeof PARTIAL_STEPS | typeof START_FIRST_STEPS)[number];

/** A fault. `strike` injects it and `repair` removes it. Neither adds a delay. */
export interface Fault {
  strike(roles: Roles): Promise<unknown>;
  repair(roles: Roles): Promise<unknown>;
}

const peerDies = (role: keyof Roles): Fault => ({
  strike: (roles) => must(roles[role], 'docker', 'kill', 'covey-peer'),
  repair: (roles) => must(roles[role], 'docker', 'start', 'covey-peer'),
});
const machineDies = (role: keyof Roles): Fault => ({
  strike: (roles) => lab.kill(roles[role]),
  repair: (roles) => lab.start(roles[role]),
});

const STORE = '/var/lib/buttervolume';
const FILLER = `${STORE}/filler`;
let leader: NodeName | undefined;

export const FAULTS = {
  'the step fails': { strike: async () => undefined, repair: async () => undefined },
  'the coordinator dies': peerDies('third'),
  'the peer of the old master dies': peerDies('old'),
  'the peer of the new master dies': peerDies('next'),
  'the machine of the coordinator is off': machineDies('third'),
  'the machine of the old master is off': machineDies('old'),
  'the machine of the new master is off': machineDies('next'),
  'Consul loses its leader': {
    strike: async () => {
      leader = await consulLeader();
      await must(leader, 'docker', 'kill', 'covey-consul');
    },
    repair: async () => leader && must(leader, 'docker', 'start', 'covey-consul'),
  },
  'the two ends do not reach each other': {
    strike: ({ old, next }) => changeDropRules('-I', old, next),
    repair: ({ old, next }) => changeDropRules('-D', old, next),
  },
  'the new master is cut off': {
    strike: ({ next }) => lab.partition(next),
    repair: ({ next }) => lab.heal(next),
  },
  'the disk of the new master is full': {
    strike: async ({ next }) => {
      // Use ever smaller files to fill the last free space.
      const script = `for size in 1G 64M 4M 256K; do i=0; while fallocate -l $size ${FILLER}-$size-$i 2>/dev/null; do i=$((i+1)); done; done; sync -f ${STORE}`;
      await must(next, 'sh', '-c', script);
    },
    repair: ({ next }) => must(next, 'sh', '-c', `rm -f ${FILLER}*; sync -f ${STORE}`),
  },
} satisfies Record<string, Fault>;
export type FaultName = keyof typeof FAULTS;

/** Returns every combination in `npm run test:faults -- --of matrix`, and otherwise the chosen ones. */
export function matrixCases<Step>(
  faults: readonly FaultName[],
  steps: readonly Step[],
  chosen: [FaultName, NoInfer<Step>][],
): [FaultName, Step][] {
  if (process.env.COVEY_FAULTS_OF !== 'matrix') return chosen;
  return faults.flatMap((fault) => steps.map((step): [FaultName, Step] => [fault, step]));
}

/** Returns the node that is Consul's current leader. */
export async function consulLeader(): Promise<NodeName> {
  const output = await must('node3', 'consul-api', 'status/leader');
  for (const node of NODES) if (output.includes(`"${await lab.address(node)}:`)) return node;
  throw new Error(`no leader: ${output}`);
}

async function changeDropRules(action: '-I' | '-D', one: NodeName, other: NodeName): Promise<void> {
  const address = await lab.address(other);
  for (const [chain, side] of [
    ['PREROUTING', '-s'],
    ['POSTROUTING', '-d'],
  ] as const)
    await must(one, 'iptables', '-w', '-t', 'mangle', action, chain, side, address, '-j', 'DROP');
}

/** Moves or redeploys an app again and again, while a client continuously writes to it. */
export async function movingApp({ app, host, containers, move, remove }: FaultApp) {
  const ca = await rootCertificate('node3');
  let master: NodeName = 'node1';
  const acknowledged = new Set<string>();
  let lost: string[] = [];
  let written = 0;
  let rounds = 0;

  /** Writes notes through a node until the returned function is called. */
  const startWriter = (via: NodeName) => {
    let isWriting = true;
    const finished = (async () => {
      while (isWriting) {
        const text = `note${written++}`;
        // A failed request is not acknowledged.
        const page = await requestVia(via, { host, path: '/notes', ca, form: { text } }).catch(
          () => undefined,
        );
        if (page?.status === 201) acknowledged.add(text);
        await new Promise((resolve) => setTimeout(resolve, 50)); // The delay sets the client's write rate.
      }
    })();
    return async () => {
      isWriting = false;
      await finished;
    };
  };

  const rolesNow = (): Roles => ({
    old: master,
    next: master === 'node1' ? 'node2' : 'node1',
    third: 'node3',
  });

  /**
   * Runs a command, and injects `fault` at the start of `step`. Returns whether the app has failed
   * over, once the cluster has recovered.
   */
  async function runWithFault(command: string[], step: StepName | PartialStepName, fault: FaultName) {
    const [roles, startedAt] = [rolesNow(), Date.now()];
    const [kind, role] = step.split('@') as [string, keyof Roles];
    const { strike, repair } = FAULTS[fault];
    const mode = fault === 'the step fails' ? 'fail' : 'wait';
    const point = await arm(roles.third, `begin:${kind}@${roles[role]}`, mode);
    const stopWriting = startWriter(roles.third);
    try {
      const running = covey(roles.third, ...command);
      try {
        await point.reached();
        await strike(roles);
      } finally {
        // The release fails if the coordinator's machine is off.
        await point.release().catch(() => undefined);
      }
      await running;
    } finally {
      await repair(roles);
      await stopWriting();
      // A coordinator that was powered off still has the armed fault point.
      await disarm(roles.third);
    }
    await waitUntilIdle([app]);
    await readNotes();
    const hasFailedOver = (await doneSince(startedAt)).some((each) => each.takeover && each.app === app.name);
    if (hasFailedOver) await recoverFromFailover();
    await expectIntact();
    return hasFailedOver;
  }

  /**
   * Checks that a snapshot has the notes that the failover has replaced, and makes the previous master
   * the slave.
   */
  async function recoverFromFailover(): Promise<void> {
    const replaced = missingRows([...acknowledged], await readNotes());
    await eventually(
      async () => missingRows(replaced, await rowsInSnapshots(app.project, NODES)),
      (missing) => missing.length === 0,
      60_000,
      1_000,
    );
    for (const note of replaced) acknowledged.delete(note);
    const current = await record(app.name);
    master = current?.master as NodeName;
    const { old, next } = rolesNow();
    if (current?.slave !== next)
      await must('node3', 'covey', 'move', app.name, '--to', old, '--replica', next, '--wait');
    console.log(
      `${app.name} has failed over to ${master}. Only a snapshot has ${replaced.length} of its notes.`,
    );
  }

  const idOfStore = () => must(master, 'docker', 'inspect', '--format', '{{.Id}}', `${app.project}-store-1`);
  const servedRound = async () => (await requestVia('node3', { host, path: '/round', ca })).body;

  await expectIntact();
  return {
    app,
    /** The number of acknowledged notes. `lost` counts those missing at the last check. */
    written: () => acknowledged.size,
    lost: () => lost.length,
    /**
     * Moves the app and injects `fault` at the start of `step`. The cluster must recover with no
     * intervention except the removal of the fault.
     */
    async survive(step: StepName, fault: FaultName): Promise<void> {
      const roles = rolesNow();
      const blob = `${STORE}/volumes/${app.project}_data/blob`;
      await must(roles.old, 'dd', 'if=/dev/urandom', `of=${blob}`, 'bs=1M', 'count=8', 'status=none');
      await runWithFault(move(roles), step, fault);
      // An app from `covey up` rejects a move that changes nothing. covey may have replaced its slave.
      const current = await record(app.name);
      const isMoved = containers > 1 && current?.master === roles.next && current.slave === roles.old;
      if (!isMoved) await must(roles.third, 'covey', ...move(roles), '--wait');
      expect(await record(app.name)).toMatchObject({ master: roles.next, slave: roles.old });
      master = roles.next;
      await expectIntact();
    },
    /**
     * Like `survive`, for a deploy that replaces only the web service of an app from `covey up`. The
     * app must then serve the release that its record names, and only a failover may replace the store's container.
     */
    async survivePartialDeploy(step: PartialStepName, fault: FaultName): Promise<void> {
      const [store, before, old] = [await idOfStore(), await servedRound(), await record(app.name)];
      const round = `${++rounds}`;
      const command = ['env', 'set', app.name, `ROUND=${round}`];
      const hasFailedOver = await runWithFault(command, step, fault);
      const keptStore = hasFailedOver ? await idOfStore() : store;
      const isCommitted = (await record(app.name))?.deploy_id !== old?.deploy_id;
      expect(await servedRound()).toBe(isCommitted ? round : before);
      await must('node3', 'covey', ...command, '--wait');
      expect([await servedRound(), await idOfStore()]).toEqual([round, keptStore]);
      await expectIntact();
    },
    /** Puts the running app through a situation while its client writes, and checks its data. */
    async endure(situation: SituationName): Promise<void> {
      const roles = rolesNow();
      const stopWriting = startWriter(roles.third);
      try {
        await SITUATIONS[situation](app, roles);
      } finally {
        await stopWriting();
      }
      await waitUntilIdle([app]);
      await expectIntact();
      const { master: now } = (await record(app.name)) as { master: NodeName };
      master = now;
    },
    end: async () => {
      for (const node of NODES) await disarm(node);
      await remove();
    },
  };

  async function readNotes(): Promise<string> {
    const page = await eventually(
      () => requestVia('node3', { host, path: '/notes', ca }),
      ({ status }) => status === 200,
      120_000,
    );
    return page.body;
  }

  /**
   * Checks that the app runs only on its master, has every acknowledged note, and left nothing on
   * other nodes.
   */
  async function expectIntact(): Promise<void> {
    lost = missingRows([...acknowledged], await readNotes());
    expect(lost).toEqual([]);
    await expectRoles(app, containers);
  }
}

/**
 * Waits until all peers are ready, all Consul members are alive, and the apps have neither a
 * journal nor a lock.
 */
export async function waitUntilIdle(
  apps: readonly Pick<PublishedApp, 'name'>[],
  timeoutMs = 180_000,
): Promise<void> {
  const waitUntilReady = (node: NodeName) =>
    eventually(
      async () => {
        // Use curl, because the CLI would slow down a machine that is still booting.
        const [readiness = '', members = ''] = await mustAll(
          node,
          'curl -s http://127.0.0.1:7702/readyz',
          'consul-api agent/members',
        );
        const { ready, checks } = readinessSchema.parse(JSON.parse(readiness));
        const alive = membersSchema
          .parse(JSON.parse(members))
          .filter(({ Status }) => Status === ALIVE).length;
        return { node, ready: ready && checks.consul.ok, alive };
      },
      ({ ready, alive }) => ready && alive === NODES.length,
      timeoutMs,
      500,
    );
  await Promise.all(NODES.map(waitUntilReady));
  // Each app needs to be idle only once, because a scheduled job may lock it again.
  const busy = new Set(apps.map(({ name }) => name));
  await eventually(
    async () => {
      const [journals, locks] = await Promise.all([keysBelow('covey/journal/'), keysBelow('lock/app/')]);
      for (const name of busy)
        if (!journals.has(name) && locks.get(name)?.session === undefined) busy.delete(name);
      return [...busy];
    },
    (left) => left.length === 0,
    timeoutMs,
    500,
  );
}

const readinessSchema = z.object({
  ready: z.boolean(),
  checks: z.object({ consul: z.object({ ok: z.boolean() }) }),
});
const membersSchema = z.array(z.object({ Status: z.number() }));
/** Serf's status number for a live member. */
const ALIVE = 1;
