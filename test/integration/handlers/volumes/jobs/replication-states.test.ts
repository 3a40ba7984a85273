import { describe, expect, it } from 'vitest';
import { createSnapshotChooser } from '../../../../../src/handlers/volumes/jobs/snapshots-to-send.ts';
import type { VolumeTransfers } from '../../../../../src/handlers/volumes/transfers/volume-transfers.ts';
import { createPurger } from '../../../../../src/volumes/purge.ts';
import { openReplicationStates, type ReplicationStates } from '../../../../../src/volumes/replicas.ts';
import type { VolumeStore } from '../../../../../src/volumes/store.ts';
import { WITHOUT_SETS } from '../../../../support/replication.ts';
import { logger } from '../../../peer/support.ts';
import { MB, POLL_OPTIONS, setUpReplication, useNodes } from './replication-nodes.ts';

useNodes();

describe('purging snapshots on the master and the slave', () => {
  /** Purges with a retention so short that every snapshot that may be removed is removed. */
  const purge = async (
    store: VolumeStore,
    { pins, guard }: VolumeTransfers,
    replicas: Pick<ReplicationStates, 'snapshots'>,
    partner: string,
  ) => {
    const removed: string[] = [];
    const order = { volume: 'db', ages: [1, 1], partner, releases: [] };
    const signal = AbortSignal.timeout(30_000);
    const result = await createPurger({ store, pins, replicas, guard, checkClock: () => null }).purge(order, {
      signal,
      removed: (name) => removed.push(name),
    });
    return { ...result, removed };
  };

  it('keeps the parent of the next incremental transfer, even if newer snapshots exist', async () => {
    const { store, transfers, slave, start, bytes, write, snapshots, row } = await setUpReplication();
    const { replicas, stop } = await start();
    await expect.poll(() => bytes, POLL_OPTIONS).toHaveLength(1);
    for (const text of ['two', 'three']) {
      await write(text);
      await expect.poll(() => row(slave.store), POLL_OPTIONS).toBe(text);
    }
    // A snapshot reaches the slave shortly before both nodes unpin their previous common snapshot.
    const arrived = (await slave.store.newest('db'))?.name;
    await expect.poll(() => transfers.pins.common('db', 'node2'), POLL_OPTIONS).toEqual([arrived]);
    await expect.poll(() => slave.transfers.pins.common('db', 'node1'), POLL_OPTIONS).toEqual([arrived]);
    await stop();
    const [common = ''] = transfers.pins.common('db', 'node2');
    // Both nodes get a snapshot that is newer than the common parent.
    await write('four');
    const newest = await store.snapshot('db');
    await slave.store.create('db');
    const newestOnSlave = await slave.store.snapshot('db');

    const before = { here: await snapshots(store), there: await snapshots(slave.store) };
    const onMaster = await purge(store, transfers, replicas, 'node2');
    const onSlave = await purge(slave.store, slave.transfers, { snapshots: () => [] }, 'node1');
    expect([onMaster.done, onSlave.done]).toEqual([true, true]);
    expect(await snapshots(store)).toEqual([common, newest]);
    expect(await snapshots(slave.store)).toEqual([common, newestOnSlave]);
    expect(onMaster.removed).toHaveLength(before.here.length - 2);
    expect(onSlave.removed).toHaveLength(before.there.length - 2);
    await slave.store.removeSnapshot(newestOnSlave);

    bytes.length = 0;
    await start();
    await expect.poll(() => row(slave.store), POLL_OPTIONS).toBe('four');
    expect(Math.max(...bytes)).toBeLessThan(1 * MB);
  });

  it('removes nothing until the nodes have a snapshot in common', async () => {
    const { store, transfers, write, snapshots } = await setUpReplication();
    await store.snapshot('db');
    await write('two');
    await store.snapshot('db');
    const replicas = { snapshots: () => [] };
    expect(await purge(store, transfers, replicas, 'node2')).toEqual({
      done: true,
      held: 'this node and node2 have no known snapshot in common yet',
      removed: [],
    });
    expect(await snapshots(store)).toHaveLength(2);
  });
});

describe('replicating a restored volume', () => {
  const signal = () => AbortSignal.timeout(30_000);
  /**
   * Replicates a good state, snapshots a bad state without sending it, and restores the good state.
   */
  async function setUpRestoredVolume() {
    const fixture = await setUpReplication();
    const { name, store, state, transfers, write } = fixture;
    const replicas = await openReplicationStates(state, logger);
    const choose = createSnapshotChooser({ ...WITHOUT_SETS, store, pins: transfers.pins, replicas, logger });
    const group = { app: name, index: 1, volumes: ['db'], to: 'node2', every: 3_600_000, isSet: false };
    const replicate = async (pending: { snapshot: string; at: number } | null) => {
      if (pending) await replicas.recordPending('db', 'node2', pending);
      const snapshot = (await choose(group, signal()))?.snapshots.db;
      const mandate = { app: name, fence: null, operation: 'replicate-x' };
      const sent = await transfers.handOff('db', 'node2', {
        mandate,
        snapshot,
        signal: signal(),
        report: () => undefined,
      });
      await replicas.recordInSync('db', 'node2', { at: Date.now(), snapshot: sent.snapshot });
      return sent;
    };
    await write('good');
    const { snapshot: good } = await replicate(null);
    await write('bad');
    const bad = await store.snapshot('db');
    await store.restore('db', good);
    return { ...fixture, good, bad, replicate };
  }

  it('sends the current state instead of a pending snapshot from before the restore', async () => {
    const { slave, bad, replicate, row, snapshots } = await setUpRestoredVolume();
    await replicate({ snapshot: bad, at: Date.now() });
    expect(await row(slave.store)).toBe('good');
    expect(await snapshots(slave.store)).not.toContain(bad);
  });

  it('makes the promoted snapshot the newest on the slave, with almost no data transferred', async () => {
    const { name, store, slave, transfers, good, replicate, row } = await setUpRestoredVolume();
    const snapshot = await store.promote(good);
    const mandate = { app: name, fence: 1, operation: 'restore' };
    const options = { mandate, signal: signal(), report: () => undefined, snapshot };
    expect((await transfers.handOff('db', 'node2', options)).bytes).toBeLessThan(10_000);
    expect([(await slave.store.newest('db'))?.name, await row(slave.store)]).toEqual([snapshot, 'good']);
    expect((await replicate(null)).bytes).toBeLessThan(10_000);
    expect(await row(slave.store)).toBe('good');
  });
});
