import { expect, it, onTestFinished, vi } from 'vitest';
import { parseRetention } from '../../../../src/lib/durations.ts';
import { createPeerClocks } from '../../../../src/peer/gossip/clocks.ts';
import { createPurger, findClockProblem } from '../../../../src/volumes/purge.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../../src/volumes/store.ts';
import { createVolumeGuard } from '../../../../src/volumes/transfer/guard.ts';

const HOUR = 3_600_000;
const NOW = Date.UTC(2026, 2, 1, 10);

/**
 * Creates the clocks of this node and others. Each number is an offset from the true time, in ms.
 */
function setUp(mine: number, others: Record<string, number>) {
  const clock = { passed: 0, mine };
  const clocks = createPeerClocks({
    node: 'node1',
    now: () => NOW + clock.passed + clock.mine,
    time: { now: () => 5_000 + clock.passed },
  });
  for (const [node, ahead] of Object.entries(others)) clocks.recordReply(node, NOW + ahead - 10, 20);
  return { clock, clocks };
}

it.each<[string, number, Record<string, number>, string | null]>([
  ['is accepted if there are no other nodes', HOUR, {}, null],
  ['is accepted if all nodes agree', 20_000, { node2: 0, node3: -5_000 }, null],
  [
    'is wrong if it is ahead of all other nodes',
    3 * HOUR,
    { node2: 0, node3: 0 },
    'its clock is 3 h ahead of node2 and 3 h ahead of node3',
  ],
  ['is wrong if it is behind the only other node', -3 * HOUR, { node2: 0 }, 'its clock is 3 h behind node2'],
  ['is accepted if only one of two other nodes disagrees', 0, { node2: 0, node3: 3 * HOUR }, null],
  [
    'is wrong if the only other node disagrees, because either could be wrong',
    0,
    { node2: 3 * HOUR },
    'its clock is 3 h behind node2',
  ],
])('the local clock %s', (_, mine, others, wrong) => {
  const { clocks } = setUp(mine, others);
  expect(clocks.compare()).toEqual({ wrong, witnesses: Object.keys(others).length });
});

it('a jump of the local clock and its correction are detected without new replies', () => {
  const { clock, clocks } = setUp(0, { node2: 0, node3: 0 });
  clock.passed = 5 * HOUR;
  expect(clocks.compare().wrong).toBeNull();
  clock.mine = 365 * 24 * HOUR;
  expect(clocks.compare().wrong).toContain('365 d ahead of node2');
  clock.mine = 0;
  expect(clocks.compare().wrong).toBeNull();
});

it('the clock of a node that has left is ignored', () => {
  const { clocks } = setUp(3 * HOUR, { node2: 0 });
  clocks.retainOnly(new Set(['node3']));
  expect(clocks.compare()).toEqual({ wrong: null, witnesses: 0 });
});

/** Returns the age of an event by this node's clock, after converting its timestamp. */
function ageIn({ clock, clocks }: ReturnType<typeof setUp>, node: string, at: number) {
  const localTime = clocks.toLocalTime(node, 'db', at);
  return localTime === 0 ? 'unknown' : NOW + clock.passed + clock.mine - localTime;
}

it.each([
  ['both clocks are right', 0, 0],
  ['the remote clock is ahead', 0, 3 * HOUR],
  ['the local clock is behind', -3 * HOUR, 0],
  ['the local clock is ahead and the remote one behind', HOUR, -HOUR],
])('a timestamp has the right age if %s, even after the clocks are corrected', (_, mine, theirs) => {
  const now = setUp(mine, { node2: theirs });
  const at = NOW + theirs - 2 * HOUR;
  expect(ageIn(now, 'node2', at)).toBe(2 * HOUR);
  now.clock.mine = 0;
  now.clock.passed = HOUR;
  now.clocks.recordReply('node2', NOW + HOUR, 0);
  expect(ageIn(now, 'node2', at)).toBe(3 * HOUR);
  expect(ageIn(now, 'node2', NOW)).toBe(HOUR);
});

it('a timestamp that was in the future when first seen keeps an unknown age', () => {
  const now = setUp(0, { node2: 0 });
  expect(ageIn(now, 'node2', NOW + 3 * HOUR)).toBe('unknown');
  now.clock.passed = 4 * HOUR;
  expect(ageIn(now, 'node2', NOW + 3 * HOUR)).toBe('unknown');
});

it('a timestamp is unchanged if the clocks agree or the remote clock is unknown', () => {
  const now = setUp(3, { node2: -70 });
  expect(now.clocks.toLocalTime('node2', 'db', NOW - 5)).toBe(NOW - 5);
  expect(now.clocks.toLocalTime('node9', 'db', NOW - 5)).toBe(NOW - 5);
  expect(now.clocks.toLocalTime('node2', 'db', 0)).toBe(0);
});

it('a purge removes nothing while the clock is a year ahead, and old snapshots once it is right', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: NOW });
  onTestFinished(() => void vi.useRealTimers());
  const ages = [...Array(24).keys()].map((hour) => hour * HOUR);
  const all = [...ages, 200 * 24 * HOUR, 201 * 24 * HOUR].map((age) => {
    const name = formatSnapshotName('db', (NOW - age) * 1000);
    return { ...parseSnapshotName(name), subvolume: { readonly: true } } as VolumeSnapshot;
  });
  const clocks = createPeerClocks({ node: 'node1' });
  for (const node of ['node2', 'node3']) clocks.recordReply(node, NOW, 1);
  const purger = createPurger({
    store: { snapshots: async () => all, removeSnapshot: async () => true },
    pins: { isPinned: () => false, common: () => [] },
    replicas: { snapshots: () => [] },
    guard: createVolumeGuard(),
    checkClock: (_, snapshots) =>
      findClockProblem({
        standing: { ...clocks.compare(), hasOthers: true },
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
