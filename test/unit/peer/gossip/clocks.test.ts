import { expect, it, onTestFinished, vi } from 'vitest';
import { parseRetention } from '../../../../src/lib/durations.ts';
import { createClocks } from '../../../../src/peer/gossip/clocks.ts';
import { clockDoubt, createPurger } from '../../../../src/volumes/purge.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { Snapshot } from '../../../../src/volumes/store.ts';
import { volumeGuard } from '../../../../src/volumes/transfer/guard.ts';

const HOUR = 3_600_000;
const NOW = Date.UTC(2026, 2, 1, 10);

/** This node's clock and those of others, each ahead of the right time by so much. */
function world(mine: number, others: Record<string, number>) {
  const clock = { passed: 0, mine };
  const clocks = createClocks({
    node: 'node1',
    now: () => NOW + clock.passed + clock.mine,
    time: { now: () => 5_000 + clock.passed },
  });
  for (const [node, ahead] of Object.entries(others)) clocks.heard(node, NOW + ahead - 10, 20);
  return { clock, clocks };
}

it.each<[string, number, Record<string, number>, string | null]>([
  ['nobody else', HOUR, {}, null],
  ['all agree', 20_000, { node2: 0, node3: -5_000 }, null],
  [
    'all say otherwise',
    3 * HOUR,
    { node2: 0, node3: 0 },
    'its clock is 3 h ahead of node2 and 3 h ahead of node3',
  ],
  ['it is behind', -3 * HOUR, { node2: 0 }, 'its clock is 3 h behind node2'],
  ['another one is wrong', 0, { node2: 0, node3: 3 * HOUR }, null],
  ['of two that differ nobody knows which', 0, { node2: 3 * HOUR }, 'its clock is 3 h behind node2'],
])('a clock where %s', (_, mine, others, wrong) => {
  const { clocks } = world(mine, others);
  expect(clocks.standing()).toEqual({ wrong, witnesses: Object.keys(others).length });
});

it('that jumps is seen at once, though nobody answers any more, and so is that it came back', () => {
  const { clock, clocks } = world(0, { node2: 0, node3: 0 });
  clock.passed = 5 * HOUR;
  expect(clocks.standing().wrong).toBeNull();
  clock.mine = 365 * 24 * HOUR;
  expect(clocks.standing().wrong).toContain('365 d ahead of node2');
  clock.mine = 0;
  expect(clocks.standing().wrong).toBeNull();
});

it('of a node that has left says nothing any more', () => {
  const { clocks } = world(3 * HOUR, { node2: 0 });
  clocks.keep(new Set(['node3']));
  expect(clocks.standing()).toEqual({ wrong: null, witnesses: 0 });
});

/** How long ago something was by the clock that `dated` speaks of. */
function ageIn({ clock, clocks }: ReturnType<typeof world>, node: string, at: number) {
  const here = clocks.dated(node, 'db', at);
  return here === 0 ? 'unknown' : NOW + clock.passed + clock.mine - here;
}

it.each([
  ['both clocks are right', 0, 0],
  ['the other is ahead', 0, 3 * HOUR],
  ['this one is behind', -3 * HOUR, 0],
  ['this one is ahead and the other behind', HOUR, -HOUR],
])('a date is as old as it is where %s, also when they are set right', (_, mine, theirs) => {
  const now = world(mine, { node2: theirs });
  const at = NOW + theirs - 2 * HOUR;
  expect(ageIn(now, 'node2', at)).toBe(2 * HOUR);
  now.clock.mine = 0;
  now.clock.passed = HOUR;
  now.clocks.heard('node2', NOW + HOUR, 0);
  expect(ageIn(now, 'node2', at)).toBe(3 * HOUR);
  expect(ageIn(now, 'node2', NOW)).toBe(HOUR);
});

it('a date that had not come when it was first seen says nothing, also once it has', () => {
  const now = world(0, { node2: 0 });
  expect(ageIn(now, 'node2', NOW + 3 * HOUR)).toBe('unknown');
  now.clock.passed = 4 * HOUR;
  expect(ageIn(now, 'node2', NOW + 3 * HOUR)).toBe('unknown');
});

it('a date stays to the millisecond what it is where the clocks agree, and where nothing is known of them', () => {
  const now = world(3, { node2: -70 });
  expect(now.clocks.dated('node2', 'db', NOW - 5)).toBe(NOW - 5);
  expect(now.clocks.dated('node9', 'db', NOW - 5)).toBe(NOW - 5);
  expect(now.clocks.dated('node2', 'db', 0)).toBe(0);
});

it('a purge by a clock that is a year ahead removes nothing, and one by the right clock what is old', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: NOW });
  onTestFinished(() => void vi.useRealTimers());
  const ages = [...Array(24).keys()].map((hour) => hour * HOUR);
  const all = [...ages, 200 * 24 * HOUR, 201 * 24 * HOUR].map((age) => {
    const name = formatSnapshotName('db', (NOW - age) * 1000);
    return { ...parseSnapshotName(name), subvolume: { readonly: true } } as Snapshot;
  });
  const clocks = createClocks({ node: 'node1' });
  for (const node of ['node2', 'node3']) clocks.heard(node, NOW, 1);
  const purger = createPurger({
    store: { snapshots: async () => all, removeSnapshot: async () => true },
    pins: { isPinned: () => false, common: () => [] },
    replicas: { snapshots: () => [] },
    guard: volumeGuard(),
    doubt: (_, snapshots) =>
      clockDoubt({
        standing: { ...clocks.standing(), hasOthers: true },
        snapshots,
        dueAt: NOW,
        now: Date.now(),
      }),
  });
  const removed: string[] = [];
  const order = { volume: 'db', ages: parseRetention('1h:1d:1w:4w:1y'), partner: null, releases: [] };
  const options = {
    signal: new AbortController().signal,
    removed: (name: string) => void removed.push(name),
  };
  vi.setSystemTime(NOW + 366 * 24 * HOUR);
  expect(await purger.purge(order, options)).toEqual({
    done: false,
    held: 'its clock is 366 d ahead of node2 and 366 d ahead of node3',
  });
  expect(removed).toEqual([]);
  vi.setSystemTime(NOW);
  expect((await purger.purge(order, options)).done).toBe(true);
  expect(removed).toHaveLength(1);
});
