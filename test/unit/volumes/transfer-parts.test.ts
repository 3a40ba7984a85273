import { expect, it } from 'vitest';
import { formatSnapshotName, newestOf, parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import type { Snapshot } from '../../../src/volumes/store.ts';
import type { Cut } from '../../../src/volumes/transfer/cuts.ts';
import { cutOf, madeBefore, namedParts } from '../../../src/volumes/transfer/parts.ts';

const cuts: Cut[] = [
  { inode: 257, mib: 40 },
  { inode: 300, mib: null },
];

const snapshot = (name: string, uuid: string, parentUuid: string | null, readonly = true) =>
  ({ ...parseSnapshotName(name), subvolume: { uuid, parentUuid, readonly } }) as Snapshot;

it('encodes the cut point in the name of a part, and never treats a part as the newest snapshot', () => {
  const names = namedParts('db', cuts, []).map(({ name }) => name);
  const parsed = names.flatMap((name) => parseSnapshotName(name) ?? []);
  expect(parsed.map(({ kind }) => kind)).toEqual(['part', 'part']);
  expect(parsed.map(cutOf)).toEqual(cuts);
  expect([...names].sort()).toEqual(names);
  expect(newestOf(parsed)).toBeNull();
  const safetySnapshot = parseSnapshotName(formatSnapshotName('db', 1, 'before-restore'));
  expect([safetySnapshot?.kind, safetySnapshot && cutOf(safetySnapshot)]).toEqual(['aside', null]);
});

it('reuses parts only if they are complete, from the same snapshot and have the same cut points', () => {
  const parts = namedParts('db', cuts, []);
  const [first = '', last = ''] = parts.map(({ name }) => name);
  const source = snapshot(formatSnapshotName('db', 1), 'whole', 'volume');
  const existing = [source, snapshot(first, 'first', 'last'), snapshot(last, 'last', 'whole')];
  expect(madeBefore(source, cuts, existing)).toEqual(parts);
  expect(madeBefore(source, cuts.slice(0, 1), existing)).toBeNull();
  expect(madeBefore(source, cuts, existing.slice(0, 2))).toBeNull();
  expect(madeBefore(snapshot(source.name, 'other', 'volume'), cuts, existing)).toBeNull();
  const incomplete = [source, snapshot(first, 'first', 'last', false), snapshot(last, 'last', 'whole')];
  expect(madeBefore(source, cuts, incomplete)).toBeNull();
});
