import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createFairQueue, QUEUE_LIMITS } from '../../../../src/handlers/traffic/fair-queue.ts';
import { createRateLimiter } from '../../../../src/handlers/traffic/rate-limiter.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns a queue in front of an app that needs `workMs` for a request. */
function cappedApp(places: number, workMs: number) {
  const queue = createFairQueue(Date.now);
  const seen = { running: 0, peak: 0 };
  const send = (client: string, isLasting = false) =>
    new Promise<number | 'rejected'>((resolve) => {
      const sentAt = Date.now();
      const admit = () => {
        seen.running += 1;
        seen.peak = Math.max(seen.peak, seen.running);
        setTimeout(() => {
          seen.running -= 1;
          end();
          resolve(Date.now() - sentAt);
        }, workMs);
      };
      const end = queue.add({ client, isLasting, admit, reject: () => resolve('rejected') }, places);
    });
  return { send, seen };
}

it('serves a visitor within two requests while 20 bots send ten times the capacity', async () => {
  const { send, seen } = cappedApp(4, 100);
  const visits: Promise<number | 'rejected'>[] = [];
  for (let tick = 0; tick < 400; tick += 1) {
    for (let bot = 0; bot < 20; bot += 1) void send(`bot${bot}`);
    if (tick >= 100 && tick % 40 === 0) visits.push(send('visitor'));
    await vi.advanceTimersByTimeAsync(50);
  }
  for (const ms of await Promise.all(visits)) expect(ms).toBeLessThanOrEqual(200);
  expect(seen.peak).toBe(4);
});

it.each([20, 1_000])(
  'keeps the cap while %i bots give up after 10 s, which does not stop the app',
  async (bots) => {
    const queue = createFairQueue(Date.now);
    let admitted = 0;
    for (let index = 0; index < 3_000; index += 1) {
      const admit = () => {
        admitted += 1;
        setTimeout(() => end(), 200);
      };
      const end = queue.add(
        { client: `bot${index % bots}`, isLasting: false, admit, reject: () => undefined },
        2,
      );
      setTimeout(end, 10_000);
      await vi.advanceTimersByTimeAsync(12);
    }
    // In these 36 s, two places suffice for 360 requests.
    expect(admitted).toBeLessThan(380);
  },
);

it('rejects the requests of the client that fills the queue, and no others', async () => {
  const { send } = cappedApp(1, 10);
  const flood = Array.from({ length: QUEUE_LIMITS.requests + 50 }, () => send('bot'));
  const visit = send('visitor');
  await vi.runAllTimersAsync();
  expect(await visit).toBe(20);
  expect((await Promise.all(flood)).filter((each) => each === 'rejected')).toHaveLength(50);
});

it('lets no kind of slow request fill the cap for good', async () => {
  const { send, seen } = cappedApp(1, 3_600_000);
  for (const isLasting of [true, false, false]) void send('slow', isLasting);
  await vi.advanceTimersByTimeAsync(QUEUE_LIMITS.placeMs);
  expect(seen.running).toBe(2);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(seen.running).toBe(3);
});

it("admits a period's requests at once, and then one for each share of the period", () => {
  const take = createRateLimiter({ count: 3, periodMs: 60_000 }, Date.now);
  expect([take('a'), take('a'), take('a'), take('a'), take('b')]).toEqual([0, 0, 0, 20_000, 0]);
  vi.advanceTimersByTime(20_000);
  expect([take('a'), take('a')]).toEqual([0, 20_000]);
});
