import { expect, test } from 'vitest';
import { buildTimeline, type TimelinePoint } from '../../../web/app/points.ts';

type TimelineInput = Parameters<typeof buildTimeline>[0];
const MINUTE = 60_000;

const points = (input: object) =>
  buildTimeline({
    master: 'n1',
    releases: [],
    snapshots: [],
    backups: [],
    operations: [],
    ...(input as Partial<TimelineInput>),
  }).map(describePoint);

function describePoint(point: TimelinePoint): string {
  const at = point.at / MINUTE;
  if (point.kind === 'snapshots') return `${point.moments.length} snapshots until ${at}`;
  if (point.kind === 'snapshot')
    return `${at}: ${point.snapshots.map(({ volume }) => volume).join('+')}${by(point)}`;
  return `${at}: ${point.kind}${by(point)}`;
}
const by = (point: object) => ('operation' in point ? ` by ${(point.operation as { id: string }).id}` : '');

const snapshot = (minute: number, overrides: object = {}) => ({
  node: 'n1',
  volume: 'data',
  kind: 'plain',
  at: minute * MINUTE,
  name: `data@${minute}`,
  ...overrides,
});
const done = (operation: string, minute: number, overrides: object = {}) => ({
  operation,
  id: `${operation}${minute}`,
  begun: minute * MINUTE,
  ended: (minute + 1) * MINUTE,
  outcome: 'done',
  ...overrides,
});

test('merges an operation with its release or snapshots, and lists a failed operation separately', () => {
  const releases = [{ deployId: 'r', deployedAt: 10.5 * MINUTE }];
  const operations = [done('deploy', 10), done('snapshot', 20), done('deploy', 30, { outcome: 'failed' })];
  const snapshots = [snapshot(20.5), snapshot(20.6, { volume: 'db' })];
  const backups = [{ id: 'b', at: 15 * MINUTE }];
  expect(points({ releases, operations, snapshots, backups })).toEqual([
    '31: operation by deploy30',
    '20.5: data+db by snapshot20',
    '15: backup',
    '10.5: release by deploy10',
  ]);
});

test('collapses a long run of snapshots, and lists only the plain snapshots on the master', () => {
  const every = [1, 2, 3, 4, 5, 8, 9].map((hour) => snapshot(hour * 60));
  const others = [snapshot(61, { node: 'n2' }), snapshot(62, { kind: 'aside' })];
  const operations = [done('move', 400)];
  expect(points({ snapshots: [...every, ...others], operations })).toEqual([
    ...['540: data', '480: data', '401: operation by move400', '5 snapshots until 300'],
  ]);
});
