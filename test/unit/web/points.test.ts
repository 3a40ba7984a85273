import { expect, test } from 'vitest';
import { type Point, pointsOf } from '../../../web/app/points.ts';

type Told = Parameters<typeof pointsOf>[0];
const MINUTE = 60_000;

const points = (told: object) =>
  pointsOf({
    master: 'n1',
    releases: [],
    snapshots: [],
    backups: [],
    operations: [],
    ...(told as Partial<Told>),
  }).map(said);

function said(point: Point): string {
  const at = point.at / MINUTE;
  if (point.kind === 'snapshots') return `${point.moments.length} snapshots until ${at}`;
  if (point.kind === 'snapshot')
    return `${at}: ${point.held.map(({ volume }) => volume).join('+')}${by(point)}`;
  return `${at}: ${point.kind}${by(point)}`;
}
const by = (point: object) => ('operation' in point ? ` by ${(point.operation as { id: string }).id}` : '');

const snapshot = (minute: number, more: object = {}) => ({
  node: 'n1',
  volume: 'data',
  kind: 'plain',
  at: minute * MINUTE,
  name: `data@${minute}`,
  ...more,
});
const done = (operation: string, minute: number, more: object = {}) => ({
  operation,
  id: `${operation}${minute}`,
  begun: minute * MINUTE,
  ended: (minute + 1) * MINUTE,
  outcome: 'done',
  ...more,
});

test('what was done and what came of it is one point, and a failure is one of its own', () => {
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

test('many snapshots in a row are one point, of those that the master can be put back to', () => {
  const every = [1, 2, 3, 4, 5, 8, 9].map((hour) => snapshot(hour * 60));
  const others = [snapshot(61, { node: 'n2' }), snapshot(62, { kind: 'aside' })];
  const operations = [done('move', 400)];
  expect(points({ snapshots: [...every, ...others], operations })).toEqual([
    ...['540: data', '480: data', '401: operation by move400', '5 snapshots until 300'],
  ]);
});
