import { expect, test } from 'vitest';
import { withdrawTraffic } from '../../../src/workflows/withdraw-traffic.ts';

async function run(replyAt: (now: number) => object, waits = true) {
  let now = 0;
  const sleep = async (ms: number) => {
    now += ms;
  };
  const call = async () => ({ pending: [], done: [], warnings: [], waitMs: 0, ...replyAt(now) }) as never;
  const { signal } = new AbortController();
  const events = await Array.fromAsync(
    withdrawTraffic({ call }, { node: 'n1', waits }, signal, { now: () => now, sleep }),
  );
  return { events, elapsed: now };
}

test('waits for the update and then for the TTL', async () => {
  const { elapsed } = await run((now) => (now < 2_000 ? { pending: ['Not yet.'] } : { waitMs: 30_000 }));
  expect(elapsed).toBe(32_000);
});

test('fails if the provider stays down, and only warns if it must not wait', async () => {
  const reply = () => ({ pending: ['The provider is down.'] });
  await expect(run(reply)).rejects.toMatchObject({ code: 'timeout' });
  expect(await run(reply, false)).toMatchObject({
    elapsed: 0,
    events: [{}, { warning: { reason: 'traffic-not-withdrawn' } }],
  });
});

test('does nothing if nothing is configured', async () => {
  expect(await run(() => ({}))).toEqual({ events: [], elapsed: 0 });
});
