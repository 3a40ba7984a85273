import { randomUUID } from 'node:crypto';
import { readFile, rm, statfs, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { FAILOVER_TEST_PREFIX } from '../../../../src/app/keys.ts';
import { compareReplicas } from '../../../../src/handlers/failover/compare-replica.ts';
import { replicaComparisonJobs } from '../../../../src/handlers/failover/comparison-schedule.ts';
import { damageProblems, replicaRepairJobs } from '../../../../src/handlers/failover/repair-replica.ts';
import { parseFailoverTests } from '../../../../src/handlers/failover/test-state.ts';
import {
  createReplicaChecks,
  replicaCheckHandlers,
} from '../../../../src/handlers/volumes/replica-checks.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { DAY_MS, HOUR_MS } from '../../../../src/lib/durations.ts';
import { setSubvolumeReadonly, syncFilesystem } from '../../../../src/volumes/btrfs.ts';
import type { VolumeStore } from '../../../../src/volumes/store.ts';
import { openDamagedSnapshots } from '../../../../src/volumes/transfer/damage.ts';
import { corruptOnDevice, tamperWith } from '../../../support/btrfs.ts';
import { fakePeers, receivedEvents } from '../../../support/peers.ts';
import { logger } from '../../peer/support.ts';
import { cleanup, MB, useNodes } from '../volumes/jobs/replication-nodes.ts';
import { SET_VOLUMES, setUpSetReplication } from '../volumes/jobs/set-nodes.ts';

useNodes();

const { signal } = new AbortController();
const caller = { name: 'node2', role: 'peer' } as const;

const newestPath = async (store: VolumeStore) => (await store.newest('db'))?.subvolume.path ?? '';
const tableIn = (snapshot: string) => readFile(join(snapshot, 'table'), 'utf8');
const marksOn = async (store: VolumeStore) =>
  (await store.snapshots('db', { parts: true })).flatMap(({ mark }) => mark ?? []);

/** Sets up a replicated app whose volume `db` has a file `table` that is too large to be inlined. */
async function setUp({ usesSets } = { usesSets: true }) {
  const nodes = await setUpSetReplication();
  const { name, store, slave, kv, transfers } = nodes;
  const record = { ...nodes.record, ...(!usesSets && { settings: undefined }) };
  const view = { ...nodes.view, apps: [{ name, index: 1, record }] };
  const app = { name, record: { ...record, volumes: SET_VOLUMES } };
  const marker = randomUUID();
  const table = marker.padEnd(64 * 1024, '.');
  await writeFile(join(store.volumePath('db'), 'table'), table);
  await nodes.round();
  const master = replicaCheckHandlers({ ...nodes, ...transfers, node: 'node1', view: () => view, logger });
  /** Runs before the master reads a snapshot. */
  const beforeDigest = vi.fn<(snapshot: string) => Promise<unknown>>();
  const deps = {
    node: 'node2',
    kv,
    logger,
    store: slave.store,
    replicaChecks: createReplicaChecks({ ...slave.transfers, node: 'node2', store: slave.store, logger }),
    setVolumesOf: () => (usesSets ? SET_VOLUMES : []),
    peer: fakePeers({
      async *DigestSnapshot(_, { snapshot = '', prefix = '' }, options) {
        await beforeDigest(snapshot);
        yield* receivedEvents(master.DigestSnapshot({ snapshot, prefix }, { ...options, caller }));
      },
      SendRepairCopy: (_, { volume = '' }, options) =>
        receivedEvents(master.SendRepairCopy({ app: name, volume }, { ...options, caller })),
      RenewReplica: (_, { volume = '' }, options) =>
        receivedEvents(master.RenewReplica({ app: name, volume }, { ...options, caller })),
    }),
  };
  async function readStates() {
    const entry = await kv.get(`${FAILOVER_TEST_PREFIX}${name}`, { consistent: true });
    return parseFailoverTests(entry ? [entry] : []);
  }
  async function repairJobs() {
    const states = await readStates();
    return replicaRepairJobs({ ...deps, states: () => states }).jobs(view);
  }
  return {
    ...nodes,
    app,
    marker,
    table,
    beforeDigest,
    readStates,
    repairJobs,
    async comparisonJob() {
      const states = await readStates();
      return (await replicaComparisonJobs({ ...deps, states: () => states }).jobs(view))[0];
    },
    compare: () => compareReplicas(deps, app, { signal, report: () => undefined }),
    repair: async () => (await repairJobs())[0]?.run(signal),
    problems: async () => damageProblems(await readStates(), [app]),
    async changeReplica() {
      const replica = await newestPath(slave.store);
      await tamperWith(replica, () => writeFile(join(replica, 'table'), 'changed'));
    },
    async replicate(row: string) {
      await nodes.write(row);
      await nodes.round();
      expect(await nodes.row(slave.store)).toBe(row);
    },
  };
}

it('repairs a changed replica, which stays in use and up to date until the copy is verified', async () => {
  const { slave, store, table, compare, problems, repair, replicate, beforeDigest, changeReplica } =
    await setUp();
  expect(await compare()).toEqual({
    result: 'equal',
    detail: '2 files in volume db; 0 files in volume files',
  });
  await changeReplica();
  expect(await compare()).toEqual({ result: 'damaged', detail: expect.stringContaining('in "table"') });
  expect(await problems()).toMatchObject([{ reason: 'replica-damaged', node: 'node2', volume: 'db' }]);
  beforeDigest.mockImplementationOnce(async () => {
    await replicate('during the repair');
    expect(await tableIn(await newestPath(slave.store))).toBe('changed');
  });
  await repair();
  expect(await tableIn(await newestPath(slave.store))).toBe(table);
  expect([await problems(), await marksOn(store), await marksOn(slave.store)]).toEqual([
    [],
    [],
    ['mismatch'],
  ]);
  await replicate('after the repair');
  expect(await compare()).toMatchObject({ result: 'equal' });

  const restarted = await openDamagedSnapshots(slave.state, slave.store, logger);
  const all = await slave.store.snapshots('db');
  const tablesOf = (snapshots: typeof all) =>
    Promise.all(snapshots.map(({ subvolume }) => tableIn(subvolume.path)));
  expect(await tablesOf(all)).toEqual(['changed', 'changed', 'changed', table, table]);
  expect(await tablesOf(restarted.parentsToAccept(all, true))).toEqual([table, table]);
  expect(await tablesOf(restarted.parentsToOffer(all))).toEqual([table, table]);
});

it('finds a changed replica without a command, and then waits a week', async () => {
  const { changeReplica, comparisonJob, problems } = await setUp();
  await changeReplica();
  const job = await comparisonJob();
  expect(job?.due).toBeLessThanOrEqual(Date.now() + HOUR_MS);
  expect(await job?.run(signal)).toBe('done');
  expect(await problems()).toMatchObject([{ reason: 'replica-damaged', volume: 'db' }]);
  expect((await comparisonJob())?.due).toBeGreaterThan(Date.now() + 6 * DAY_MS);
});

it('repairs the replica of an idle volume without sets, which was made writable and changed', async () => {
  const { slave, table, compare, repair } = await setUp({ usesSets: false });
  const replica = await newestPath(slave.store);
  await runCommand('btrfs', ['property', 'set', '-f', '-ts', replica, 'ro', 'false']);
  await rm(join(replica, 'table'));
  await setSubvolumeReadonly(replica, true);
  expect(await compare()).toMatchObject({ result: 'damaged' });
  await repair();
  expect(await tableIn(await newestPath(slave.store))).toBe(table);
  expect(await compare()).toMatchObject({ result: 'equal' });
});

it('repairs a replica with a flipped byte on the device', async () => {
  const { slave, marker, table, compare, repair, problems } = await setUp();
  // This fills the page cache, which must not hide the damage.
  await tableIn(await newestPath(slave.store));
  await corruptOnDevice(dirname(slave.store.root), marker);
  expect((await compare()).detail).toContain('node2 cannot read "table"');
  await repair();
  expect(await tableIn(await newestPath(slave.store))).toBe(table);
  expect([await problems(), await marksOn(slave.store)]).toEqual([[], []]);
});

it('saves the replica and repairs nothing if the master has the flipped byte', async () => {
  const nodes = await setUp();
  const { store, slave, app, table, transfers, compare, problems, replicate } = nodes;
  await corruptOnDevice(dirname(store.root), nodes.marker);
  expect((await compare()).detail).toContain('node1 cannot read "table"');
  await replicate('still replicated');
  await compare();
  expect(await problems()).toMatchObject([{ reason: 'master-damaged', node: 'node1' }]);
  expect([await nodes.repairJobs(), await marksOn(slave.store)]).toEqual([[], ['mismatch']]);
  expect(await tableIn(await newestPath(slave.store))).toBe(table);
  // After a move, the former master is the slave, and must not build on its own snapshots.
  expect(transfers.damage.parentsToAccept(await store.snapshots('db'), false)).toEqual([]);
  const moved = { ...app, record: { ...app.record, master: 'node2', slave: 'node1' } };
  expect(damageProblems(await nodes.readStates(), [moved])).toMatchObject([{ reason: 'replica-damaged' }]);

  await rm(join(store.volumePath('db'), 'table'));
  await replicate('without the file');
  expect([(await compare()).result, await problems()]).toEqual(['equal', []]);
});

it('sends a full copy for a move to a damaged replica', async () => {
  const { name, slave, table, transfers, compare, changeReplica } = await setUp();
  await changeReplica();
  await compare();
  const options = { signal, mandate: { app: name, fence: null, operation: 'move' }, report: () => undefined };
  expect((await transfers.handOff('db', 'node2', { ...options, isPrecopy: true })).bytes).toBeGreaterThan(
    8 * MB,
  );
  expect((await transfers.handOff('db', 'node2', { ...options, isUrgent: true })).bytes).toBeLessThan(MB);
  expect(await tableIn(await newestPath(slave.store))).toBe(table);
});

it('reports a store without room for the copy, and keeps replicating', async () => {
  const { slave, compare, repair, problems, replicate, changeReplica } = await setUp();
  await changeReplica();
  await compare();
  const filler = join(slave.store.root, 'filler');
  cleanup.add(() => rm(filler, { force: true }));
  const { bavail, bsize } = await statfs(slave.store.root);
  await runCommand('fallocate', ['-l', `${bavail * bsize - 40 * MB}`, filler]);
  await expect(repair()).rejects.toMatchObject({ code: 'refused' });
  expect((await problems())[0]?.message).toMatch(/needs .* more free space in the volume store of node2/);
  await replicate('while it is full');
  await rm(filler);
  await syncFilesystem(slave.store.root);
  await expect.poll(async () => (await statfs(slave.store.root)).bavail * bsize).toBeGreaterThan(100 * MB);
  await repair();
  expect(await problems()).toEqual([]);
});

it('discards a full copy that is damaged too, and leaves the replica as it is', async () => {
  const { slave, compare, repair, problems, beforeDigest, changeReplica, store } = await setUp();
  await changeReplica();
  await compare();
  const replica = await newestPath(slave.store);
  beforeDigest.mockImplementationOnce((snapshot) => {
    const path = store.snapshotPath(snapshot);
    return tamperWith(path, () => rm(join(path, 'big')));
  });
  await expect(repair()).rejects.toThrow('differs from the data on node1 too');
  expect([await newestPath(slave.store), await marksOn(slave.store)]).toEqual([replica, ['mismatch']]);
  expect(await problems()).toHaveLength(1);
});

it('compares a newer replica if the master has purged the chosen one', async () => {
  const { store, slave, compare, replicate, beforeDigest } = await setUp();
  beforeDigest.mockImplementationOnce(async (snapshot) => {
    await replicate('newer');
    expect(slave.transfers.isPinned(snapshot)).toBe(true);
    await store.removeSnapshot(snapshot);
  });
  expect(await compare()).toMatchObject({ result: 'equal', detail: expect.stringContaining('3 files') });
});
