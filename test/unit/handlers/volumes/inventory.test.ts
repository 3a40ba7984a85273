import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import { volumeInventory } from '../../../../src/handlers/volumes/inventory.ts';
import type { VolumeLeftover } from '../../../../src/volumes/leftover.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../../src/volumes/store.ts';
import { app, HOUR } from '../volume-fixtures.ts';

describe('the volume inventory', () => {
  const at = (hour: number) => Date.UTC(2026, 0, 1, hour) * 1000;
  const snapshot = (name: string, readonly = true): VolumeSnapshot => {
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
  const inventoryOf = (
    overrides: Partial<AppRecord>,
    options: {
      live?: string[];
      snapshots?: VolumeSnapshot[];
      node?: string;
      common?: string[];
      checkClock?: string[];
      blockingLeftovers?: VolumeLeftover[];
      origins?: string[];
    },
  ) =>
    volumeInventory({
      node: options.node ?? 'node1',
      view: { apps: [app(overrides)], maintenance: new Set(), members: [] },
      live: options.live ?? [],
      snapshots: options.snapshots ?? [],
      origins: new Set(options.origins),
      replicas: {
        of: (_, peer) => ({
          equalAt: peer === 'node2' ? 5 : 0,
          snapshot: null,
          failure: { at: 1, error: 'no room' },
          pending: null,
        }),
      },
      pins: { common: () => options.common ?? [] },
      checkClock: (volume) =>
        options.checkClock?.includes(volume) ? 'its clock is 3 h ahead of node2' : null,
      now: at(9) / 1000,
      subvolumes: new Map([['others', ['x']]]),
      blockingLeftovers: options.blockingLeftovers ?? [],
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

  it("does not report a destroyed app's snapshot as the replica of a new app with its name", () => {
    const record = { earlier_data: [{ volume: 'db', until: at(2) / 1000 }] };
    const newestOf = (hour: number) =>
      inventoryOf(record, { node: 'node2', snapshots: [snapshot(formatSnapshotName('db', at(hour)))] })[0]
        ?.newest;
    expect([newestOf(2), newestOf(3)]).toEqual(['', formatSnapshotName('db', at(3))]);
  });

  it('includes diverged snapshots of a volume that the app no longer declares', () => {
    const [mine, others] = ['shop_gone', 'shopping_gone'].map((name) =>
      snapshot(formatSnapshotName(name, at(1), 'diverged')),
    ) as [VolumeSnapshot, VolumeSnapshot];
    const found = inventoryOf({ volumes: [] }, { snapshots: [mine, others], node: 'node3' });
    expect(found).toEqual([{ ...base, volume: 'shop_gone', snapshots: 1, diverged: [mine.name] }]);
  });

  it('includes a leftover that blocks a volume, even if the node has nothing else of it', () => {
    const blockingLeftovers = [{ volume: 'db', path: '/s/.old@db', error: 'busy' }];
    const [found] = inventoryOf({}, { blockingLeftovers, node: 'node3' });
    expect(found).toEqual({
      ...base,
      trouble: '/s/.old@db is in the way of volume db: busy',
      troubleReason: 'volume-blocked',
    });
  });

  it('includes only-copy snapshots, even of volumes without an app, until they are restored', () => {
    const labelled = (volume: string, label: string) => snapshot(formatSnapshotName(volume, at(1), label));
    const removed = labelled('db', 'removed');
    const gone = labelled('shop_gone', 'undone');
    const withoutApp = labelled('rescue', 'removed');
    const beforeRestore = labelled('other', 'before-restore');
    const snapshots = [removed, gone, withoutApp, beforeRestore, labelled('past', 'diverged')];
    const onlyCopies = (options: object) =>
      inventoryOf({}, { snapshots, node: 'node3', ...options }).map(({ app: of, volume, kept: names }) => [
        of,
        volume,
        names,
      ]);
    expect(onlyCopies({})).toEqual([
      ['shop', 'db', [removed.name]],
      ['shop', 'shop_gone', [gone.name]],
      ['', 'rescue', [withoutApp.name]],
    ]);
    expect(onlyCopies({ origins: ['u'] })).toEqual([
      ['shop', 'db', []],
      ['shop', 'shop_gone', []],
    ]);
  });

  it('of a master has the volume, its snapshots and its replication state', () => {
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
    expect(inventoryOf({}, { live: ['db', 'other'], snapshots })).toEqual([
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
    ['uses a common snapshot from a move', 3, true, at(3) / 1000],
    ['ignores a common snapshot that no longer exists', 3, false, 5],
    ['ignores a common snapshot with a future date', 10, true, 5],
  ])('of a master has a replication time that %s', (_, hour, exists, replicatedAt) => {
    const moved = formatSnapshotName('db', at(hour));
    const options = { common: [moved], snapshots: exists ? [snapshot(moved)] : [] };
    expect(inventoryOf({}, options)).toMatchObject([{ replicatedTo: 'node2', replicatedAt }]);
  });

  it('reports a suspect clock only on a node that purges the volume', () => {
    const options = { checkClock: ['db'], snapshots: [snapshot(formatSnapshotName('db', at(1)))] };
    const clockDoubt = 'its clock is 3 h ahead of node2';
    const common = options.snapshots.map(({ name }) => name);
    // With a suspect clock, the node also ignores the date of a snapshot from another node.
    expect(inventoryOf({}, { ...options, common })).toMatchObject([{ clockDoubt, replicatedAt: 5 }]);
    expect(inventoryOf({}, { ...options, node: 'node3' })).toMatchObject([{ clockDoubt: '' }]);
  });

  it('of a slave has the received snapshots', () => {
    const newest = formatSnapshotName('db', at(3));
    expect(inventoryOf({}, { node: 'node2', snapshots: [snapshot(newest)] })).toEqual([
      { ...base, snapshots: 1, newest, newestAt: at(3) / 1000 },
    ]);
  });

  it('of a master includes a missing volume only if it must be replicated', () => {
    expect(inventoryOf({}, {})).toEqual([{ ...base, ...sending }]);
    expect(inventoryOf({ slave: null }, {})).toEqual([]);
  });

  it('of a node without volumes or snapshots is empty', () => {
    expect(inventoryOf({}, { node: 'node3' })).toEqual([]);
  });
});
