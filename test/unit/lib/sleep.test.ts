import { expect, it } from 'vitest';
import { sleep, sleepOrThrow } from '../../../src/lib/sleep.ts';

it('sleep resolves after the delay, or as soon as the signal aborts', async () => {
  const { signal } = new AbortController();
  const startedAt = performance.now();
  await sleep(30, signal);
  expect(performance.now() - startedAt).toBeGreaterThan(25);
  const controller = new AbortController();
  const sleeping = sleep(60_000, controller.signal);
  controller.abort();
  await sleeping;
  await sleep(60_000, controller.signal);
});

it('sleepOrThrow resolves after the delay, and rejects with an AbortError on abort', async () => {
  const controller = new AbortController();
  await sleepOrThrow(1, controller.signal);
  const sleeping = sleepOrThrow(60_000, controller.signal);
  controller.abort('stop');
  await expect(sleeping).rejects.toMatchObject({ name: 'AbortError', cause: 'stop' });
});
