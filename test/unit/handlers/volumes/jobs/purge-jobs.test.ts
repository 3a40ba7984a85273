import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type AppRecord, formatRecord, parseRecord } from '../../../../../src/app/record.ts';
import type { ClusterView, ViewedApp } from '../../../../../src/cluster/view.ts';
import {
  type PurgeJobDeps,
  purgeJobs,
  volumesToPurge,
} from '../../../../../src/handlers/volumes/jobs/purge-jobs.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { openPurgeTimes } from '../../../../../src/volumes/purge.ts';
import { startSchedule } from '../../../../support/schedule.ts';

const MINUTE = 60_000;
const DAY = 1_440 * MINUTE;

const record = (more: Partial<AppRecord> = {}): AppRecord => ({
  ...parseRecord('x', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2' })),
  volumes: ['db'],
  ...more,
});
const shop = (more: Partial<AppRecord> = {}): ViewedApp => ({ name: 'shop', index: 1, record: record(more) });
const broken: ViewedApp = { name: 'broken', index: 1, error: 'bad' };
const viewWith = (...apps: ViewedApp[]): ClusterView => ({ apps, maintenance: new Set(), members: [] });

describe('volumesToPurge', () => {
  const perNode = {
    volumes: [],
    balanced: { nodes: ['node1', 'node2', 'node3'], services: ['db'], hosts: [], volumes: ['db', 'cache'] },
    schedules: [{ volume: 'db', replicate: 'off' }],
  };
  it.each<[string, string, ViewedApp[], unknown[]]>([
    ["lists an app's volumes on its master", 'node1', [shop()], [{ app: 'shop', index: 1, volume: 'db' }]],
    ["lists an app's volumes on its replica", 'node2', [shop()], [{ app: 'shop', index: 1, volume: 'db' }]],
    [
      'lists per-node volumes on an additional node',
      'node3',
      [shop(perNode)],
      [{ app: 'shop', index: 1, volume: 'db' }],
    ],
    [
      'skips per-node volumes on a replica that does not run the service',
      'node4',
      [shop({ ...perNode, slave: 'node4' })],
      [],
    ],
    ['lists nothing on an unrelated node', 'node3', [shop()], []],
    [
      'skips an unreadable record and lists the others',
      'node1',
      [broken, shop()],
      [{ app: 'shop', index: 1, volume: 'db' }],
    ],
  ])('%s', (_, node, apps, jobs) => {
    expect(volumesToPurge(node, viewWith(...apps))).toEqual(jobs);
  });
});

/** Starts the scheduler of node1 with a fake purger. `due` sets each volume's stored purge time. */
async function setUp(due: Record<string, number>, { apps = [shop()], every = DAY } = {}) {
  const directory = await mkdtemp(path.join(tmpdir(), 'covey-purges-'));
  const times = await openPurgeTimes(directory, createLogger({ level: 'silent' }));
  for (const [volume, at] of Object.entries(due)) await times.set(volume, at);
  const purged: unknown[] = [];
  const world = {
    keys: { 'app/shop': formatRecord(record()) } as Record<string, string>,
    purge: (async () => ({ done: true, held: null })) as PurgeJobDeps['purger']['purge'],
    asked: 0,
    swept: 0,
  };
  const kind = purgeJobs({
    node: 'node1',
    times,
    every,
    kv: {
      get: async (key) => {
        world.asked += 1;
        const value = world.keys[key];
        return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
      },
    },
    purger: {
      purge: async (order, options) => {
        purged.push(order);
        return world.purge(order, options);
      },
      sweep: async ({ removed }) => {
        world.swept += 1;
        removed('db@2026-01-01T00:00:00.000000@+part-257');
      },
    },
    logger: createLogger({ level: 'silent' }),
  });
  onTestFinished(() => rm(directory, { recursive: true }));
  return { times, world, purged, kind, ...startSchedule([kind], viewWith(...apps)) };
}

describe('scheduled purges', () => {
  const order = {
    volume: 'db',
    ages: [60, 1_440, 10_080, 40_320, 525_600].map((m) => m * MINUTE),
    partner: 'node2',
    releases: [],
  };

  it('are first scheduled 10 to 60 minutes after a volume appears, and the time is stored', async () => {
    const startedAt = Date.now();
    const { times, purged } = await setUp({});
    await expect.poll(() => times.of('db')).toBeGreaterThanOrEqual(startedAt + 10 * MINUTE);
    expect(times.of('db')).toBeLessThanOrEqual(Date.now() + 60 * MINUTE);
    expect(purged).toEqual([]);
  });

  it('use the current record, and are due again a day later', async () => {
    const { times, world, purged } = await setUp({ db: Date.now() + 200 });
    world.keys['app/shop'] = formatRecord(record({ schedules: [{ volume: 'db', retention: '5m:1h' }] }));
    await expect.poll(() => purged.length).toBe(1);
    expect(purged[0]).toEqual({ ...order, ages: [5 * MINUTE, 60 * MINUTE] });
    await expect.poll(() => times.of('db')).toBeGreaterThan(Date.now() + DAY - MINUTE);
  });

  it('repeat at the interval', async () => {
    const { purged, world } = await setUp({ db: 0 }, { every: 50 });
    await expect.poll(() => purged.length).toBeGreaterThanOrEqual(3);
    expect(purged[0]).toEqual(order);
    await expect.poll(() => world.swept).toBeGreaterThanOrEqual(2);
  });

  it('remove parts of initial transfers even if no record lists a volume', async () => {
    const { world, purged } = await setUp({}, { apps: [], every: 50 });
    await expect.poll(() => world.swept).toBeGreaterThanOrEqual(2);
    expect(purged).toEqual([]);
  });

  it.each<[string, (world: Awaited<ReturnType<typeof setUp>>['world']) => void]>([
    [
      'the app has an unfinished operation',
      (world) => {
        world.keys['covey/journal/shop'] = '{}';
      },
    ],
    [
      'the record has been deleted',
      (world) => {
        world.keys = {};
      },
    ],
    [
      'the record now names another master',
      (world) => {
        world.keys['app/shop'] = formatRecord(record({ master: 'node3' }));
      },
    ],
    [
      'the record has become unreadable',
      (world) => {
        world.keys['app/shop'] = '{';
      },
    ],
  ])('remove nothing if %s', async (_, change) => {
    const { world, purged } = await setUp({ db: Date.now() + 100 });
    change(world);
    await expect.poll(() => world.asked).toBeGreaterThanOrEqual(1);
    expect(purged).toEqual([]);
  });

  it('stay due after a failure or a conflict with a transfer, and do not delay other volumes', async () => {
    const volumes = ['bad', 'busy', 'fine'];
    const { times, world, purged, logLines } = await setUp(
      { bad: 1, busy: 2, fine: Date.now() + 300 },
      { apps: [shop({ volumes })] },
    );
    world.keys['app/shop'] = formatRecord(record({ volumes }));
    world.purge = async ({ volume }) => {
      if (volume === 'bad') throw new CoveyError('failed', 'no');
      return { done: volume !== 'busy', held: null };
    };
    await expect.poll(() => purged.length).toBe(3);
    await expect.poll(() => times.of('fine')).toBeGreaterThan(Date.now() + DAY - MINUTE);
    expect([times.of('bad'), times.of('busy')]).toEqual([1, 2]);
    expect(logLines).toEqual([expect.stringContaining('Cannot purge snapshots: no')]);
  });

  it.each([
    ['soon', 'a transfer', null],
    ['later', 'a suspect clock', 'its clock is 3 h ahead of node2'],
  ])('are retried %s if blocked by %s', async (outcome, _, held) => {
    const { kind, world } = await setUp({ db: Date.now() + DAY / 2 });
    world.purge = async () => ({ done: false, held });
    const [job] = await kind.jobs(viewWith(shop()));
    expect(await job?.run(new AbortController().signal)).toBe(outcome);
  });

  it('forget the volumes that no record lists, unless a record is unreadable', async () => {
    const { times, change } = await setUp({ gone: 5 }, { apps: [broken, shop()] });
    await expect.poll(() => times.of('db')).toBeDefined();
    expect(times.of('gone')).toBe(5);
    change(viewWith(shop()));
    await expect.poll(() => times.of('gone')).toBeUndefined();
  });
});
