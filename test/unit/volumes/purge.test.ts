import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseRetention } from '../../../src/lib/durations.ts';
import { createPurger, openPurgeTimes } from '../../../src/volumes/purge.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../src/volumes/store.ts';
import { createVolumeGuard } from '../../../src/volumes/transfer/guard.ts';

const DAY_MS = 86_400_000;
const signal = new AbortController().signal;
const datedDaysAgo = (days: number) => formatSnapshotName('db', (Date.now() - days * DAY_MS) * 1000);

/**
 * Sets up a purger for an in-memory store with three snapshots from two years ago and a new one.
 */
function setUp(options: { pinned?: string[]; common?: string[]; named?: string[]; parts?: string[] } = {}) {
  const names = [740, 730, 720].map(datedDaysAgo).concat(datedDaysAgo(0), options.parts ?? []);
  const remaining = [...names];
  const removed: string[] = [];
  const guard = createVolumeGuard();
  const fake = {
    remove: async (_name: string): Promise<boolean> => true,
    checkClock: null as string | null,
  };
  const purger = createPurger({
    store: {
      snapshots: async () =>
        remaining.map(
          (name) => ({ ...parseSnapshotName(name), subvolume: { readonly: true } }) as VolumeSnapshot,
        ),
      removeSnapshot: async (name) => {
        if (!(await fake.remove(name))) return false;
        remaining.splice(remaining.indexOf(name), 1);
        return true;
      },
    },
    pins: {
      isPinned: (name) => (options.pinned ?? []).includes(name),
      common: () => options.common ?? [],
    },
    replicas: { snapshots: () => options.named ?? [] },
    guard,
    checkClock: () => fake.checkClock,
  });
  const request = {
    volume: 'db',
    ages: parseRetention('1h:1d:1w:4w:1y'),
    partner: null as string | null,
    releases: [] as string[] | null,
  };
  const purge = (overrides: Partial<typeof request> = {}) =>
    purger.purge({ ...request, ...overrides }, { signal, removed: (name) => removed.push(name) });
  return { names, left: remaining, removed, guard, world: fake, purger, order: request, purge };
}

