import { describe, expect, it } from 'vitest';
import { selectExpiredSnapshots } from '../../../src/volumes/retention.ts';
import {
  isManualSnapshot,
  isReplicationSnapshot,
  newestCompleteSet,
  setStampFrom,
  withoutIncompleteSets,
} from '../../../src/volumes/sets.ts';
import { assertSnapshotName, formatSnapshotName } from '../../../src/volumes/snapshot-name.ts';

const SECOND = 1_000_000;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const START = Date.UTC(2026, 0, 1) * 1000;

const snapshotAt = (volume: string, at: number, label?: string) => ({
  ...assertSnapshotName(formatSnapshotName(volume, START + at, label)),
  subvolume: { readonly: true },
});

/** Parses "a1 b1+removed": a volume's letter, the second of its snapshot, and a label. */
const parse = (text: string) =>
  [...text.matchAll(/([a-z])(\d+)(?:\+(\w+))?/g)].map(([, volume = '', second, label]) =>
    snapshotAt(volume, Number(second) * SECOND, label),
  );

describe('newestCompleteSet', () => {
  it.each([
    ['returns the newest of several complete sets', 'a1 b1 a2 b2', 'ab', 'a2 b2'],
    ['skips a set of which one member is missing', 'a1 b1 a2', 'ab', 'a1 b1'],
    ['skips several incomplete sets', 'a1 b1 c1 a2 b2 a3', 'abc', 'a1 b1 c1'],
    ['skips snapshots that were created alone', 'a1 b1 a2 b3', 'ab', 'a1 b1'],
    ['accepts a set from before a volume was added', 'a1 b1 a2 c2', 'abc', 'a1 b1'],
    ['includes an added volume once its set is complete', 'a1 b1 a2 b2 c2', 'abc', 'a2 b2 c2'],
    ['ignores a volume without snapshots', 'a1 b1 a2 b2', 'abc', 'a2 b2'],
    ['ignores a volume that is not replicated', 'a1 b1 c1 a2 b2', 'ab', 'a2 b2'],
    ['ignores safety snapshots', 'a1 b1 a2 b2+diverged', 'ab', 'a1 b1'],
    ['returns the newest snapshot of a single volume', 'a1 a2', 'a', 'a2'],
    ['finds no set among the snapshots of an app without sets', 'a1 b2 a3 b4', 'ab', ''],
    ['ignores a set if all volumes have much later snapshots', 'a1 b1 a3600 b3601', 'ab', ''],
    ['returns an old set if only one volume has a later snapshot', 'a1 b1 a3600', 'ab', 'a1 b1'],
    ['finds no set without snapshots', '', 'ab', ''],
  ])('%s', (_, snapshots, volumes, expected) => {
    expect(newestCompleteSet(parse(snapshots), [...volumes])).toEqual(parse(expected));
  });
});

it('withoutIncompleteSets omits only the plain snapshots after the members of the set', () => {
  const snapshots = parse('a1 b1 a2 c2 b3+removed d4');
  expect(withoutIncompleteSets(snapshots, ['a', 'b', 'c'])).toEqual(parse('a1 b1 c2 b3+removed d4'));
});

it.each([0, 1, 9_999, 10_000])(
  'the date of a set from %i µs on shows whether replication created it',
  (at) => {
    for (const isForReplication of [true, false]) {
      const stamp = setStampFrom(START + at, isForReplication) - START;
      expect(stamp).toBeGreaterThanOrEqual(at);
      expect(isReplicationSnapshot(snapshotAt('a', stamp))).toBe(isForReplication);
    }
  },
);

describe('the retention of sets', () => {
  const both = { replicated: ['a', 'b'], alike: ['a', 'b'] };
  const setAt = (at: number) => [snapshotAt('a', at), snapshotAt('b', at)];
  const everyHalfMinute = (count: number) =>
    Array.from({ length: count }, (_, index) => setAt(index * 30 * SECOND)).flat();

  /** Purges the volumes one after the other, `afterMs` after the start. Returns what remains. */
  function purge(
    snapshots: ReturnType<typeof parse>,
    afterMs: number,
    { ages = [HOUR_MS, 24 * HOUR_MS], pinned = '', sets = both } = {},
  ) {
    const options = { ages, now: START / 1000 + afterMs, isProtected: (name: string) => name === pinned };
    return ['a', 'b'].reduce((remaining, volume) => {
      const expired = selectExpiredSnapshots(remaining, volume, { ...options, sets });
      return remaining.filter(({ name }) => !expired.includes(name));
    }, snapshots);
  }

  it.each([
    ['the default pattern', [HOUR_MS, 24 * HOUR_MS]],
    ['a pattern with a long first age', [168 * HOUR_MS, 672 * HOUR_MS]],
    ['retention off', []],
  ])('thins out 3 hours of replications to 23 complete sets with %s', (_, ages) => {
    const remaining = purge(everyHalfMinute(360), 3 * HOUR_MS - 1, { ages });
    const sets = [...Map.groupBy(remaining, ({ at }) => at).values()];
    // 10 of the last 5 minutes, 11 of the rest of the last hour, and 2 earlier hours.
    expect(sets.map((members) => members.length)).toEqual(Array(23).fill(2));
  });

  it("does not thin out a user's set", () => {
    const own = setAt(40 * SECOND + 1);
    expect(purge([...everyHalfMinute(60), ...own], 30 * MINUTE_MS)).toEqual(expect.arrayContaining(own));
  });

  it('retains the other members of a set with a protected snapshot', () => {
    const pinned = snapshotAt('b', 30 * SECOND).name;
    const remaining = purge(everyHalfMinute(60), 30 * MINUTE_MS, { pinned });
    expect(remaining).toEqual(expect.arrayContaining(setAt(30 * SECOND)));
  });

  it('retains the newest complete set at any age, also with different patterns', () => {
    const sets = { ...both, alike: [] };
    expect(purge(parse('a1 b1 a2 b2 a3'), 100 * HOUR_MS, { sets })).toEqual(parse('a2 b2 a3'));
  });
});

it('retains a manual set for ever, and marks no other set as manual', () => {
  const nameAt = (at: number) => ({
    ...assertSnapshotName(formatSnapshotName('db', at)),
    subvolume: { readonly: true },
  });
  for (const offset of [0, 1, 5_554, 5_555, 5_556]) {
    const stamps = [
      [false, true],
      [false, false],
      [true, false],
    ].map(([isForReplication = false, isManual]) => setStampFrom(1e15 + offset, isForReplication, isManual));
    expect(stamps.map((at) => [at >= 1e15 + offset, isManualSnapshot(nameAt(at))])).toEqual([
      [true, true],
      [true, false],
      [true, false],
    ]);
  }
  const snapshots = [1e15 + 7, 1e15 + 1e6 + 5_555, 2e15].map(nameAt);
  const options = { ages: [3_600_000, 86_400_000], now: 2e12, isProtected: () => false };
  expect(selectExpiredSnapshots(snapshots, 'db', options)).toEqual([snapshots[0]?.name]);
});
