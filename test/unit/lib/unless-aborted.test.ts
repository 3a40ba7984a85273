import { expect, it } from 'vitest';
import { unlessAborted } from '../../../src/lib/unless-aborted.ts';

const never = new Promise<never>(() => {});

it('passes on the result or the error of the work', async () => {
  const { signal } = new AbortController();
  expect(await unlessAborted(Promise.resolve(1), signal)).toBe(1);
  await expect(unlessAborted(Promise.reject(new Error('broken')), signal)).rejects.toThrow('broken');
});

it.each([
  ['before the call', true],
  ['during the wait', false],
])('throws a cancelled error if the signal aborts %s', async (_, before) => {
  const controller = new AbortController();
  if (before) controller.abort();
  const waiting = unlessAborted(never, controller.signal);
  controller.abort();
  await expect(waiting).rejects.toMatchObject({ name: 'CoveyError', code: 'cancelled' });
});
