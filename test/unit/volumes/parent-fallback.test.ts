import { expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createParentFallback } from '../../../src/volumes/transfer/parent-fallback.ts';

const snapshot = (name: string, kind = 'plain') => ({
  name,
  kind,
  subvolume: { uuid: name, receivedUuid: null },
});
const [NEWER, OLDER, PART] = [snapshot('newer'), snapshot('older'), snapshot('part', 'part')];
const ALL = [NEWER, OLDER, PART];
const REJECTED = new CoveyError('failed', 'node2: btrfs receive exited with 1. ERROR: rename a -> b failed');
const FULL = new CoveyError('refused', 'node2: The volume store is full, so `btrfs receive` failed.');

function fallbackAfter(parents, error = REJECTED, now = () => 0) {
  const fallback = createParentFallback(now);
  for (const parent of parents) fallback.recordFailure(parent, error);
  return fallback;
}

it.each([
  ['one failure excludes no parent', [NEWER], ALL],
  ['two failures exclude their parent', [NEWER, NEWER], [OLDER, PART]],
  ['three failures leave only the parts of a full copy', [NEWER, NEWER, OLDER], [PART]],
])('%s', (_, failed, usable) => {
  expect(fallbackAfter(failed).usableParents(ALL)).toEqual(usable);
});

it.each([
  FULL,
  new CoveyError('timeout', 'The transfer timed out: node2 sent nothing for 30.0 s.'),
  new CoveyError('failed', 'node2: btrfs receive was ended by SIGKILL.'),
  new CoveyError('failed', 'node2: btrfs receive exited with 1. ERROR: write failed: Read-only file system'),
  new CoveyError('failed', 'node2: Cannot write pins.json.'),
])('no parent is blamed for "$message"', (error) => {
  expect(fallbackAfter([NEWER, NEWER, NEWER], error).usableParents(ALL)).toEqual(ALL);
});

it.each([REJECTED, FULL])(
  'no full copy follows for ten minutes after one has failed with "$message"',
  (error) => {
    let now = 0;
    const fallback = fallbackAfter([NEWER, NEWER, OLDER], REJECTED, () => now);
    const failThrice = () => [NEWER, NEWER, OLDER].map((parent) => fallback.recordFailure(parent, REJECTED));
    fallback.recordFailure(null, error);
    expect(failThrice()).toEqual([false, false, false]);
    expect(fallback.usableParents(ALL)).toEqual(ALL);
    now = 600_000;
    failThrice();
    expect(fallback.usableParents(ALL)).toEqual([PART]);
  },
);
