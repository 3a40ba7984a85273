import { expect, it } from 'vitest';
import { hasRsyncSucceeded } from '../../../src/lib/rsync.ts';

const SUMMARY = 'rsync error: some files/attrs were not transferred (see previous errors) (code 23)';

it.each([
  [24, 'file has vanished: "/a"', true],
  [23, `rsync: [sender] read errors mapping "/a": No data available (61)\n${SUMMARY}`, true],
  [23, `rsync: [sender] opendir "/a" failed: No such file or directory (2)\n${SUMMARY}`, true],
  [23, `rsync: [sender] send_files failed to open "/a": Permission denied (13)\n${SUMMARY}`, false],
  [23, `rsync: [sender] read errors mapping "/a": Input/output error (5)\n${SUMMARY}`, false],
  [12, '', false],
  [undefined, '', false],
])(
  'status %s with %j is accepted in a live round: %s, and never in the final one',
  (exitCode, errors, isAccepted) => {
    expect(hasRsyncSucceeded({ exitCode, errors }, false)).toBe(isAccepted);
    expect(hasRsyncSucceeded({ exitCode, errors }, true)).toBe(false);
  },
);
