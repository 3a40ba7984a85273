import { expect, it } from 'vitest';
import { unlessAborted } from '../../../src/lib/unless-aborted.ts';

const never = new Promise<never>(() => {});

it('gives what the work gives, or throws what it throws', async () => {
  const { signal } = new AbortController();
  expect(await unlessAborted(Promise.resolve(1), signal)).toBe(1);
  await expect(unlessAborted(Promise.reject(new Error('broken')), signal)).rejects.toThrow('broken');
});

it.each([
  ['before', true],
  ['while it waits', false],
])('throws the reason of the signal that comes %s', async (_, before) => {
  const over = new AbortController();
  if (before) over.abort();
  const waiting = unlessAborted(never, over.signal);
  over.abort();
  await expect(waiting).rejects.toMatchObject({ name: 'CoveyError', code: 'cancelled' });
});
