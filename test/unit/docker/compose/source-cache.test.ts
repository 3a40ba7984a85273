import { expect, it, vi } from 'vitest';
import { loadOnce, withSourceCache } from '../../../../src/docker/compose/source-cache.ts';

it('shares a result only between steps of one operation that have the same inputs', async () => {
  let loads = 0;
  const load = (input) => loadOnce([input], async () => ++loads);
  expect(await withSourceCache('first', () => load('a'))).toBe(1);
  expect(await withSourceCache('first', () => load('a'))).toBe(1);
  expect(await withSourceCache('first', () => load('b'))).toBe(2);
  expect(await withSourceCache('second', () => load('a'))).toBe(3);
  expect([await load('a'), await load('a')]).toEqual([4, 5]);
});

it('does not store errors, or the changes that a caller makes to a result', async () => {
  const load = vi.fn().mockRejectedValueOnce(new Error('cancelled')).mockResolvedValue({ tags: [] });
  await withSourceCache('third', async () => {
    await expect(loadOnce([], load)).rejects.toThrow('cancelled');
    (await loadOnce([], load)).tags.push('changed');
    expect(await loadOnce([], load)).toEqual({ tags: [] });
  });
});
