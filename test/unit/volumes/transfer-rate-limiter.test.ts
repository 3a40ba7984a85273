import { expect, test } from 'vitest';
import { createRateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';

const { signal } = new AbortController();

/**
 * Returns how many milliseconds 1,000 chunks of 1 kB take at 1 MB/s if timers fire `lateMs` late.
 */
async function measure(lateMs: number, interrupt: (chunk: number) => number = () => 0): Promise<number> {
  let now = 1_000;
  const sleep = async (time: number) => {
    now += time + lateMs;
  };
  const pace = createRateLimiter(1e6, { now: () => now, sleep });
  for (let chunk = 0; chunk < 1_000; chunk++) {
    now += interrupt(chunk);
    await pace(1_000, signal);
  }
  return now - 1_000;
}

test('reaches the configured rate although timers fire late', async () => {
  expect(await measure(0)).toBeGreaterThan(900);
  expect(await measure(3)).toBeLessThan(1_010);
});

test('does not let a source that paused catch up on all of the lost time', async () => {
  const withPause = await measure(0, (chunk) => (chunk === 500 ? 10_000 : 0));
  expect(withPause).toBeGreaterThan(10_000 + 850);
});

test('rejects with an AbortError if the signal aborts a wait', async () => {
  const limit = createRateLimiter(1);
  const controller = new AbortController();
  await limit(60, controller.signal);
  const waiting = limit(1, controller.signal);
  controller.abort('stop');
  await expect(waiting).rejects.toMatchObject({ name: 'AbortError', cause: 'stop' });
});
