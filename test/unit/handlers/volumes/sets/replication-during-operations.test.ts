import { describe, expect, it } from 'vitest';
import { newJournalEntry } from '../../../../../src/engine/journal.ts';
import { planDeploy } from '../../../../../src/engine/planner/deploy.ts';
import { planRestart, planStart } from '../../../../../src/engine/planner/lifecycle.ts';
import { planRestore, planRestoreToVolume } from '../../../../../src/engine/planner/restore.ts';
import { planSnapshot } from '../../../../../src/engine/planner/snapshot.ts';
import { committedMoveTargetOf } from '../../../../../src/handlers/volumes/sets/pending-reverts.ts';
import { createReplicationGate } from '../../../../../src/handlers/volumes/sets/replication-gate.ts';
import { assertSnapshotName, formatSnapshotName } from '../../../../../src/volumes/snapshot-name.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { full, input, plan, running } from '../../../engine/planner/cases.ts';

const { signal } = new AbortController();
const [DATA, FILES] = full(['data', 'files']);
const SITE = 'a.example.com {\n\treverse_proxy foo-web-1:80\n}\n';
const APP = { master: 'n1', slave: 'n2', volumes: ['data', 'files'], caddyfile: SITE };
const SNAPSHOTS = { [DATA]: formatSnapshotName(DATA, 1e15), [FILES]: formatSnapshotName(FILES, 1e15) };
const ROLES = { db: 'server', web: 'server', worker: 'background' };

/** Plans a partial deploy that replaces one service. */
function partialPlan(replaced, { isStartFirst = false } = {}) {
  const names = Object.keys(ROLES);
  const containers = names.map((service) => running(service, { id: service, spare: true }));
  const swap = isStartFirst ? { services: [replaced], kept: [], changed: [], asked: true } : null;
  const base = input({ before: APP, after: APP, containers, swap });
  const services = names.map((service) => ({
    service,
    role: ROLES[service],
    change: service === replaced ? 'replaced' : 'kept',
    reasons: [],
    containers: [{ id: service, isRunning: true }],
    canCreateEarly: true,
    volumes: service === 'db' ? [DATA] : [],
  }));
  const ct = Object.fromEntries(containers.map(({ service, name }) => [service, name]));
  return planDeploy({ ...base, record: { ...base.record, ct }, comparison: { services } });
}

const { existing, survey, root, identity } = input({ before: APP, after: APP });
const choice = { volume: DATA, snapshot: assertSnapshotName(SNAPSHOTS[DATA]) };
const onApp = {
  coordinator: 'n3',
  root,
  project: identity.project,
  existing,
  survey,
  inMaintenance: false,
  live: ['n1', 'n2'],
  services: ['web'],
  additionalSurveys: {},
  choices: [choice],
  now: 0,
};

/** Returns the gate of n1 for a journal. `state` overrides its fields. */
function gateWith(operation, state) {
  const kv = fakeKv();
  kv.write('app/shop', JSON.stringify(existing.record));
  const entry = { ...newJournalEntry({ requestId: 'r', coordinator: 'n3', plan: operation }), ...state };
  kv.write('covey/journal/shop', JSON.stringify(entry));
  const lease = { covers: () => true, forbids: () => false };
  const fences = { passCount: () => 0 };
  return createReplicationGate({ node: 'n1', kv, fences, lease, consulHasLeader: () => true });
}

const idsUpTo = ({ steps }, last) =>
  steps.slice(0, steps.findIndex(({ id }) => id === last) + 1).map(({ id }) => id);

/**
 * Returns the steps up to the commit during which replication pauses. An undo passes through the same
 * journals in reverse order.
 */
async function pausedSteps(operation) {
  const paused = [];
  for (const { id, action } of operation.steps.filter(({ afterCommit }) => !afterCommit))
    if (!(await gateWith(operation, { begun: idsUpTo(operation, id) }).isOpen('shop', signal)))
      paused.push(action.kind);
  return paused.join(' ');
}

describe('replication never pauses', () => {
  it.each([
    ['in a start-first deploy', () => partialPlan('web', { isStartFirst: true })],
    ['in a deploy of a worker', () => partialPlan('worker')],
    ['in a restart', () => planRestart(onApp, {})],
    ['in a start', () => planStart(onApp, { next: undefined, known: {} })],
    ['in a snapshot that stops the app', () => planSnapshot({ ...onApp, volumes: [DATA], stop: true })],
    [
      'in a restore to another volume',
      () => planRestoreToVolume({ ...onApp, survey: { ...survey, volumes: ['copy'] }, choice, to: 'copy' }),
    ],
  ])('%s', async (_, planned) => {
    expect(await pausedSteps(planned())).toBe('');
  });
});

