import { expect, it } from 'vitest';
import { sleep } from '../../../src/lib/sleep.ts';

it('a sleep ends with its time or its signal, without an error', async () => {
  const { signal } = new AbortController();
  const begun = performance.now();
  await sleep(30, signal);
  expect(performance.now() - begun).toBeGreaterThan(25);
  const over = new AbortController();
  const sleeping = sleep(60_000, over.signal);
  over.abort();
  await sleeping;
  await sleep(60_000, over.signal);
});
