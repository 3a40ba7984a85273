import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { parseRetention } from '../../../src/lib/durations.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { snapshotSubvolume } from '../../../src/volumes/btrfs.ts';
import { createPurger, type Purger } from '../../../src/volumes/purge.ts';
import { openReplicationStates, type ReplicationStates } from '../../../src/volumes/replicas.ts';
import { formatSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import { openVolumeStore, type VolumeStore } from '../../../src/volumes/store.ts';
import { createVolumeGuard } from '../../../src/volumes/transfer/guard.ts';
import { openSnapshotPins, type SnapshotPins } from '../../../src/volumes/transfer/pins.ts';
import { snapshotIfChanged } from '../../../src/volumes/unchanged.ts';
import { disk, useDisk } from '../../support/disk-fixture.ts';
import { createCleanup } from '../peer/support.ts';

const DAY = 86_400_000;
const signal = new AbortController().signal;

let count = 0;
const cleanup = createCleanup();

useDisk();
afterEach(() => cleanup.run());

interface Fixture {
  store: VolumeStore;
  pins: SnapshotPins;
  replicas: ReplicationStates;
  purger: Purger;
  /** Creates a snapshot of `db` that is dated `daysAgo` days ago, with a suffix after its date. */
  put(daysAgo: number, suffix?: string, readonly?: boolean): Promise<string>;
  names(): Promise<string[]>;
}

async function setUp(): Promise<Fixture> {
  const root = path.join(disk.path, `store${++count}`);
  await mkdir(root);
  const state = await mkdtemp(path.join(tmpdir(), 'covey-state-'));
  cleanup.add(() => rm(state, { recursive: true }));
  const store = await openVolumeStore(root);
  const [pins, replicas] = [
    await openSnapshotPins(state, createLogger({ level: 'silent' })),
    await openReplicationStates(state, createLogger({ level: 'silent' })),
  ];
  await store.create('db');
  return {
    store,
    pins,
    replicas,
    purger: createPurger({ store, pins, replicas, guard: createVolumeGuard(), checkClock: () => null }),
    put: async (daysAgo, suffix = '', readonly = true) => {
      const name = `${formatSnapshotName('db', (Date.now() - daysAgo * DAY) * 1000)}${suffix}`;
      await snapshotSubvolume(store.volumePath('db'), store.snapshotPath(name), { readonly });
      return name;
    },
    names: async () => (await store.snapshots('db')).map(({ name }) => name).sort(),
  };
}

describe('purge of a BTRFS store', () => {
  it('removes the expired snapshots and retains all protected ones', async () => {
    const { store, pins, replicas, purger, put, names } = await setUp();
    const expired = [await put(900), await put(800), await put(850, '@10.0.0.2')];
    const retained = [
      await put(950, '@+diverged'),
      await put(940, '@+before-restore'),
      await put(930, '', false),
      await put(840, '@10.0.0.2'),
      await put(830, '@other'),
      await put(0.01),
    ];
    const [pinned, equal, pending, held] = [await put(700), await put(701), await put(702), await put(703)];
    await pins.settle(pinned, 'node2');
    await replicas.recordInSync('db', 'node3', { at: 1, snapshot: equal });
    await replicas.recordPending('db', 'node3', { snapshot: pending, at: 2 });
    using _held = pins.hold([held]);
    const undated = 'db@before the migration';
    await snapshotSubvolume(store.volumePath('db'), store.snapshotPath(undated), { readonly: true });
    await store.create('other');
    const foreign = await store.snapshot('other');

    const request = { volume: 'db', ages: parseRetention('1h:1d:1w:4w:1y'), partner: 'node2', releases: [] };
    const planned = await purger.plan(request);
    expect(planned.remove.toSorted()).toEqual(expired.toSorted());
    const removed: string[] = [];
    const purge = () => purger.purge(request, { signal, removed: (name) => removed.push(name) });
    expect(await purge()).toEqual({ done: true, held: null });
    expect(removed).toEqual(planned.remove);
    expect(await names()).toEqual([...retained, pinned, equal, pending, held, undated].sort());
    expect((await store.snapshots('other')).map(({ name }) => name)).toEqual([foreign]);
    await purge();
    expect(removed).toHaveLength(expired.length);
  });

  it('thins out hourly and daily snapshots according to the pattern', async () => {
    const { purger, put, names } = await setUp();
    for (let hour = 0; hour < 30; hour++) await put(hour / 24 + 0.001);
    for (let day = 2; day < 40; day++) await put(day);
    const newest = (await names()).at(-1);
    const request = { volume: 'db', ages: parseRetention('2h:1d:1w:4w'), partner: null, releases: [] };
    await purger.purge(request, { signal, removed: () => undefined });
    const remaining = await names();
    expect(remaining).toContain(newest);
    // At most 2 recent ones, the newest one, 13 two-hour periods, 8 days and 5 weeks.
    expect(remaining.length).toBeGreaterThan(15);
    expect(remaining.length).toBeLessThanOrEqual(29);
  });
});

describe('snapshotIfChanged', () => {
  it('creates one snapshot per change', async () => {
    const { store } = await setUp();
    const first = await snapshotIfChanged(store, 'db');
    expect(first).toMatch(/^db@/);
    expect(await snapshotIfChanged(store, 'db')).toBeNull();
    await writeFile(path.join(store.volumePath('db'), 'row'), 'one');
    const second = await snapshotIfChanged(store, 'db');
    expect(second).toMatch(/^db@/);
    expect(second).not.toBe(first);
    expect(await snapshotIfChanged(store, 'db')).toBeNull();
    expect(await store.snapshots('db')).toHaveLength(2);
  });

  it('fails with not-found if the volume does not exist', async () => {
    const { store } = await setUp();
    await expect(snapshotIfChanged(store, 'nothing')).rejects.toMatchObject({ code: 'not-found' });
  });
});
