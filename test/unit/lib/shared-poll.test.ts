import { expect, it, onTestFinished } from 'vitest';
import { createSharedPoll, type SharedPoll } from '../../../src/lib/shared-poll.ts';

function subscribe<T>(poll: SharedPoll<T>) {
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const results = poll.results(stopping.signal)[Symbol.asyncIterator]();
  return { next: async () => (await results.next()).value, stop: () => stopping.abort() };
}

it('reads once for all subscribers, and starts over after the last one has left', async () => {
  let reads = 0;
  const poll = createSharedPoll(async () => ++reads, 1e9);
  const [first, second] = [subscribe(poll), subscribe(poll)];
  expect([await first.next(), await second.next()]).toEqual([{ value: 1 }, { value: 1 }]);
  first.stop();
  expect(poll.recent()).toBe(1);
  second.stop();
  expect(poll.recent()).toBeUndefined();
  expect(await subscribe(poll).next()).toEqual({ value: 2 });
});

it('reports a failed read, forgets the previous value and continues', async () => {
  const poll = createSharedPoll<string>(async (previous) => {
    if (previous) throw new Error('down');
    return 'up';
  }, 5);
  const { next } = subscribe(poll);
  await next();
  expect(await next()).toMatchObject({ error: { message: 'down' } });
  expect(poll.recent()).toBeUndefined();
  expect(await next()).toEqual({ value: 'up' });
});

it('has no recent value while a read hangs', async () => {
  const poll = createSharedPoll<string>(
    async (previous) => (previous ? new Promise(() => undefined) : 'up'),
    5,
  );
  await subscribe(poll).next();
  await expect.poll(poll.recent).toBeUndefined();
});
