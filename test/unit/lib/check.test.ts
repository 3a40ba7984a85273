import { describe, expect, it } from 'vitest';
import {
  type Check,
  combineFindings,
  errorFinding,
  okFinding,
  runChecks,
  warningFinding,
} from '../../../src/lib/check.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

const never = new AbortController().signal;
const check = (name: string, run: Check['run']): Check => ({ name, hint: `mend ${name}`, run });

describe('runChecks', () => {
  it("returns the findings in order, and an error with the check's hint for a check that throws", async () => {
    const found = await runChecks(
      [
        check('a', async () => okFinding('fine')),
        check('b', async () => {
          throw new CoveyError('unavailable', 'nobody there', { hint: 'is it?' });
        }),
        check('c', () => {
          throw new Error('a defect');
        }),
      ],
      never,
    );
    expect(found).toEqual([
      { check: 'a', state: 'ok', found: 'fine', hint: '' },
      { check: 'b', state: 'error', found: 'nobody there', hint: 'mend b' },
      { check: 'c', state: 'error', found: 'a defect', hint: 'mend c' },
    ]);
  });

  it('times out slow checks, including one that ignores its signal', async () => {
    const ignoresSignal = check('deaf', () => new Promise(() => undefined));
    const obeysSignal = check(
      'heedful',
      (signal) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('x')))),
    );
    const startedAt = Date.now();
    const found = await runChecks(
      [ignoresSignal, obeysSignal, check('quick', async () => okFinding('fine'))],
      never,
      50,
    );
    expect(Date.now() - startedAt).toBeLessThan(2_000);
    const timedOut = { state: 'error', found: 'The check timed out after 0.05 s.' };
    expect(found).toMatchObject([timedOut, timedOut, { state: 'ok' }]);
  });

  it('rejects with the reason of the signal if the caller cancels', async () => {
    const controller = new AbortController();
    const running = runChecks([check('deaf', () => new Promise(() => undefined))], controller.signal);
    controller.abort(new CoveyError('cancelled', 'gave up'));
    await expect(running).rejects.toMatchObject({ code: 'cancelled', message: 'gave up' });
  });
});

it('combines findings into the most severe state, and omits the ok ones if any is not ok', () => {
  expect(combineFindings([])).toEqual({ state: 'ok', found: '', hint: '' });
  expect(combineFindings([okFinding('a'), okFinding('b')])).toEqual({ state: 'ok', found: 'a; b', hint: '' });
  expect(
    combineFindings([
      okFinding('a'),
      warningFinding('b', 'do b'),
      errorFinding('c', 'do c'),
      errorFinding('d', 'do c'),
    ]),
  ).toEqual({
    state: 'error',
    found: 'b; c; d',
    hint: 'do b. do c.',
  });
  expect(combineFindings([okFinding('a'), warningFinding('b', 'do b')])).toMatchObject({
    state: 'warning',
    found: 'b',
  });
});
