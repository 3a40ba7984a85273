import { expect, test } from 'vitest';
import { nextSnapshotStamp } from '../../../src/volumes/store.ts';

test('a snapshot stamp is the current time in microseconds', () => {
  const before = Date.now() * 1000;
  const stamp = nextSnapshotStamp([]);
  expect(stamp).toBeGreaterThanOrEqual(before);
  expect(stamp).toBeLessThanOrEqual((Date.now() + 1) * 1000);
});

test('a snapshot stamp is later than one from a clock that was ahead, and ignores undated snapshots', () => {
  const ahead = (Date.now() + 3_600_000) * 1000;
  expect(nextSnapshotStamp([{ at: 1 }, { at: ahead }, { at: null }])).toBeGreaterThan(ahead);
});
