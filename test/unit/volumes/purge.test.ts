import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseRetention } from '../../../src/lib/durations.ts';
import { createPurger, openPurgeTimes } from '../../../src/volumes/purge.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import type { Snapshot } from '../../../src/volumes/store.ts';
import { volumeGuard } from '../../../src/volumes/transfer/guard.ts';

const DAY = 86_400_000;
const signal = new AbortController().signal;
const old = (days: number) => formatSnapshotName('db', (Date.now() - days * DAY) * 1000);

/**
 * A store in memory with snapshots of two years ago and one of now, and what else is known of them.
 */
function setUp(given: { pinned?: string[]; common?: string[]; named?: string[]; parts?: string[] } = {}) {
  const names = [740, 730, 720].map(old).concat(old(0), given.parts ?? []);
  const left = [...names];
  const removed: string[] = [];
  const guard = volumeGuard();
  const world = {
    remove: async (_name: string): Promise<boolean> => true,
    doubt: null as string | null,
  };
  const purger = createPurger({
    store: {
      snapshots: async () =>
        left.map((name) => ({ ...parseSnapshotName(name), subvolume: { readonly: true } }) as Snapshot),
      removeSnapshot: async (name) => {
        if (!(await world.remove(name))) return false;
        left.splice(left.indexOf(name), 1);
        return true;
      },
    },
    pins: {
      isPinned: (name) => (given.pinned ?? []).includes(name),
      common: () => given.common ?? [],
    },
    replicas: { snapshots: () => given.named ?? [] },
    guard,
    doubt: () => world.doubt,
  });
  const order = {
    volume: 'db',
    ages: parseRetention('1h:1d:1w:4w:1y'),
    partner: null as string | null,
    releases: [] as string[] | null,
  };
  const purge = (more: Partial<typeof order> = {}) =>
    purger.purge({ ...order, ...more }, { signal, removed: (name) => removed.push(name) });
  return { names, left, removed, guard, world, purger, order, purge };
}

describe('a purge', () => {
  it('removes what its plan says, oldest first, and then nothing more', async () => {
    const { names, left, removed, purger, order, purge } = setUp();
    const [first, second, third, newest] = names;
    expect(await purger.plan(order)).toEqual({ snapshots: 4, remove: [first, second, third], held: null });
    expect(left).toEqual(names);
    expect(await purge()).toEqual({ done: true, held: null });
    expect([removed, left]).toEqual([[first, second, third], [newest]]);
    await purge();
    expect(removed).toHaveLength(3);
  });

  it('leaves what is pinned, and what a replication names', async () => {
    const given = { pinned: [] as string[], named: [] as string[] };
    const { names, removed, purge } = setUp(given);
    given.pinned.push(names[0] ?? '');
    given.named.push(names[1] ?? '');
    await purge();
    expect(removed).toEqual([names[2]]);
  });

  it('waits until a snapshot is known, and there, that the partner has too', async () => {
    const held = 'this node and node2 have no known snapshot in common yet';
    const common = ['db@2001-01-01T00:00:00.000000'];
    const { names, purger, order, purge, removed } = setUp({ common });
    const partner = 'node2';
    expect(await purger.plan({ ...order, partner })).toEqual({ snapshots: 4, remove: [], held });
    expect(await purge({ partner })).toEqual({ done: true, held });
    expect(removed).toEqual([]);
    common.push(names[3] ?? '');
    expect(await purge({ partner })).toEqual({ done: true, held: null });
    expect(removed).toHaveLength(3);
  });

  it('removes nothing while the clock is in doubt, neither snapshots nor parts, and has to come again', async () => {
    const { removed, world, purger, purge } = setUp({ parts: [`${old(15)}@+part-257-3`] });
    const sweep = () => purger.sweepParts({ signal, removed: (name) => removed.push(name) });
    world.doubt = 'its clock is 366 d ahead of node2';
    expect(await purge()).toEqual({ done: false, held: world.doubt });
    await sweep();
    expect(removed).toEqual([]);
    world.doubt = null;
    await purge();
    await sweep();
    expect(removed).toHaveLength(4);
  });

  it('does not begin while the volume is transferred, and ends when a transfer begins', async () => {
    const { removed, guard, world, purge } = setUp();
    const transfer = Promise.withResolvers<void>();
    const first = guard.transfer('db', () => transfer.promise);
    expect(await purge()).toEqual({ done: false, held: null });
    transfer.resolve();
    await first;
    let second: Promise<void> | undefined;
    world.remove = async () => {
      second ??= guard.transfer('db', async () => undefined);
      return true;
    };
    expect(await purge()).toEqual({ done: false, held: null });
    await second;
    expect(removed).toHaveLength(1);
  });

  it('tells what it has removed before a failure, and nothing that somebody else had', async () => {
    const { names, removed, world, purge } = setUp();
    world.remove = async (name) => {
      if (name === names[2]) throw new Error('busy');
      return name !== names[0];
    };
    await expect(purge()).rejects.toThrow('busy');
    expect(removed).toEqual([names[1]]);
  });

  it('removes parts of first copies after two weeks, unless a transfer has them or works on their volume', async () => {
    const part = (volume: string, days: number) => `${old(days).replace('db', volume)}@+part-257-3`;
    const parts = [part('db', 13), part('db', 15), part('web', 15), part('busy', 15), part('web', 16)];
    const { removed, guard, purger } = setUp({ parts, pinned: parts.slice(4) });
    const transfer = Promise.withResolvers<void>();
    const running = guard.transfer('busy', () => transfer.promise);
    await purger.sweepParts({ signal, removed: (name) => removed.push(name) });
    expect(removed).toEqual(parts.slice(1, 3));
    transfer.resolve();
    await running;
  });

  it('ends by the signal', async () => {
    const { purger, order, removed } = setUp();
    const stopped = purger.purge(order, {
      signal: AbortSignal.abort(new Error('stop')),
      removed: (name) => removed.push(name),
    });
    await expect(stopped).rejects.toThrow('stop');
    expect(removed).toEqual([]);
  });
});

let folder: string;
let errors: string[];
const logger = { error: (message: string) => errors.push(message) };
beforeEach(async () => {
  errors = [];
  folder = await mkdtemp(path.join(tmpdir(), 'covey-purges-'));
});
afterEach(() => rm(folder, { recursive: true }));

it('are known after a restart, until their volume is forgotten', async () => {
  const times = await openPurgeTimes(folder, logger);
  await Promise.all([times.set('db', 10), times.set('files', 20), times.set('db', 30)]);
  const again = await openPurgeTimes(folder, logger);
  expect([again.of('db'), again.of('files'), again.of('other')]).toEqual([30, 20, undefined]);
  await again.retain(new Set(['db']));
  const third = await openPurgeTimes(folder, logger);
  expect([third.of('db'), third.of('files')]).toEqual([30, undefined]);
});

it('that cannot be read begin anew, and say what that means', async () => {
  await writeFile(path.join(folder, 'purges.json'), '[1]');
  const times = await openPurgeTimes(folder, logger);
  expect(times.of('db')).toBeUndefined();
  expect(errors).toEqual([
    `${path.join(folder, 'purges.json')} is corrupt or has an unexpected format. As a result, every volume will be purged within the next hour, according to its retention pattern`,
  ]);
  await times.set('db', 10);
  expect((await openPurgeTimes(folder, logger)).of('db')).toBe(10);
});
