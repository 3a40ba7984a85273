import { expect, test } from 'vitest';
import { REBUILD_LOCK_PREFIX } from '../../../../../src/app/keys.ts';
import { createClusterWatch } from '../../../../../src/handlers/failover/replicas/cluster-watch.ts';
import { replicaRebuildJobs } from '../../../../../src/handlers/failover/replicas/rebuild-jobs.ts';
import { failoverSuspensionJobs } from '../../../../../src/handlers/failover/replicas/suspension-jobs.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { kv, useConsul } from '../../../../support/consul-fixture.ts';
import { createCluster, GOAL, signal } from './cluster.ts';

useConsul();

const readNeeds = async () => ({ ports: [], networks: [], external: [] });

async function createMaster(fields: object = {}) {
  const cluster = await createCluster(fields);
  const watch = createClusterWatch(cluster.deps.memory, 45_000);
  const rebuilds = replicaRebuildJobs({ ...cluster.deps, readNeeds }, watch, 1);
  const raft = { serversWithoutVote: 0 };
  const countVoters = async () => cluster.state.names.length - raft.serversWithoutVote;
  const kinds = [rebuilds, failoverSuspensionJobs(cluster.deps, watch, countVoters)];
  let now = 0;
  /** Lets time pass with these nodes down, runs the listed jobs once, and returns the record. */
  const after = async (seconds: number, down: string[] = []) => {
    cluster.state.down = down;
    for (const end = now + seconds * 1_000; now < end; now += 1_000) watch.observe(now);
    for (const kind of kinds)
      for (const job of await kind.jobs(await cluster.refreshView())) await job.run(signal);
    return cluster.record();
  };
  return { ...cluster, rebuilds, raft, after };
}

test.each([
  ['avoids a node that would refuse the failover', ['n3'], 'n4'],
  ['still creates a replica if every node would refuse the failover', ['n3', 'n4'], 'n3'],
])('a rebuild %s', async (_, blocked, slave) => {
  const { after, state } = await createMaster();
  state.blocked = blocked;
  expect(await after(46, ['n2'])).toMatchObject({ slave });
});

test('replaces a slave only after it has been down for the configured time', async () => {
  const { after } = await createMaster();
  expect(await after(44, ['n2'])).toMatchObject({ slave: 'n2' });
  expect(await after(2, ['n2'])).toMatchObject({ slave: 'n3', deploy_id: 'first' });
});

test('replaces the slave of a stopped app without starting it', async () => {
  const stopped = { by: 'anna', at: 1 };
  const { after, steps } = await createMaster({ stopped });
  expect(await after(50, ['n2'])).toMatchObject({ slave: 'n3', stopped });
  expect(steps).toEqual(['fetch@n3', 'build@n3', 'send@n1']);
});

test('replaces a slave that is no longer a member', async () => {
  const { after } = await createMaster({ slave: 'removed' });
  expect(await after(50)).toMatchObject({ slave: 'n2' });
});

test('starts no rebuild for the short outages of a flapping slave', async () => {
  const { after, steps } = await createMaster();
  for (let round = 0; round < 10; round++) {
    await after(30, ['n2']);
    await after(5);
  }
  expect(steps).toEqual([]);
});

test('prefers a stable node to a flapping one', async () => {
  const { after } = await createMaster();
  for (const down of [[], ['n3'], [], ['n3']]) await after(10, down);
  expect(await after(50, ['n2'])).toMatchObject({ slave: 'n4' });
});

test('ignores the time without a Consul majority', async () => {
  const { after, state, steps } = await createMaster();
  await after(30);
  state.hasLeader = false;
  await after(600, ['n2', 'n3']);
  state.hasLeader = true;
  await after(5, ['n2']);
  expect(steps).toEqual([]);
});

test.each([
  ['no goal', { protection_goal: undefined }],
  ['a declined replica', { protection_goal: { ...GOAL, replica: false } }],
  ['an unfinished import', { importing: { source: 'old' } }],
  ['another master', { master: 'n2' }],
])('does not rebuild an app with %s', async (_, fields) => {
  const { after } = await createMaster({ slave: null, slave_lost: true, ...fields });
  expect(await after(60)).toMatchObject({ slave: null });
});

test('gives an app without volumes a slave that has its release', async () => {
  const { after, steps } = await createMaster({ slave: null, volumes: [] });
  expect(await after(30)).toMatchObject({ slave: 'n2' });
  expect(steps).toEqual(['fetch@n2', 'build@n2']);
});

test("uses only the nodes that the app's tenant may use", async () => {
  await kv.put(
    'covey/users/acme',
    JSON.stringify({ role: 'tenant', created: 1, limits: { nodes: ['n1', 'n4'] } }),
  );
  const { after } = await createMaster({ slave: null, owner: 'acme' });
  expect(await after(30)).toMatchObject({ slave: 'n4' });
});

test("waits while all of the cluster's slots are in use", async () => {
  const { after, lock } = await createMaster({ slave: null, slave_lost: true });
  const slot = await lock(`${REBUILD_LOCK_PREFIX}0`);
  expect(await after(30)).toMatchObject({ slave: null });
  await slot.release();
  expect(await after(1)).toMatchObject({ slave: 'n2', slave_lost: false });
});

test('reports a failed rebuild, tries the other nodes, and pauses after five attempts', async () => {
  const { after, state, rebuilds, app } = await createMaster({ slave: null });
  const targets: string[] = [];
  state.onSend = async (to) => {
    targets.push(to);
    throw new CoveyError('refused', 'The disk is full.');
  };
  for (let attempt = 0; attempt < 5; attempt++) await expect(after(30)).rejects.toThrow('disk is full');
  expect(await after(30)).toMatchObject({ slave: null });
  expect(targets).toEqual(['n2', 'n3', 'n4', 'n2', 'n2']);
  expect((await rebuilds.check.run(signal)).apps).toMatchObject([{ app, reason: 'replica-rebuild-failed' }]);
});

test('does not abandon a failover that has started the app on the lost slave', async () => {
  const { after, app } = await createMaster();
  const action = { kind: 'start', folder: '/deploy/x', project: app, newVolumes: [] };
  const steps = [{ id: 'start@n2', node: 'n2', title: 'start', afterCommit: false, action }];
  const journal = JSON.stringify({
    operation: 'deploy',
    requestId: 'r',
    coordinator: 'n2',
    steps,
    begun: ['start@n2'],
    results: {},
    committed: false,
    revision: 1,
  });
  await kv.put(`covey/journal/${app}`, journal);
  await expect(after(60, ['n2'])).rejects.toThrow(`has started ${app} on n2`);
  expect((await kv.get(`covey/journal/${app}`))?.value).toBe(journal);
});

test('adds the replica with the second node and failover with the third, which only a removal undoes', async () => {
  const { after, state, raft } = await createMaster({
    slave: null,
    protection_goal: { ...GOAL, suspended: true },
  });
  state.names = ['n1'];
  expect(await after(60)).toMatchObject({ slave: null });
  state.names = ['n1', 'n2'];
  expect(await after(25)).toMatchObject({ slave: 'n2', protection_goal: { suspended: true } });
  state.names = ['n1', 'n2', 'n3'];
  raft.serversWithoutVote = 1;
  expect(await after(1)).toMatchObject({ protection_goal: { suspended: true } });
  raft.serversWithoutVote = 0;
  expect(await after(1)).toMatchObject({ protection_goal: { suspended: false } });
  expect(await after(600, ['n3'])).toMatchObject({ protection_goal: { suspended: false } });
  state.names = ['n1', 'n2'];
  expect(await after(1)).toMatchObject({ protection_goal: { suspended: true } });
});
