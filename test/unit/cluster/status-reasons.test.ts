import { expect, it } from 'vitest';
import { statusProblem } from '../../../src/cluster/status-reasons.ts';
import { joinSentences, withOutput } from '../../../src/lib/output-block.ts';

const messageFor = (error: string) =>
  statusProblem('replication-failed', { message: `Replication failed: ${error}` }).message;

it.each([
  ['no final period', 'connection reset', 'connection reset.'],
  ['several lines', 'first\n  second\n', 'first second.'],
  [
    'an output block',
    withOutput('btrfs exited with 1.', 'one\ntwo'),
    'btrfs exited with 1. [output: one | two].',
  ],
  [
    'a sentence after the block',
    joinSentences([withOutput('btrfs exited with 1.', 'one'), 'Nothing was changed.']),
    'btrfs exited with 1. [output: one] Nothing was changed.',
  ],
])('a problem quotes an error with %s on one line', (_label, error, expected) => {
  expect(messageFor(error)).toBe(`Replication failed: ${expected}`);
});

it('a problem keeps only the end of a long output', () => {
  const message = messageFor(withOutput('btrfs exited with 1.', `${'noise\n'.repeat(500)}disk full`));
  expect(message).toMatch(/^Replication failed: btrfs exited with 1\. \[output: ….* disk full\]\.$/);
  expect(message.length).toBeLessThan(600);
});
