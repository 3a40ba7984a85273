import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import {
  clockProblems,
  divergedNotices,
  replicationProblems,
  safetySnapshotNotices,
} from '../../../../src/handlers/volumes/problems.ts';
import { volumeRows } from '../../../../src/handlers/volumes/volumes.ts';
import { identities } from '../../../support/status.ts';
import { app, both, HOUR, NOW, node, onMaster, onSlave } from '../volume-pictures.ts';

describe('a row', () => {
  const base = {
    app: 'shop',
    volume: 'db',
    master: 'node1',
    slave: 'node2',
    lastSnapshot: 'db@new',
    lastSnapshotAt: NOW - HOUR / 2,
    lastReplicatedAt: NOW - HOUR / 4,
    lagMs: HOUR / 4,
    intervalMs: HOUR,
    error: '',
    diverged: [],
  };
  const nothing = { lastSnapshot: '', lastSnapshotAt: 0, lastReplicatedAt: 0, lagMs: -1 };
  const away: NodeStatus = { name: 'node1', reachable: false };

  it.each<[string, Partial<AppRecord>, NodeStatus[], object]>([
    ['is what the master says', {}, both, {}],
    [
      'has the interval of the record',
      { schedules: [{ volume: 'db', replicate: '30s' }] },
      both,
      { intervalMs: 30_000 },
    ],
    [
      'has no lag without a slave',
      { slave: null },
      both,
      { slave: '', lastReplicatedAt: 0, lagMs: -1, intervalMs: 0 },
    ],
    [
      'has no lag before the first replication',
      {},
      [node('node1', { ...onMaster, replicatedAt: 0 })],
      { lastReplicatedAt: 0, lagMs: -1 },
    ],
    [
      'has the error of the master',
      {},
      [node('node1', { ...onMaster, replicationError: 'full' })],
      { error: 'full' },
    ],
    [
      'takes no other slave for this one',
      { slave: 'node3' },
      [node('node1', { ...onMaster, replicationError: 'full' }), node('node2', onSlave)],
      { slave: 'node3', lastReplicatedAt: 0, lagMs: -1 },
    ],
    [
      'is what the slave has while the master is away',
      {},
      [away, node('node2', onSlave)],
      { lastSnapshot: 'db@old', lastSnapshotAt: NOW - HOUR, lastReplicatedAt: NOW - HOUR, lagMs: HOUR },
    ],
    [
      'has no lag where the slave has nothing, whatever was sent',
      {},
      [node('node1', onMaster), node('node2')],
      { lastReplicatedAt: 0, lagMs: -1 },
    ],
    ['knows nothing while both are away', {}, [away], nothing],
    ['is there though the volume is not', {}, [node('node1')], nothing],
    [
      'has the diverged snapshots of all nodes',
      {},
      [...both, node('node3', { volume: 'db', diverged: ['db@x@+diverged'] })],
      { diverged: [{ node: 'node3', snapshot: 'db@x@+diverged' }] },
    ],
    [
      'is not older than now',
      {},
      [node('node1', { ...onMaster, replicatedAt: NOW + HOUR })],
      { lastReplicatedAt: NOW + HOUR, lagMs: 0 },
    ],
  ])('%s', (_, more, nodes, expected) => {
    expect(volumeRows([app(more)], nodes, NOW)).toEqual([{ ...base, ...expected }]);
  });
});
describe('a problem', () => {
  const late = (ago: number, error = '') => [
    node('node1', { ...onMaster, replicatedAt: ago === 0 ? 0 : NOW - ago, replicationError: error }),
  ];
  const often = { schedules: [{ volume: 'db', replicate: '2s' }] };
  it.each<[string, Partial<AppRecord>, NodeStatus[], string[]]>([
    ['is no replica that is young enough', {}, late(2 * HOUR), []],
    [
      'is a late replica',
      {},
      late(3 * HOUR),
      ['Replication of volume db of shop to node2 is late: the replica is 3 h old, and the interval is 1 h.'],
    ],
    [
      'is none that was due since the deploy',
      {},
      late(0),
      [
        'Replication of volume db of shop to node2 is late: there is no replica yet, and the interval is 1 h.',
      ],
    ],
    ['is none yet after a new deploy', { deploy_date: '2026-01-02T113000.000000' }, late(0), []],
    [
      'is an error',
      {},
      late(HOUR, 'no room'),
      ['Replication of volume db of shop to node2 failed: no room.'],
    ],
    [
      'is a late replica with its error',
      {},
      late(3 * HOUR, 'no room'),
      [
        'Replication of volume db of shop to node2 is late: the replica is 3 h old, and the interval is 1 h. Last error: no room.',
      ],
    ],
    ['is no short delay of a short interval', often, late(30_000), []],
    [
      'is a long delay of a short interval',
      often,
      late(90_000),
      [
        'Replication of volume db of shop to node2 is late: the replica is 90 s old, and the interval is 2 s.',
      ],
    ],
    ['is nothing that is off', { schedules: [{ volume: 'db', replicate: 'off' }] }, late(0), []],
    [
      'is nothing of a volume that never was made',
      {},
      [node('node1', { ...onMaster, live: false, snapshots: 0, replicatedAt: 0, replicationError: 'gone' })],
      [],
    ],
    ['is nothing of a master that is away', {}, [{ name: 'node1', reachable: false }], []],
  ])('%s', (_, more, nodes, problems) => {
    const records = [app(more)];
    expect(replicationProblems(volumeRows(records, nodes, NOW), records, nodes, NOW)).toMatchObject(
      problems.map((message) => ({ app: 'shop', volume: 'db', node: 'node2', message })),
    );
  });
});

