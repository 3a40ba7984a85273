import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import { clockProblems, replicationProblems } from '../../../../src/handlers/volumes/problems.ts';
import { safetySnapshotNotices } from '../../../../src/handlers/volumes/snapshot-notices.ts';
import { volumeRows } from '../../../../src/handlers/volumes/volumes.ts';
import { identities } from '../../../support/status.ts';
import { app, both, HOUR, NOW, node, onMaster, onSlave } from '../volume-fixtures.ts';

describe('a volume row', () => {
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
  const noData = { lastSnapshot: '', lastSnapshotAt: 0, lastReplicatedAt: 0, lagMs: -1 };
  const unreachable: NodeStatus = { name: 'node1', reachable: false };

  it.each<[string, Partial<AppRecord>, NodeStatus[], object]>([
    ['has the values that the master reports', {}, both, {}],
    [
      'has the interval of the record',
      { schedules: [{ volume: 'db', replicate: '30s' }] },
      both,
      { intervalMs: 30_000 },
    ],
    [
      'has no lag without a replica',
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
      'ignores a replication to a replica that is not the recorded one',
      { slave: 'node3' },
      [node('node1', { ...onMaster, replicationError: 'full' }), node('node2', onSlave)],
      { slave: 'node3', lastReplicatedAt: 0, lagMs: -1 },
    ],
    [
      'has the values that the replica reports if the master is unreachable',
      {},
      [unreachable, node('node2', onSlave)],
      { lastSnapshot: 'db@old', lastSnapshotAt: NOW - HOUR, lastReplicatedAt: NOW - HOUR, lagMs: HOUR },
    ],
    [
      'has no lag if the replica has no snapshot, whatever the master has sent',
      {},
      [node('node1', onMaster), node('node2')],
      { lastReplicatedAt: 0, lagMs: -1 },
    ],
    ['has no snapshot or lag if both nodes are unreachable', {}, [unreachable], noData],
    ['is listed even if the volume does not exist', {}, [node('node1')], noData],
    [
      'has the diverged snapshots of all nodes',
      {},
      [...both, node('node3', { volume: 'db', diverged: ['db@x@+diverged'] })],
      { diverged: [{ node: 'node3', snapshot: 'db@x@+diverged' }] },
    ],
    [
      'has a lag of zero if the replication time is in the future',
      {},
      [node('node1', { ...onMaster, replicatedAt: NOW + HOUR })],
      { lastReplicatedAt: NOW + HOUR, lagMs: 0 },
    ],
  ])('%s', (_, overrides, nodes, expected) => {
    expect(volumeRows([app(overrides)], nodes, NOW)).toEqual([{ ...base, ...expected }]);
  });
});
describe('a replication problem', () => {
  const late = (ago: number, error = '') => [
    node('node1', { ...onMaster, replicatedAt: ago === 0 ? 0 : NOW - ago, replicationError: error }),
  ];
  const often = { schedules: [{ volume: 'db', replicate: '2s' }] };
  it.each<[string, Partial<AppRecord>, NodeStatus[], string[]]>([
    ['is not reported for a replica that is at most two intervals old', {}, late(2 * HOUR), []],
    [
      'is reported for a replica that is older than two intervals',
      {},
      late(3 * HOUR),
      ['Replication of volume db of shop to node2 is late: the replica is 3 h old, and the interval is 1 h.'],
    ],
    [
      'is reported if there is still no replica two intervals after the deploy',
      {},
      late(0),
      [
        'Replication of volume db of shop to node2 is late: there is no replica yet, and the interval is 1 h.',
      ],
    ],
    [
      'is not reported for a missing replica shortly after a deploy',
      { deploy_date: '2026-01-02T113000.000000' },
      late(0),
      [],
    ],
    [
      'is reported for a failed replication',
      {},
      late(HOUR, 'no room'),
      ['Replication of volume db of shop to node2 failed: no room.'],
    ],
    [
      'has the last error if the replica is also late',
      {},
      late(3 * HOUR, 'no room'),
      [
        'Replication of volume db of shop to node2 is late: the replica is 3 h old, and the interval is 1 h. Last error: no room.',
      ],
    ],
    ['is not reported within a minute, even with a short interval', often, late(30_000), []],
    [
      'is reported after a minute with a short interval',
      often,
      late(90_000),
      [
        'Replication of volume db of shop to node2 is late: the replica is 90 s old, and the interval is 2 s.',
      ],
    ],
    [
      'is not reported if replication is off',
      { schedules: [{ volume: 'db', replicate: 'off' }] },
      late(0),
      [],
    ],
    [
      'is not reported for a volume that was never created',
      {},
      [node('node1', { ...onMaster, live: false, snapshots: 0, replicatedAt: 0, replicationError: 'gone' })],
      [],
    ],
    ['is not reported if the master is unreachable', {}, [{ name: 'node1', reachable: false }], []],
  ])('%s', (_, overrides, nodes, problems) => {
    const records = [app(overrides)];
    expect(replicationProblems(volumeRows(records, nodes, NOW), records, nodes, NOW)).toMatchObject(
      problems.map((message) => ({ app: 'shop', volume: 'db', node: 'node2', message })),
    );
  });
});

