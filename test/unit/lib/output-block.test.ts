import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { withOperation } from '../../../src/app/history.ts';
import {
  joinSentences,
  outputLines,
  shortenOutput,
  singleLine,
  withOutput,
  withoutOutput,
} from '../../../src/lib/output-block.ts';
import { toGrpcStatus } from '../../../src/rpc/status.ts';

const CAUSE = 'web exited with 3.';
const UNDONE = 'Everything is as it was.';
const failure = (output: string): string => joinSentences([withOutput(CAUSE, output), UNDONE]);

const outputs = fc
  .array(fc.constantFrom('\n', '\r', '\r\n', ' ', '    ', '\u2028', 'SECRET', 'exited with 1: ', '.'))
  .map((parts) => `SECRET${parts.join('')}`);

it.each([
  ['one\ntwo\n', `${CAUSE}\n    one\n    two`],
  ['\n  one\r\n\r\n50%\r100%', `${CAUSE}\n      one\n    \n    50%\n    100%`],
  [' \n', `${CAUSE} There was no output.`],
])('withOutput indents every line of %j', (output, message) => {
  expect(withOutput(CAUSE, output)).toBe(message);
});

it('outputLines returns the lines of all blocks', () => {
  expect(outputLines(joinSentences([withOutput(CAUSE, 'a\n b'), withOutput(CAUSE, 'c')]))).toEqual([
    'a',
    ' b',
    'c',
  ]);
});

it('joinSentences adds missing periods and starts a new line after a block', () => {
  expect(joinSentences(['No room', '', withOutput(CAUSE, 'log'), UNDONE, 'n1 keeps it'])).toBe(
    `No room. ${CAUSE}\n    log\n${UNDONE} n1 keeps it.`,
  );
});

it('withoutOutput leaves only the sentences, whatever the output is and however it is shortened', async () => {
  await fc.assert(
    fc.property(outputs, fc.nat(200), (output, limit) => {
      expect(withoutOutput(shortenOutput(failure(output), limit))).toBe(`${CAUSE}\n${UNDONE}`);
    }),
  );
});

it.each([
  ['web exited with 3. Its last output:\nsecret\nmore', CAUSE],
  ['web exited with 3: secret\nmore', CAUSE],
  ['web is unhealthy (secret). Its last output:\nsecret', 'web is unhealthy.'],
  ['dump ended with exit status 2: secret', 'dump ended with exit status 2.'],
  ['git fetch was ended by SIGKILL: secret', 'git fetch was ended by SIGKILL.'],
])("withoutOutput removes the output from an older peer's message %j", (message, expected) => {
  expect(withoutOutput(message)).toBe(expected);
});

it('singleLine keeps the sentences and the end of the output', () => {
  expect(singleLine(failure('one\n\n  two'))).toBe(`${CAUSE} [output: one | two] ${UNDONE}`);
  const long = failure(`${'noise\n'.repeat(200)}no such table`);
  expect(singleLine(long).length).toBeLessThan(600);
  expect(singleLine(long, { maxLength: 100 })).toMatch(/^web exited .* no such table\] Everything .* was\.$/);
  expect(singleLine(long, { maxLength: 10 })).toBe('web exited');
});

it('shortenOutput meets every limit that the sentences allow', async () => {
  await fc.assert(
    fc.property(outputs, fc.nat(100), (output, extra) => {
      const limit = `${CAUSE}\n${UNDONE}`.length + extra;
      expect(shortenOutput(failure(output), limit).length).toBeLessThanOrEqual(limit);
    }),
  );
});

it('a gRPC status keeps the end of a long output and the sentences after it', () => {
  const { details } = toGrpcStatus(new Error(failure(`${'noise\n'.repeat(2_000)}no such table`)));
  expect(details.length).toBeLessThanOrEqual(4_000);
  expect(details).toMatch(/^web exited with 3\.\n {4}….*\n {4}no such table\nEverything is as it was\.$/s);
});

it('the history keeps the end of a long output as a block', () => {
  const error = { code: 'failed', message: failure(`${'noise\n'.repeat(200)}no such table`) };
  const deploy = {
    operation: 'deploy',
    id: '1',
    by: '',
    coordinator: 'n1',
    begun: 0,
    ended: 1,
    pending: false,
  };
  const message = withOperation([], { ...deploy, outcome: 'failed', error })[0]?.error?.message ?? '';
  expect(message.length).toBeLessThanOrEqual(500);
  expect(outputLines(message).at(-1)).toBe('no such table');
  expect(withoutOutput(message)).toBe(`${CAUSE}\n${UNDONE}`);
});
