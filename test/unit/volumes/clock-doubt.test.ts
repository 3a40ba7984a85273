import { expect, it } from 'vitest';
import { type ClockStanding, clockDoubt } from '../../../src/volumes/purge.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const NOW = Date.UTC(2026, 2, 1, 10);
const agreed: ClockStanding = { wrong: null, witnesses: 2, hasOthers: true };
const alone: ClockStanding = { wrong: null, witnesses: 0, hasOthers: false };
const wrong = 'its clock is 366 d ahead of node2';
const named = (at: number, label?: string) => {
  const parsed = parseSnapshotName(formatSnapshotName('db', at * 1000, label));
  if (!parsed) throw new Error('no name');
  return { ...parsed, subvolume: { readonly: true } };
};

it.each<[string, ClockStanding, number, number | undefined, string | null]>([
  ['the others agree, however long nothing was made or purged', agreed, -400 * DAY, NOW - 400 * DAY, null],
  ['the others contradict it', { ...agreed, wrong }, -HOUR, NOW, wrong],
  ['a snapshot is of the local time of Buttervolume', agreed, 13 * HOUR, NOW, null],
  [
    'a snapshot is of a time that has not come, whatever the others say',
    agreed,
    2 * DAY,
    NOW,
    'snapshot db@2026-03-03T10:00:00.000000 is dated 2 d in the future, so the clock is or was wrong',
  ],
  [
    'the others have not told the time yet',
    { ...alone, hasOthers: true },
    -HOUR,
    NOW,
    'no other node has reported its time yet',
  ],
  ['the node is alone', alone, -HOUR, NOW - DAY, null],
  ['the node is alone and new', alone, -400 * DAY, undefined, null],
  ['it was off for days', alone, -6 * DAY, NOW - 6 * DAY, null],
  [
    'its clock may have jumped',
    alone,
    -HOUR,
    NOW - 366 * DAY,
    'the purge appears to be 366 d overdue, and there is no other node to check the clock against',
  ],
])('%s', (_, standing, newest, dueAt, doubt) => {
  const snapshots = [named(NOW - 500 * DAY), named(NOW + newest), named(NOW + 90 * DAY, 'diverged')];
  expect(clockDoubt({ standing, snapshots, dueAt, now: NOW })).toBe(doubt);
});