describe('purge', () => {
  it('removes the planned snapshots oldest first, and nothing on a second run', async () => {
    const { names, left: remaining, removed, purger, order: request, purge } = setUp();
    const [first, second, third, newest] = names;
    expect(await purger.plan(request)).toEqual({ snapshots: 4, remove: [first, second, third], held: null });
    expect(remaining).toEqual(names);
    expect(await purge()).toEqual({ done: true, held: null });
    expect([removed, remaining]).toEqual([[first, second, third], [newest]]);
    await purge();
    expect(removed).toHaveLength(3);
  });

  it('retains pinned snapshots and those that a replication refers to', async () => {
    const options = { pinned: [] as string[], named: [] as string[] };
    const { names, removed, purge } = setUp(options);
    options.pinned.push(names[0] ?? '');
    options.named.push(names[1] ?? '');
    await purge();
    expect(removed).toEqual([names[2]]);
  });

  it('removes nothing until an existing snapshot is known to be on the partner too', async () => {
    const held = 'this node and node2 have no known snapshot in common yet';
    const common = ['db@2001-01-01T00:00:00.000000'];
    const { names, purger, order: request, purge, removed } = setUp({ common });
    const partner = 'node2';
    expect(await purger.plan({ ...request, partner })).toEqual({ snapshots: 4, remove: [], held });
    expect(await purge({ partner })).toEqual({ done: true, held });
    expect(removed).toEqual([]);
    common.push(names[3] ?? '');
    expect(await purge({ partner })).toEqual({ done: true, held: null });
    expect(removed).toHaveLength(3);
  });

  it('removes neither snapshots nor parts while the clock is suspect, and reports that it is not done', async () => {
    const { removed, world: fake, purger, purge } = setUp({ parts: [`${datedDaysAgo(15)}@+part-257-3`] });
    const sweep = () => purger.sweep({ signal, removed: (name) => removed.push(name) });
    fake.checkClock = 'its clock is 366 d ahead of node2';
    expect(await purge()).toEqual({ done: false, held: fake.checkClock });
    await sweep();
    expect(removed).toEqual([]);
    fake.checkClock = null;
    await purge();
    await sweep();
    expect(removed).toHaveLength(4);
  });

  it('does not start during a transfer, and stops when a transfer starts', async () => {
    const { removed, guard, world: fake, purge } = setUp();
    const transfer = Promise.withResolvers<void>();
    const first = guard.transfer('db', () => transfer.promise);
    expect(await purge()).toEqual({ done: false, held: null });
    transfer.resolve();
    await first;
    let second: Promise<void> | undefined;
    fake.remove = async () => {
      second ??= guard.transfer('db', async () => undefined);
      return true;
    };
    expect(await purge()).toEqual({ done: false, held: null });
    await second;
    expect(removed).toHaveLength(1);
  });

  it('reports the snapshots removed before a failure, but not those that were already gone', async () => {
    const { names, removed, world: fake, purge } = setUp();
    fake.remove = async (name) => {
      if (name === names[2]) throw new Error('busy');
      return name !== names[0];
    };
    await expect(purge()).rejects.toThrow('busy');
    expect(removed).toEqual([names[1]]);
  });

  it('removes parts after two weeks, unless they are pinned or their volume is being transferred', async () => {
    const part = (volume: string, days: number) => `${datedDaysAgo(days).replace('db', volume)}@+part-257-3`;
    const parts = [part('db', 13), part('db', 15), part('web', 15), part('busy', 15), part('web', 16)];
    const { removed, guard, purger } = setUp({ parts, pinned: parts.slice(4) });
    const transfer = Promise.withResolvers<void>();
    const running = guard.transfer('busy', () => transfer.promise);
    await purger.sweep({ signal, removed: (name) => removed.push(name) });
    expect(removed).toEqual(parts.slice(1, 3));
    transfer.resolve();
    await running;
  });

  it('retains the five newest before-copy snapshots and the first of each day, for two weeks', async () => {
    const today = Math.floor(Date.now() / DAY_MS) * DAY_MS;
    const labeled = (volume: string, days: number, minute: number, label = 'before-copy') =>
      formatSnapshotName(volume, (today - days * DAY_MS + minute * 60_000) * 1000, label);
    const expired = [labeled('db', 15, 0), labeled('db', 13, 1), labeled('db', 1, 1), labeled('web', 15, 0)];
    const retained = [
      labeled('db', 400, 0, 'before-restore'),
      labeled('db', 13, 0),
      ...[0, 2, 3, 4, 5, 6].map((minute) => labeled('db', 1, minute)),
      ...[0, 1].map((minute) => labeled('web', 2, minute)),
    ];
    const { removed, purger } = setUp({ parts: [...retained, ...expired] });
    for (const _ of ['first run', 'second run']) {
      await purger.sweep({ signal, removed: (name) => removed.push(name) });
      expect(removed).toEqual(expired);
    }
  });

  it('stops when the signal aborts', async () => {
    const { purger, order: request, removed } = setUp();
    const stopped = purger.purge(request, {
      signal: AbortSignal.abort(new Error('stop')),
      removed: (name) => removed.push(name),
    });
    await expect(stopped).rejects.toThrow('stop');
    expect(removed).toEqual([]);
  });
});

let directory: string;
let errors: string[];
const logger = { error: (message: string) => errors.push(message) };
beforeEach(async () => {
  errors = [];
  directory = await mkdtemp(path.join(tmpdir(), 'covey-purges-'));
});
afterEach(() => rm(directory, { recursive: true }));

it('purge times survive a restart until their volume is dropped', async () => {
  const times = await openPurgeTimes(directory, logger);
  await Promise.all([times.set('db', 10), times.set('files', 20), times.set('db', 30)]);
  const again = await openPurgeTimes(directory, logger);
  expect([again.of('db'), again.of('files'), again.of('other')]).toEqual([30, 20, undefined]);
  await again.retain(new Set(['db']));
  const third = await openPurgeTimes(directory, logger);
  expect([third.of('db'), third.of('files')]).toEqual([30, undefined]);
});

it('purge times start empty and log the consequence if their file is unreadable', async () => {
  await writeFile(path.join(directory, 'purges.json'), '[1]');
  const times = await openPurgeTimes(directory, logger);
  expect(times.of('db')).toBeUndefined();
  expect(errors).toEqual([
    `${path.join(directory, 'purges.json')} is corrupt or has an unexpected format. As a result, every volume will be purged within the next hour, according to its retention pattern`,
  ]);
  await times.set('db', 10);
  expect((await openPurgeTimes(directory, logger)).of('db')).toBe(10);
});
