import { expect, it } from 'vitest';
import { createSemaphore } from '../../../src/consul/client.ts';

it('the semaphore limits concurrency and serves waiters in order', async () => {
  const semaphore = createSemaphore(2);
  const running = new Set<number>();
  const order: number[] = [];
  let maxRunning = 0;
  await Promise.all(
    Array.from({ length: 9 }, async (_, index) => {
      const release = await semaphore.take();
      order.push(index);
      running.add(index);
      maxRunning = Math.max(maxRunning, running.size);
      await new Promise(setImmediate);
      running.delete(index);
      release();
    }),
  );
  expect(maxRunning).toBe(2);
  expect(order).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
});

it('an aborted waiter leaves the queue and does not consume a slot', async () => {
  const semaphore = createSemaphore(1);
  const release = await semaphore.take();
  const stop = new AbortController();
  const aborted = semaphore.take(stop.signal);
  const next = semaphore.take();
  stop.abort(new Error('enough'));
  await expect(aborted).rejects.toThrow('enough');
  release();
  (await next)();
  expect(await semaphore.take()).toBeTypeOf('function');
});

it('an urgent waiter is served before all others', async () => {
  const semaphore = createSemaphore(1);
  const release = await semaphore.take();
  const order: string[] = [];
  const run = async (name: string, urgent: boolean) => {
    const done = await semaphore.take(undefined, urgent);
    order.push(name);
    done();
  };
  const all = [run('deploy', false), run('renewal', true), run('move', false)];
  release();
  await Promise.all(all);
  expect(order).toEqual(['renewal', 'deploy', 'move']);
});