describe('replication pauses', () => {
  it.each([
    [
      'from the snapshot that the undo of a deploy restores',
      () => plan({ before: APP, after: APP }),
      'snapshot start health register commit',
    ],
    [
      'during a script',
      () => plan({ before: APP, after: APP, update: true }),
      'snapshot script start health register commit',
    ],
    [
      'from the snapshot of a partial deploy that holds requests',
      () => partialPlan('web'),
      'snapshot start health register commit',
    ],
    [
      'from the safety snapshots of a restore',
      () => planRestore(onApp),
      'snapshot restore start health commit',
    ],
    [
      'from the stop of a move',
      () => plan({ before: APP, after: { ...APP, master: 'n2', slave: 'n1' } }),
      'stop send adopt register start health register commit',
    ],
  ])('%s', async (_, planned, steps) => {
    expect(await pausedSteps(planned())).toBe(steps);
  });

  it('on a master that returns during a failover', async () => {
    const steps = [{ kind: 'adopt', volumes: [DATA], snapshots: {}, from: '', present: [] }].map(
      (action) => ({
        id: 'adopt@n2',
        node: 'n2',
        title: 'adopt',
        afterCommit: false,
        action,
      }),
    );
    expect(await pausedSteps({ operation: 'deploy', steps })).toBe('adopt');
  });

  it('after the commit of a restore until its snapshots are the newest', async () => {
    const isOpen = (results) =>
      gateWith(planRestore(onApp), { committed: true, results }).isOpen('shop', signal);
    expect([await isOpen({}), await isOpen({ 'promote@n1': null })]).toEqual([false, true]);
  });
});

it('only a committed move shows that the new master has every write of the old one', () => {
  const nodes = { before: APP, after: { ...APP, master: 'n2', slave: 'n1' } };
  const targetOf = (operation, committed, node = 'n1') =>
    committedMoveTargetOf(
      { ...newJournalEntry({ requestId: 'r', coordinator: 'n3', plan: operation }), committed },
      node,
    );
  const [move, failover] = [plan(nodes), planDeploy({ ...input(nodes), data: { from: 'replicas' } })];
  expect(targetOf(move, true)).toBe('n2');
  const others = [
    targetOf(move, false),
    targetOf(move, true, 'n3'),
    targetOf(failover, true),
    targetOf(plan({ before: APP, after: APP }), true),
  ];
  expect(others).toEqual([undefined, undefined, undefined, undefined]);
});

it('replication continues on the old master while only the new one has to undo a move', async () => {
  const move = plan({ before: APP, after: { ...APP, master: 'n3' } });
  const begun = idsUpTo(move, 'start@n3').filter((id) => id.endsWith('@n3'));
  expect(await gateWith(move, { begun }).isOpen('shop', signal)).toBe(true);
});

describe('after the snapshot of a partial deploy', () => {
  function gateAfterSnapshot(keptData) {
    const deploy = partialPlan('web');
    const results = { 'snapshot@n1': { snapshots: SNAPSHOTS, keptData: { buffering: [], ...keptData } } };
    return gateWith(deploy, { begun: idsUpTo(deploy, 'health@n1'), results });
  }

  it('replication continues if the undo restores no volume', async () => {
    const gate = gateAfterSnapshot({ spared: [], reachable: ['db'] });
    expect(await gate.isOpen('shop', signal)).toBe(true);
  });

  it('replication pauses if only the new release can write', async () => {
    const gate = gateAfterSnapshot({ spared: [DATA], reachable: [] });
    expect(await gate.pendingReverts('shop', signal)).toBeNull();
    expect(await gate.isOpen('shop', signal)).toBe(false);
    expect(gate.isSettled('shop')).toBe(false);
  });
});

it('a volume that the undo removes is left out of the replication', async () => {
  const deploy = partialPlan('worker');
  const steps = deploy.steps.map((step) =>
    step.id === 'prepare@n1' ? { ...step, action: { ...step.action, newVolumes: [FILES, 'other'] } } : step,
  );
  const gate = gateWith({ ...deploy, steps }, { begun: idsUpTo(deploy, 'health@n1') });
  expect(await gate.pendingReverts('shop', signal)).toEqual([FILES]);
});
