import { readdir, writeFile } from 'node:fs/promises';
import { describe, expect, it, vi } from 'vitest';
import { adoptStep } from '../../../../../src/engine/actions/restore.ts';
import { HOUR_MS } from '../../../../../src/lib/durations.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { newestCompleteSet } from '../../../../../src/volumes/sets.ts';
import type { VolumeStore } from '../../../../../src/volumes/store.ts';
import { cleanup, locks, useNodes } from './replication-nodes.ts';
import { SET_VOLUMES, setUpSetReplication } from './set-nodes.ts';

useNodes();

const names = async (store: VolumeStore) => (await store.snapshots()).map(({ name }) => name);
const newestSet = async (store: VolumeStore) =>
  newestCompleteSet(await store.snapshots(), SET_VOLUMES).map(({ name }) => name);

describe('the replication of snapshot sets', () => {
  it('sends a complete set if one volume has changed, and creates none if nothing has', async () => {
    const { store, slave, round, write } = await setUpSetReplication();
    await round();
    await round();
    expect(await names(store)).toHaveLength(2);
    await write('two');
    await round();
    expect(await names(slave.store)).toEqual(await names(store));
    expect(await newestSet(slave.store)).toEqual((await names(store)).slice(2));
  });

  it('completes a partly sent set before it creates another, and only then is in sync', async () => {
    const { store, slave, round, write, replicas, faults } = await setUpSetReplication();
    await round();
    const { equalAt } = replicas.of('db', 'node2');
    await write('two');
    faults.set('files', new CoveyError('unavailable', 'The connection was lost.'));
    await expect(round()).rejects.toThrow('The connection was lost.');
    expect(replicas.of('db', 'node2')).toMatchObject({
      equalAt,
      failure: { error: 'The connection was lost.' },
    });
    await write('three');
    faults.clear();
    await round();
    expect(await names(store)).toHaveLength(4);
    expect(await names(slave.store)).toEqual(await names(store));
  });

  it('leaves the previous set for a failover if the master dies between two volumes', async () => {
    const { name, store, slave, sets, round, write, faults, row } = await setUpSetReplication();
    await write('one');
    await round();
    const first = await names(store);
    await write('two');
    faults.set('files', new CoveyError('unavailable', 'The connection was lost.'));
    await expect(round()).rejects.toThrow();
    const [, , orphan] = await names(slave.store);
    expect(await newestSet(slave.store)).toEqual(first);

    const deps = {
      store: slave.store,
      sets,
      engine: { containers: async () => [] },
      mounts: { allow: () => {} },
    };
    const [db = '', files = ''] = first;
    await adoptStep.run(
      deps as unknown as Parameters<typeof adoptStep.run>[0],
      { kind: 'adopt', volumes: SET_VOLUMES, snapshots: { db, files }, from: '', present: [] },
      {
        signal: AbortSignal.timeout(30_000),
        report: () => {},
        mandate: { app: name, fence: 1, operation: 'o' },
      },
    );
    expect(await names(slave.store)).toEqual([...first, `${orphan}@+diverged`]);
    expect(await row(slave.store)).toBe('one');
  });

  it('gives a failover the set that has arrived since its plan was made', async () => {
    const { name, store, slave, sets, round, write, row } = await setUpSetReplication();
    await write('one');
    await round();
    const [db = '', files = ''] = await names(store);
    await write('two');
    await round();
    const deps = {
      store: slave.store,
      sets,
      engine: { containers: async () => [] },
      mounts: { allow: () => {} },
    };
    await adoptStep.run(
      deps as unknown as Parameters<typeof adoptStep.run>[0],
      {
        kind: 'adopt',
        volumes: SET_VOLUMES,
        snapshots: { db, files },
        from: '',
        present: [],
        areReplicas: true,
      },
      {
        signal: AbortSignal.timeout(30_000),
        report: () => {},
        mandate: { app: name, fence: 1, operation: 'o' },
      },
    );
    expect([await row(slave.store), await names(slave.store)]).toEqual(['two', await names(store)]);
  });

  it.each([
    ['continues during a build', 'build', false, 'done', 2],
    ['continues after a stop, whose undo restores no data', 'stop', false, 'done', 2],
    ['pauses once an undo would restore the volumes', 'snapshot', false, 'soon', 0],
    ['resumes at the commit', 'snapshot', true, 'done', 2],
  ] as const)('%s', async (_, kind, committed, outcome, count) => {
    const { name, slave, round, putJournal } = await setUpSetReplication();
    const holder = { node: 'node3', operation: 'deploy', requestId: 'r', since: new Date().toISOString() };
    const lock = await locks.acquire(`lock/app/${name}`, holder, {
      wait: false,
      signal: AbortSignal.timeout(30_000),
    });
    cleanup.add(() => lock.release());
    await putJournal(kind, committed);
    expect(await round()).toBe(outcome);
    expect(await names(slave.store)).toHaveLength(count);
  });

  it('sends no set if a deploy has started to change the data while the snapshots were taken', async () => {
    const { name, slave, sets, round, putJournal } = await setUpSetReplication();
    const holder = { node: 'node3', operation: 'deploy', requestId: 'r', since: new Date().toISOString() };
    const { create } = sets;
    vi.spyOn(sets, 'create').mockImplementation(async (...args) => {
      const lock = await locks.acquire(`lock/app/${name}`, holder, {
        wait: false,
        signal: AbortSignal.timeout(30_000),
      });
      cleanup.add(() => lock.release());
      await putJournal('snapshot', false);
      return await create(...args);
    });
    expect(await round()).toBe('soon');
    expect(await names(slave.store)).toEqual([]);
  });

  it('sends no set whose data an undo has discarded while the snapshots were taken', async () => {
    const { store, slave, sets, round, write } = await setUpSetReplication();
    const { create } = sets;
    const before = await store.snapshot('db');
    await write('from the failed release');
    vi.spyOn(sets, 'create').mockImplementation(async (...args) => {
      const created = await create(...args);
      await store.restore('db', before, { keep: false });
      return created;
    });
    expect(await round()).toBe('soon');
    expect(await names(slave.store)).toEqual([]);
  });

  it('sends the data that an undo would leave while clients write to a kept service', async () => {
    const { name, store, slave, sets, replicas, round, write, row, putJournal } = await setUpSetReplication();
    const filesOnSlave = async () =>
      readdir(slave.store.snapshotPath((await newestSet(slave.store))[1] ?? ''));
    const snapshots = await sets.create(name, SET_VOLUMES, { signal: AbortSignal.timeout(30_000) });
    const snapshottedAt = Date.now();
    const results = { s: { snapshots, keptData: { spared: [], buffering: [], reachable: ['db'] } } };
    await putJournal('snapshot', false, results);
    await write('confirmed');
    await writeFile(`${store.volumePath('files')}/half-migrated`, '');
    expect(await round()).toBe('done');
    expect(await row(slave.store)).toBe('confirmed');
    expect(replicas.of('db', 'node2').equalAt).toBeGreaterThan(snapshottedAt);
    expect(await filesOnSlave()).toEqual(['half-migrated']);
  });

  it('does not send pending snapshots of different dates as a set', async () => {
    const { store, slave, round, write, replicas } = await setUpSetReplication();
    for (const volume of SET_VOLUMES)
      await replicas.recordPending(volume, 'node2', {
        snapshot: await store.snapshot(volume),
        at: Date.now(),
      });
    await write('two');
    await round();
    expect(await names(store)).toHaveLength(4);
    expect(await newestSet(slave.store)).toEqual((await names(store)).slice(2));
  });

  it('postpones the next round while the app rests after a long freeze', async () => {
    const { sets, round, dueAt } = await setUpSetReplication();
    await round();
    expect(await dueAt()).toBeLessThanOrEqual(Date.now() + HOUR_MS);
    vi.spyOn(sets, 'restMs').mockReturnValue(3 * HOUR_MS);
    expect(await dueAt()).toBeGreaterThan(Date.now() + 2 * HOUR_MS);
  });

  it('creates no snapshots on a master that has been replaced', async () => {
    const { store, put, round } = await setUpSetReplication();
    await put({ master: 'node3' });
    expect(await round()).toBe('soon');
    expect(await names(store)).toEqual([]);
  });
});

it('promoted snapshots of different dates form the newest set', async () => {
  const { store, round } = await setUpSetReplication();
  const older = [await store.snapshot('db'), await store.snapshot('files')];
  await round();
  const promoted = await store.promoteSet(older);
  expect(await newestSet(store)).toEqual(Object.values(promoted));
});
