import { expect, test } from 'vitest';
import { withFailedLogsHint } from '../../../src/cli/containers/failed-start-hint.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

test('a failed start points to the saved logs after its own hint', () => {
  const error = new CoveyError('failed', 'web exited with 1.', { hint: 'Correct the release.' });
  expect(withFailedLogsHint(error, { app: 'shop' })).toMatchObject({
    message: error.message,
    hint: expect.stringMatching(/^Correct the release\. Run `covey logs shop --previous --failed`/),
  });
});

test('an error that is unrelated to the release is unchanged', () => {
  const error = new CoveyError('unavailable', 'node1 is unreachable.');
  expect(withFailedLogsHint(error, { app: 'shop' })).toBe(error);
});
