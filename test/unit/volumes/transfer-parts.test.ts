import { expect, it } from 'vitest';
import {
  formatSnapshotName,
  newestSnapshotOf,
  parseSnapshotName,
} from '../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../src/volumes/store.ts';
import type { CutPoint } from '../../../src/volumes/transfer/cuts.ts';
import { cutPointOf, findReusableParts, nameSnapshotParts } from '../../../src/volumes/transfer/parts.ts';

const cuts: CutPoint[] = [
  { inode: 257, mib: 40 },
  { inode: 300, mib: null },
];

const snapshot = (name: string, uuid: string, parentUuid: string | null, readonly = true) =>
  ({ ...parseSnapshotName(name), subvolume: { uuid, parentUuid, readonly } }) as VolumeSnapshot;

it('encodes the cut point in the name of a part, and never treats a part as the newest snapshot', () => {
  const names = nameSnapshotParts('db', cuts, []).map(({ name }) => name);
  const parsed = names.flatMap((name) => parseSnapshotName(name) ?? []);
  expect(parsed.map(({ kind }) => kind)).toEqual(['part', 'part']);
  expect(parsed.map(cutPointOf)).toEqual(cuts);
  expect([...names].sort()).toEqual(names);
  expect(newestSnapshotOf(parsed)).toBeNull();
  const safetySnapshot = parseSnapshotName(formatSnapshotName('db', 1, 'before-restore'));
  expect([safetySnapshot?.kind, safetySnapshot && cutPointOf(safetySnapshot)]).toEqual(['aside', null]);
});

it('reuses parts only if they are complete, from the same snapshot and have the same cut points', () => {
  const parts = nameSnapshotParts('db', cuts, []);
  const [first = '', last = ''] = parts.map(({ name }) => name);
  const source = snapshot(formatSnapshotName('db', 1), 'whole', 'volume');
  const existing = [source, snapshot(first, 'first', 'last'), snapshot(last, 'last', 'whole')];
  expect(findReusableParts(source, cuts, existing)).toEqual(parts);
  expect(findReusableParts(source, cuts.slice(0, 1), existing)).toBeNull();
  expect(findReusableParts(source, cuts, existing.slice(0, 2))).toBeNull();
  expect(findReusableParts(snapshot(source.name, 'other', 'volume'), cuts, existing)).toBeNull();
  const incomplete = [source, snapshot(first, 'first', 'last', false), snapshot(last, 'last', 'whole')];
  expect(findReusableParts(source, cuts, incomplete)).toBeNull();
});
