import { describe, expect, it } from 'vitest';
import { asCoveyError, CoveyError, type ErrorCode } from '../../../src/lib/errors.ts';

describe('asCoveyError', () => {
  it.each<[string, unknown, ErrorCode, string]>([
    ['an expired deadline', AbortSignal.timeout(0), 'timeout', 'The operation was aborted due to timeout'],
    ['an abort', AbortSignal.abort(), 'cancelled', 'This operation was aborted'],
    ['a library error', new TypeError('x is not a function'), 'internal', 'x is not a function'],
    ['a value that is not an Error', 'just text', 'internal', 'just text'],
  ])('converts %s', async (_, from, code, message) => {
    if (from instanceof AbortSignal && !from.aborted)
      await new Promise((resolve) => from.addEventListener('abort', resolve));
    const thrown = from instanceof AbortSignal ? from.reason : from;
    expect(asCoveyError(thrown)).toMatchObject({ code, message });
  });

  it('returns a CoveyError unchanged', () => {
    const error = new CoveyError('locked', 'somebody has it');
    expect(asCoveyError(error)).toBe(error);
  });
});