it('a diverged-data notice names the node, the app and the snapshot', () => {
  const nodes = [...both, node('node3', { app: 'shop', volume: 'db', diverged: ['db@x@+diverged'] })];
  expect(identities(safetySnapshotNotices([], nodes))).toEqual([
    'diverged-data shop node3 db db@x@+diverged',
  ]);
});

describe('a safety snapshot notice', () => {
  const [old, removed, undone] = ['db@1@+removed', 'db@2@+removed', 'db@3@+undone'];
  const status = { volume: 'db', app: 'shop', live: true, newest: 'db@0', kept: [old, removed, undone] };
  const restore = (snapshot: string) =>
    expect.stringContaining(`covey snapshot restore shop --snapshot ${snapshot}`);

  it('names each snapshot once, however many nodes have it, with the commands that restore and delete it', () => {
    const kept = [old, removed, 'db@2@+before-rollback'];
    const nodes = ['node2', 'node1'].map((name) => node(name, { ...status, kept }));
    const notices = safetySnapshotNotices([app()], nodes);
    expect(notices).toMatchObject(
      kept.map((subject) => ({ app: 'shop', node: 'node1', subject, fix: restore(subject) })),
    );
    for (const { subject, message, fix } of notices) {
      expect(message).toContain('node1 and node2');
      expect(fix).toContain(`\`covey snapshot remove ${subject}\``);
    }
  });

  it('covers all snapshots of a repeatedly failed first deploy', () => {
    const kept = [undone, 'db@4@+undone'];
    expect(safetySnapshotNotices([], [node('node1', { ...status, app: '', kept })])).toMatchObject([
      { subject: kept[1], fix: expect.stringContaining(`\`covey snapshot remove ${kept.join(' ')}\``) },
    ]);
  });

  it("is dropped once the master has restored the snapshot, despite the slave's copy", () => {
    const master = node('node1', { ...status, kept: [], restored: [removed] });
    expect(safetySnapshotNotices([app()], [master, node('node2', { ...status, kept: [removed] })])).toEqual(
      [],
    );
  });

  it('restores all volumes that one operation has saved with a single command', () => {
    const saved = (volume: string, time: string) => `${volume}@2026-03-01T${time}.000000@+undone`;
    const volumes = [
      { ...status, volume: 'db', kept: [saved('db', '09:00:00')] },
      { ...status, volume: 'files', kept: [saved('files', '08:00:00'), saved('files', '09:00:02')] },
      { ...status, volume: 'logs', kept: [saved('logs', '08:00:01')] },
    ];
    const shop = app();
    const records = [{ ...shop, record: { ...shop.record, volumes: ['db', 'files', 'logs'] } }];
    const commands = safetySnapshotNotices(records, [{ name: 'node1', reachable: true, volumes }]).map(
      ({ fix = '' }) => /`(.*?)`/.exec(fix)?.[1],
    );
    const latest = `covey snapshot restore shop --snapshot ${saved('db', '09:00:00')} --snapshot ${saved('files', '09:00:02')}`;
    expect(commands).toEqual([
      latest,
      latest,
      `covey snapshot restore shop --snapshot ${saved('files', '08:00:00')} --snapshot ${saved('logs', '08:00:01')}`,
    ]);
  });

  it('offers to delete all snapshots of a volume that belongs to no app', () => {
    expect(safetySnapshotNotices([], [node('node1', { ...status, app: '', kept: [removed] })])).toMatchObject(
      [
        {
          app: undefined,
          subject: removed,
          fix: expect.stringContaining('`covey snapshot remove --all --volume db`'),
        },
      ],
    );
  });

  it('names the newest plain snapshot if the master has lost the volume', () => {
    const noticesWith = (overrides: object) =>
      safetySnapshotNotices([app()], [node('node1', { ...status, kept: [], ...overrides })]);
    expect(noticesWith({ live: false })).toMatchObject([
      { reason: 'volume-missing', app: 'shop', node: 'node1', volume: 'db', fix: restore('db@0') },
    ]);
    const ofDestroyedApp = { live: false, newest: 'db@5', kept: [old] };
    expect(noticesWith(ofDestroyedApp)).toMatchObject([
      { reason: 'removed-data' },
      { reason: 'volume-missing' },
    ]);
    expect([...noticesWith({}), ...noticesWith({ live: false, newest: '' })]).toEqual([]);
  });
});

it('a suspect clock is a problem of each volume that a reachable node no longer purges', () => {
  const clockDoubt = 'its clock is 366 d ahead of node2';
  const volumes = ['db', 'files', 'fine'].map((volume) => ({
    volume,
    clockDoubt: volume === 'fine' ? '' : clockDoubt,
  }));
  const unreachable = { name: 'node3', reachable: false, volumes };
  expect(clockProblems([{ name: 'node1', reachable: true, volumes }, ...both, unreachable])).toMatchObject(
    ['db', 'files'].map((volume) => ({
      reason: 'purge-paused',
      node: 'node1',
      volume,
      message: expect.stringContaining(clockDoubt),
    })),
  );
});
