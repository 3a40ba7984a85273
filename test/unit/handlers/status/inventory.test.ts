import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import { inventory } from '../../../../src/handlers/status/inventory.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { Snapshot } from '../../../../src/volumes/store.ts';
import type { Trouble } from '../../../../src/volumes/tell.ts';
import { app, HOUR } from '../volume-pictures.ts';

describe('the inventory', () => {
  const at = (hour: number) => Date.UTC(2026, 0, 1, hour) * 1000;
  const snapshot = (name: string, readonly = true): Snapshot => {
    const parsed = parseSnapshotName(name);
    if (!parsed) throw new Error(name);
    const subvolume = {
      path: name,
      id: 1,
      uuid: 'u',
      parentUuid: null,
      receivedUuid: null,
      generation: 1,
      createdAtGeneration: 1,
      readonly,
    };
    return { ...parsed, subvolume };
  };
  const look = (
    more: Partial<AppRecord>,
    given: {
      live?: string[];
      snapshots?: Snapshot[];
      node?: string;
      common?: string[];
      doubt?: string[];
      troubles?: Trouble[];
      origins?: string[];
    },
  ) =>
    inventory({
      node: given.node ?? 'node1',
      view: { apps: [app(more)], maintenance: new Set(), members: [] },
      live: given.live ?? [],
      snapshots: given.snapshots ?? [],
      origins: new Set(given.origins),
      replicas: {
        of: (_, peer) => ({
          equalAt: peer === 'node2' ? 5 : 0,
          snapshot: null,
          failure: { at: 1, error: 'no room' },
          pending: null,
        }),
      },
      pins: { common: () => given.common ?? [] },
      doubt: (volume) => (given.doubt?.includes(volume) ? 'its clock is 3 h ahead of node2' : null),
      now: at(9) / 1000,
      subvolumes: new Map([['others', ['x']]]),
      troubles: given.troubles ?? [],
    });
  const base = {
    volume: 'db',
    app: 'shop',
    live: false,
    snapshots: 0,
    newest: '',
    newestAt: 0,
    diverged: [],
    kept: [],
    replicatedTo: '',
    replicatedAt: 0,
    intervalMs: 0,
    replicationError: '',
    clockDoubt: '',
    subvolumes: [],
    trouble: '',
  };
  const sending = { replicatedTo: 'node2', replicatedAt: 5, intervalMs: HOUR, replicationError: 'no room' };

  it('has diverged data of a volume that the app no longer declares', () => {
    const [mine, others] = ['shop_gone', 'shopping_gone'].map((name) =>
      snapshot(formatSnapshotName(name, at(1), 'diverged')),
    ) as [Snapshot, Snapshot];
    const found = look({ volumes: [] }, { snapshots: [mine, others], node: 'node3' });
    expect(found).toEqual([{ ...base, volume: 'shop_gone', snapshots: 1, diverged: [mine.name] }]);
  });

  it('has what is in the way of a volume, though nothing else of it is there', () => {
    const troubles = [{ volume: 'db', path: '/s/.old@db', error: 'busy' }];
    const [found] = look({}, { troubles, node: 'node3' });
    expect(found).toEqual({
      ...base,
      trouble: '/s/.old@db is in the way of volume db: busy',
      troubleReason: 'volume-blocked',
    });
  });

  it('has what may be missed, also of volumes that are no app’s, until the volume is put back to it', () => {
    const kept = (volume: string, label: string) => snapshot(formatSnapshotName(volume, at(1), label));
    const removed = kept('db', 'removed');
    const gone = kept('shop_gone', 'undone');
    const nobodys = kept('rescue', 'removed');
    const asked = kept('other', 'before-restore');
    const snapshots = [removed, gone, nobodys, asked, kept('past', 'diverged')];
    const keeps = (given: object) =>
      look({}, { snapshots, node: 'node3', ...given }).map(({ app: of, volume, kept: names }) => [
        of,
        volume,
        names,
      ]);
    expect(keeps({})).toEqual([
      ['shop', 'db', [removed.name]],
      ['shop', 'shop_gone', [gone.name]],
      ['', 'rescue', [nobodys.name]],
    ]);
    expect(keeps({ origins: ['u'] })).toEqual([
      ['shop', 'db', []],
      ['shop', 'shop_gone', []],
    ]);
  });

  it('of a master has its volumes, snapshots and what it sends', () => {
    const newest = formatSnapshotName('db', at(3));
    const snapshots = [
      snapshot(formatSnapshotName('db', at(1))),
      snapshot(newest),
      snapshot(`${formatSnapshotName('db', at(4))}@10.0.0.2`),
      snapshot(formatSnapshotName('db', at(5), 'before-restore')),
      snapshot(formatSnapshotName('db', at(6), 'diverged')),
      snapshot(formatSnapshotName('db', at(7)), false),
      snapshot(formatSnapshotName('other', at(8))),
    ];
    expect(look({}, { live: ['db', 'other'], snapshots })).toEqual([
      {
        ...base,
        ...sending,
        live: true,
        snapshots: 6,
        newest,
        newestAt: at(3) / 1000,
        diverged: [formatSnapshotName('db', at(6), 'diverged')],
      },
    ]);
  });

  it.each<[string, number, boolean, number]>([
    ['the state that came to the other node or from it by a move', 3, true, at(3) / 1000],
    ['no state that is not here any more', 3, false, 5],
    ['no state of a time that has not come', 10, true, 5],
  ])('of a master counts as equal %s', (_, hour, isHere, replicatedAt) => {
    const moved = formatSnapshotName('db', at(hour));
    const given = { common: [moved], snapshots: isHere ? [snapshot(moved)] : [] };
    expect(look({}, given)).toMatchObject([{ replicatedTo: 'node2', replicatedAt }]);
  });

  it('has why nothing is purged where the clock is in doubt, and a purge is due at all', () => {
    const given = { doubt: ['db'], snapshots: [snapshot(formatSnapshotName('db', at(1)))] };
    const clockDoubt = 'its clock is 3 h ahead of node2';
    const common = given.snapshots.map(({ name }) => name);
    // Neither can it say how old a state is that another node has dated.
    expect(look({}, { ...given, common })).toMatchObject([{ clockDoubt, replicatedAt: 5 }]);
    expect(look({}, { ...given, node: 'node3' })).toMatchObject([{ clockDoubt: '' }]);
  });

  it('of a slave has what came', () => {
    const newest = formatSnapshotName('db', at(3));
    expect(look({}, { node: 'node2', snapshots: [snapshot(newest)] })).toEqual([
      { ...base, snapshots: 1, newest, newestAt: at(3) / 1000 },
    ]);
  });

  it('of a master without its volume has that it is to send it', () => {
    expect(look({}, {})).toEqual([{ ...base, ...sending }]);
    expect(look({ slave: null }, {})).toEqual([]);
  });

  it('of a node without anything is empty', () => {
    expect(look({}, { node: 'node3' })).toEqual([]);
  });
});