it('a notice names the node, the app and the snapshot', () => {
  const nodes = [...both, node('node3', { app: 'shop', volume: 'db', diverged: ['db@x@+diverged'] })];
  expect(identities(divergedNotices(nodes))).toEqual(['diverged-data shop node3 db db@x@+diverged']);
});

describe('what was kept though nobody asked for it', () => {
  const [old, removed, undone] = ['db@1@+removed', 'db@2@+removed', 'db@3@+undone'];
  const kept = { volume: 'db', app: 'shop', live: true, newest: 'db@0', kept: [old, removed, undone] };
  const restore = (snapshot: string) => expect.stringContaining(`covey restore shop --snapshot ${snapshot}`);

  it('is named with the command that brings it back, the newest of each kind', () => {
    expect(safetySnapshotNotices([app()], [node('node1', kept)])).toMatchObject([
      { reason: 'removed-data', app: 'shop', subject: removed, fix: restore(removed) },
      { reason: 'undone-data', app: 'shop', subject: undone, fix: restore(undone) },
    ]);
  });

  it.each([
    ['another node than the master', [app()], node('node3', { ...kept, kept: [removed] }), 'shop'],
    ['a node, of no app', [], node('node1', { ...kept, app: '', kept: [removed] }), undefined],
  ])('is named where it is on %s', (_, records, on, app) => {
    expect(safetySnapshotNotices(records, [on])).toMatchObject([
      { app, node: on.name, subject: removed, fix: expect.stringContaining('docs/guides/volumes.md') },
    ]);
  });

  it('or else the newest snapshot is, where the master has lost the volume', () => {
    const told = (more: object) =>
      safetySnapshotNotices([app()], [node('node1', { ...kept, kept: [], ...more })]);
    expect(told({ live: false })).toMatchObject([
      { reason: 'volume-missing', app: 'shop', node: 'node1', volume: 'db', fix: restore('db@0') },
    ]);
    expect([...told({}), ...told({ live: false, newest: '' })]).toEqual([]);
  });
});

it('a suspect clock is a problem of each volume that a reachable node no longer purges', () => {
  const clockDoubt = 'its clock is 366 d ahead of node2';
  const volumes = ['db', 'files', 'fine'].map((volume) => ({
    volume,
    clockDoubt: volume === 'fine' ? '' : clockDoubt,
  }));
  const away = { name: 'node3', reachable: false, volumes };
  expect(clockProblems([{ name: 'node1', reachable: true, volumes }, ...both, away])).toMatchObject(
    ['db', 'files'].map((volume) => ({
      reason: 'purge-paused',
      node: 'node1',
      volume,
      message: expect.stringContaining(clockDoubt),
    })),
  );
});
