import { expect, it } from 'vitest';
import {
  classifyResticFailure,
  resticError,
} from '../../../../../src/handlers/backups/restic/restic-errors.ts';
import { outputLines, singleLine } from '../../../../../src/lib/output-block.ts';

const PACK = 'ab'.repeat(32);
const CAUSE = `pack ${PACK}: does not exist`;
const CONCLUSION = 'Fatal: repository contains errors';

/** Returns the message for a restic command that printed `lines` and exited with status 1. */
function messageFor(url: string, lines: readonly string[]): string {
  const run = { url, scratch: '/scratch', exitCode: 1, timedOut: false, lines };
  return resticError(classifyResticFailure({ ...run, redact: (text) => text }), url).message;
}

/** Returns four lines of a failed check. The two in the middle contain the repository's path. */
function missingPack(url: string): string[] {
  const error = `open ${url}/data/ab/${PACK}: no such file or directory`;
  return [
    CAUSE,
    `Load(<data/ababababab>, 0, 0) failed: ${error}`,
    `error for tree 1234abcd: ${error}`,
    CONCLUSION,
  ];
}

it.each([
  { pathLength: 10, kept: [0, 1, 2, 3] },
  { pathLength: 150, kept: [0, 1, 3] },
  { pathLength: 400, kept: [0, 3] },
])(
  'keeps the cause and the conclusion on a single line if the repository path has $pathLength characters',
  ({ pathLength, kept }) => {
    const url = '/mnt/'.padEnd(pathLength, 'x');
    const lines = missingPack(url);
    const output = kept.map((index) => lines[index]).join(' | ');
    expect(singleLine(messageFor(url, lines))).toBe(
      `restic failed on the backup store ${url}. [output: ${output}]`,
    );
  },
);

it('keeps the first three lines and the last one of many short lines', () => {
  const message = messageFor('/mnt/backups', [CAUSE, 'two', 'three', 'four', 'five', CONCLUSION]);
  expect(outputLines(message)).toEqual([CAUSE, 'two', 'three', CONCLUSION]);
});

it('keeps the cause and the conclusion even if they alone exceed the limit of a single line', () => {
  const cause = 'x'.repeat(600);
  expect(outputLines(messageFor('/mnt/backups', [cause, 'two', CONCLUSION]))).toEqual([cause, CONCLUSION]);
});
