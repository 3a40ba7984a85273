import { expect, it } from 'vitest';
import { assertSnapshotName, formatSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import {
  isSupersededBy,
  removeSupersededSets,
  retainListedSnapshots,
  selectSuperseded,
} from '../../../src/volumes/superseded.ts';

const START = Date.UTC(2026, 0, 1) * 1_000;
const at = (second: number) => assertSnapshotName(formatSnapshotName('db', START + Math.round(second * 1e6)));
const secondOf = ({ at: date }: { at: number | null }) => ((date ?? 0) - START) / 1e6;

/** Adds the snapshots one by one, as a node receives them, and returns those that remain. */
function remaining(seconds: readonly number[], protectedSeconds: readonly number[] = []): number[] {
  let series: ReturnType<typeof at>[] = [];
  for (const second of seconds) {
    series.push(at(second));
    const superseded = selectSuperseded(series, 30_000, (name) =>
      protectedSeconds.map(at).some((each) => each.name === name),
    );
    series = series.filter(({ name }) => !superseded.includes(name));
  }
  return series.map(secondOf);
}

const range = (count: number, step: number) => Array.from({ length: count }, (_, index) => index * step);

it('retains every scheduled round', () => {
  expect(remaining(range(20, 30))).toEqual(range(20, 30));
});

it('thins frequent rounds to one per interval, and those of the last two seconds', () => {
  expect(remaining(range(100, 1))).toEqual([0, 29, 58, 87, 98, 99]);
});

it('retains the last state before a pause', () => {
  expect(remaining([0, 5, 10, 15, 3_600, 3_605, 3_610])).toEqual([0, 15, 3_600, 3_610]);
});

it('retains a protected snapshot, and one that an operation has created', () => {
  expect(remaining([0, 3, 6.000_001, 9, 12, 15], [9])).toEqual([0, 6.000_001, 9, 15]);
});

it('recognizes a snapshot of another node that this one would have deleted', () => {
  const own = [0, 20, 60].map(at);
  expect([10, 10.000_001, 40, 70].map((second) => isSupersededBy(own, at(second), 30_000))).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

it.each([
  ['latest', [1000, 1008, 1009, 1019, 1020]],
  ['all', [...range(10, 1).map((second) => 1100 + second), 1119, 1120]],
] as const)('deletes none of the snapshots that a listing of %s has offered', async (which, expected) => {
  const [first] = expected;
  let series = range(10, 1).map((second) => ({ ...at(first + second), subvolume: { readonly: true } }));
  retainListedSnapshots(series, which);
  const all = [
    ...series,
    ...[19, 20].map((second) => ({ ...at(first + second), subvolume: { readonly: true } })),
  ];
  series = all;
  const removeSnapshot = async (name: string) => {
    series = series.filter((each) => each.name !== name);
  };
  const deps = {
    store: { snapshots: async () => series, removeSnapshot },
    pins: { isPinned: () => false },
    replicas: { snapshots: () => [] },
    guard: { purge: (_: string, work: () => Promise<void>) => work() },
  };
  await removeSupersededSets(deps, { volumes: ['db'], every: 30_000 });
  expect(series.map(secondOf)).toEqual(expected);
  // A listing that has read the directory before the deletion offers only the remaining ones.
  expect(retainListedSnapshots(all, 'all').map(secondOf)).toEqual(expected);
});
