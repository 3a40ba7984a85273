import { expect, test } from 'vitest';
import { createRateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';

const { signal } = new AbortController();

/**
 * How long 1000 pieces of a kilobyte take at a megabyte a second, with timers that are so late, in
 * milliseconds.
 */
async function taken(late: number, interrupt: (piece: number) => number = () => 0): Promise<number> {
  let now = 1_000;
  const sleep = async (time: number) => {
    now += time + late;
  };
  const pace = createRateLimiter(1e6, { now: () => now, sleep });
  for (let piece = 0; piece < 1_000; piece++) {
    now += interrupt(piece);
    await pace(1_000, signal);
  }
  return now - 1_000;
}

test('late timers do not make a line slower than it was set', async () => {
  expect(await taken(0)).toBeGreaterThan(900);
  expect(await taken(3)).toBeLessThan(1_010);
});

test('a source that was silent does not get all of that time back at once', async () => {
  const silent = await taken(0, (piece) => (piece === 500 ? 10_000 : 0));
  expect(silent).toBeGreaterThan(10_000 + 850);
});

test('bytes that took a while to go are paid for by that time', async () => {
  let now = 1_000;
  const sleep = async (time: number) => {
    now += time;
  };
  const pace = createRateLimiter(1e6, { now: () => now, sleep });
  for (let part = 0; part < 10; part++) {
    now += 300;
    await pace(400_000, signal, 300);
    await pace(0, signal);
  }
  expect(now - 1_000).toBe(4_000);
});

test('rejects with an AbortError if the signal aborts a wait', async () => {
  const limit = createRateLimiter(1);
  const controller = new AbortController();
  await limit(60, controller.signal);
  const waiting = limit(1, controller.signal);
  controller.abort('stop');
  await expect(waiting).rejects.toMatchObject({ name: 'AbortError', cause: 'stop' });
});
