import { describe, expect, it } from 'vitest';
import { parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../src/volumes/store.ts';
import {
  commonParents,
  findSnapshotByIdentity,
  listParentCandidates,
  snapshotIdentityOf,
} from '../../../src/volumes/transfer/parents.ts';

function snapshot(
  name: string,
  uuid: string,
  { receivedUuid = null, readonly = true }: { receivedUuid?: string | null; readonly?: boolean } = {},
): VolumeSnapshot {
  const parsed = parseSnapshotName(name);
  if (!parsed) throw new Error(name);
  const subvolume = {
    path: name,
    id: 1,
    uuid,
    parentUuid: null,
    receivedUuid,
    generation: 1,
    createdAtGeneration: 1,
  };
  return { ...parsed, subvolume: { ...subvolume, readonly } };
}

const day = (number: number, mark = '') => `db@2026-01-0${number}T00:00:00.000000${mark}`;

describe('parent selection', () => {
  it('offers the newest first, then safety snapshots, then parts, and omits writable and identical ones', () => {
    const target = snapshot(day(6), 'target');
    const all = [
      snapshot(day(1), 'one'),
      snapshot(day(2, '@node2'), 'two'),
      snapshot(day(5, '@+before-restore'), 'aside'),
      snapshot(day(3), 'half', { readonly: false }),
      snapshot(day(4), 'four', { receivedUuid: 'origin' }),
      snapshot(day(7, '@+part-257-3'), 'part'),
      snapshot('db@whenever', 'undated'),
      snapshot(day(6, '@node2'), 'marker', { receivedUuid: 'target' }),
      target,
    ];
    expect(listParentCandidates(all, target)).toEqual([
      { name: day(4), identity: 'origin' },
      { name: day(2, '@node2'), identity: 'two' },
      { name: day(1), identity: 'one' },
      { name: day(5, '@+before-restore'), identity: 'aside' },
      { name: 'db@whenever', identity: 'undated' },
      { name: day(7, '@+part-257-3'), identity: 'part' },
    ]);
  });

  it('offers the closest earlier snapshot first for an old snapshot, and then the closest later one', () => {
    const all = [1, 2, 3, 4, 5].map((number) => snapshot(day(number), `uuid${number}`));
    expect(listParentCandidates(all, all[2]).map(({ name }) => name)).toEqual(
      [2, 1, 4, 5].map((n) => day(n)),
    );
  });

  it('chooses the first offered snapshot that exists locally, as the original or as a received copy', () => {
    const local = [
      snapshot(day(1), 'one'),
      snapshot(day(2), 'x', { receivedUuid: 'two' }),
      snapshot(day(3), 'y', { receivedUuid: 'three', readonly: false }),
    ];
    const offered = ['four', 'three', 'two', 'one'].map((identity) => ({ name: `db@${identity}`, identity }));
    expect(commonParents(local, offered).next().value).toMatchObject({
      offered: { name: 'db@two' },
      mine: { name: day(2) },
    });
    expect(commonParents(local, [{ name: 'db@one', identity: 'one' }]).next().value).toMatchObject({
      mine: { name: day(1) },
    });
    expect(commonParents(local, [{ name: day(1), identity: 'other' }]).next().value).toBeUndefined();
    expect(commonParents(local, []).next().value).toBeUndefined();
  });
});

it('identifies a snapshot by its original UUID, and prefers a plain snapshot among equal ones', () => {
  expect(snapshotIdentityOf(snapshot(day(1), 'own'))).toBe('own');
  expect(snapshotIdentityOf(snapshot(day(1), 'own', { receivedUuid: 'origin' }))).toBe('origin');
  const identical = [
    snapshot(day(1, '@node2'), 'a', { receivedUuid: 'i' }),
    snapshot(day(1), 'b', { receivedUuid: 'i' }),
  ];
  expect(findSnapshotByIdentity(identical, 'i')?.name).toBe(day(1));
});
