import { mkdir, open, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseRecord } from '../../../src/app/record.ts';
import { createDataSizeCache } from '../../../src/handlers/nodes/placement/placement-inputs.ts';
import { createIdleReplicas } from '../../../src/handlers/volumes/jobs/idle-replicas.ts';
import { interimPurgeJobs } from '../../../src/handlers/volumes/jobs/interim-purge-jobs.ts';
import { createSnapshotChooser } from '../../../src/handlers/volumes/jobs/snapshots-to-send.ts';
import { HOUR_MS, MINUTE_MS } from '../../../src/lib/durations.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createPurger } from '../../../src/volumes/purge.ts';
import { openReplicationStates } from '../../../src/volumes/replicas.ts';
import { isReplicationSnapshot } from '../../../src/volumes/sets.ts';
import { assertSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import { createVolumeGuard } from '../../../src/volumes/transfer/guard.ts';
import { openSnapshotPins } from '../../../src/volumes/transfer/pins.ts';
import { isVolumeUnchangedSince } from '../../../src/volumes/unchanged.ts';
import { WITHOUT_SETS } from '../../support/replication.ts';
import { pathOutsideStore, store, useStore } from '../../support/store-fixture.ts';

useStore();

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();
const file = () => path.join(store.volumePath('db'), 'row');
const periodic = () => store.snapshot('db', { isPeriodic: true });
const names = async () => (await store.snapshots('db')).map(({ name }) => name);

async function setUp() {
  vi.useFakeTimers({ toFake: ['Date', 'performance'], now: new Date('2026-03-01T09:00:00Z') });
  onTestFinished(() => void vi.useRealTimers());
  const state = pathOutsideStore('state');
  await mkdir(state);
  await store.create('db');
  await writeFile(file(), 'x'.repeat(65_536));
  return {
    state,
    replicas: await openReplicationStates(state, logger),
    pins: await openSnapshotPins(state, logger),
  };
}

async function overwriteInCache(): Promise<void> {
  await using handle = await open(file(), 'r+');
  await handle.write('y', 4096);
}

describe('the round of an idle volume', () => {
  async function setUpIdle() {
    const { state, replicas } = await setUp();
    const slave = { newest: await periodic() };
    const round = { volumes: ['db'], to: 'node2', index: 1, every: 5_000 };
    const idle = createIdleReplicas({ store, replicas, newestOn: () => slave.newest });
    await replicas.recordInSync('db', 'node2', { at: 1, snapshot: slave.newest });
    idle.recordTransfer(round);
    return { state, replicas, slave, round, confirm: () => idle.confirm(round, signal) };
  }

  it('advances the sync time in memory, and stores it at a flush', async () => {
    const { state, replicas, confirm } = await setUpIdle();
    const stored = async () => (await openReplicationStates(state, logger)).of('db', 'node2').equalAt;
    expect(await confirm()).toBe(Date.now());
    expect([replicas.of('db', 'node2').equalAt, await stored()]).toEqual([Date.now(), 1]);
    await replicas.flush();
    expect(await stored()).toBe(Date.now());
  });

  it('reports the time of a shared sync, not the current time', async () => {
    const { confirm } = await setUpIdle();
    const syncedAt = await confirm();
    vi.advanceTimersByTime(1_000);
    expect(await confirm()).toBe(syncedAt);
  });

  it.each<[string, (world: Awaited<ReturnType<typeof setUpIdle>>) => unknown]>([
    ['a write is in the page cache', overwriteInCache],
    ['the replica has lost its copy', ({ slave }) => Object.assign(slave, { newest: '' })],
    ['the record has changed', ({ round }) => round.index++],
    [
      'the last round failed',
      ({ replicas }) => replicas.recordFailure('db', 'node2', { at: 1, error: 'no' }),
    ],
    ['the last transfer was an hour ago', () => vi.advanceTimersByTime(HOUR_MS)],
  ])('needs a transfer if %s', async (_, change) => {
    const world = await setUpIdle();
    expect(await world.confirm()).not.toBeNull();
    await change(world);
    vi.advanceTimersByTime(5_000);
    expect(await world.confirm()).toBeNull();
  });
});

it('detects an uncommitted change without a sync', async () => {
  await setUp();
  const snapshot = await periodic();
  await writeFile(`${file()}2`, '');
  const sync = vi.fn();
  expect(await isVolumeUnchangedSince(store, 'db', snapshot, { sync })).toBe(false);
  expect(sync).not.toHaveBeenCalled();
});

it('sorts a periodic snapshot last, and leaves it unmarked, after the clock was set back', async () => {
  await setUp();
  const first = await periodic();
  vi.setSystemTime(Date.now() - HOUR_MS);
  const created = [first, await periodic()];
  expect(await names()).toEqual(created);
  expect(created.map(assertSnapshotName).map(isReplicationSnapshot)).toEqual([true, false]);
});

it('creates one snapshot an hour while the slave has never been reached', async () => {
  const { pins, replicas } = await setUp();
  const choose = createSnapshotChooser({ ...WITHOUT_SETS, store, pins, replicas, logger });
  const group = { app: 'shop', index: 1, volumes: ['db'], to: 'node2', every: 5_000, isSet: false };
  for (let round = 0; round < 4; round++) {
    await overwriteInCache();
    await choose(group, signal);
    vi.advanceTimersByTime(25 * MINUTE_MS);
  }
  expect(await names()).toHaveLength(2);
});

describe('purges between the daily ones', () => {
  async function setUpPurges(node: string, replicate: string, more = {}) {
    const { pins, replicas } = await setUp();
    const placement = { master: 'node1', slave: 'node2', volumes: ['db'], ...more };
    const value = JSON.stringify({
      repo_url: 'r',
      branch: 'b',
      ...placement,
      schedules: [{ volume: 'db', replicate }],
    });
    const get = vi.fn(async (key: string) =>
      key === 'app/shop' ? { key, value, modifyIndex: 1, createIndex: 1 } : undefined,
    );
    const guard = createVolumeGuard();
    const purger = createPurger({ store, pins, replicas, guard, checkClock: () => null });
    const apps = [{ name: 'shop', index: 1, record: parseRecord('shop', value) }];
    const [job] = await interimPurgeJobs({ node, kv: { get }, purger, logger }).jobs({
      apps,
      maintenance: new Set(),
      members: [],
    });
    return { pins, get, guard, job };
  }

  it.each([
    { node: 'node1', partner: 'node2', more: {}, expiresMs: HOUR_MS },
    { node: 'node2', partner: 'node1', more: {}, expiresMs: HOUR_MS },
    { node: 'node1', partner: 'node2', more: { settings: {} }, expiresMs: 5 * MINUTE_MS },
  ])(
    'delete only expired periodic snapshots, and read Consul only then ($node, $more)',
    async ({ node, partner, more, expiresMs }) => {
      const { pins, get, guard, job } = await setUpPurges(node, '5s', more);
      expect(job?.due).toBeLessThanOrEqual(Date.now() + MINUTE_MS);
      const manual = () => store.snapshot('db');
      const safety = () => store.snapshot('db', { label: 'removed' });
      for (const create of [periodic, periodic, periodic, manual, safety, periodic]) {
        await create();
        vi.advanceTimersByTime(5_000);
      }
      const [oldest, common = '', _expired, ...others] = await names();
      await pins.add(common, partner);
      expect(await job?.run(signal)).toBe('done');
      get.mockClear();
      vi.advanceTimersByTime(expiresMs - MINUTE_MS);
      expect(await job?.run(signal)).toBe('done');
      vi.advanceTimersByTime(MINUTE_MS);
      expect(await guard.transfer('db', async () => job?.run(signal))).toBe('soon');
      expect(get).not.toHaveBeenCalled();
      expect(await job?.run(signal)).toBe('done');
      expect(await names()).toEqual([oldest, common, ...others]);
    },
  );

  it('are not scheduled for the default interval', async () => {
    expect((await setUpPurges('node1', '60m')).job).toBeUndefined();
  });
});

it('measures the size of a volume again only after it has changed', async () => {
  await setUp();
  await store.flush();
  let measurements = 0;
  const sizeOf = createDataSizeCache(store, async () => ++measurements);
  const size = () => sizeOf(['db', 'unused'], signal);
  expect([await size(), await size()]).toEqual([1, 1]);
  await overwriteInCache();
  await store.flush();
  expect(await size()).toBe(2);
});
