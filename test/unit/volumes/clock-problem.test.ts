import { expect, it } from 'vitest';
import { type ClockComparison, findClockProblem } from '../../../src/volumes/purge.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const NOW = Date.UTC(2026, 2, 1, 10);
const agreed: ClockComparison = { wrong: null, witnesses: 2, hasOthers: true };
const alone: ClockComparison = { wrong: null, witnesses: 0, hasOthers: false };
const wrong = 'its clock is 366 d ahead of node2';
const snapshotAt = (at: number, label?: string) => {
  const parsed = parseSnapshotName(formatSnapshotName('db', at * 1000, label));
  if (!parsed) throw new Error('no name');
  return { ...parsed, subvolume: { readonly: true } };
};

it.each<[string, ClockComparison, number, number | undefined, string | null]>([
  [
    'trusts the clock if other nodes agree, even after a long time without snapshots or purges',
    agreed,
    -400 * DAY_MS,
    NOW - 400 * DAY_MS,
    null,
  ],
  ['distrusts the clock if other nodes contradict it', { ...agreed, wrong }, -HOUR_MS, NOW, wrong],
  ["trusts the clock if a snapshot has Buttervolume's local time", agreed, 13 * HOUR_MS, NOW, null],
  [
    'distrusts the clock if a snapshot is dated in the future, even if other nodes agree',
    agreed,
    2 * DAY_MS,
    NOW,
    'snapshot db@2026-03-03T10:00:00.000000 is dated 2 d in the future, so the clock is or was wrong',
  ],
  [
    'distrusts the clock until another node has reported its time',
    { ...alone, hasOthers: true },
    -HOUR_MS,
    NOW,
    'no other node has reported its time yet',
  ],
  ['trusts the clock of a single node', alone, -HOUR_MS, NOW - DAY_MS, null],
  [
    'trusts the clock of a single node that has no purge scheduled yet',
    alone,
    -400 * DAY_MS,
    undefined,
    null,
  ],
  [
    'trusts the clock of a single node that was down for six days',
    alone,
    -6 * DAY_MS,
    NOW - 6 * DAY_MS,
    null,
  ],
  [
    'distrusts the clock of a single node whose purge is a year overdue',
    alone,
    -HOUR_MS,
    NOW - 366 * DAY_MS,
    'the purge appears to be 366 d overdue, and there is no other node to check the clock against',
  ],
])('%s', (_, standing, newest, dueAt, expected) => {
  const snapshots = [
    snapshotAt(NOW - 500 * DAY_MS),
    snapshotAt(NOW + newest),
    snapshotAt(NOW + 90 * DAY_MS, 'diverged'),
  ];
  expect(findClockProblem({ standing, snapshots, dueAt, now: NOW })).toBe(expected);
});
