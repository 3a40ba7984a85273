import { expect, it } from 'vitest';
import { createKeyedLock } from '../../../src/volumes/keyed-lock.ts';

it('rejects an aborted waiter at once, skips its work, and keeps later callers waiting', async () => {
  const locked = createKeyedLock();
  const log: string[] = [];
  const first = Promise.withResolvers<void>();
  const running = locked('db', () => first.promise);
  const controller = new AbortController();
  const waiting = locked('db', async () => log.push('given up'), controller.signal);
  const last = locked('db', async () => log.push('last'));
  controller.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'cancelled' });
  await expect(locked('db', async () => log.push('late'), controller.signal)).rejects.toMatchObject({
    code: 'cancelled',
  });
  expect(log).toEqual([]);
  first.resolve();
  await Promise.all([running, last]);
  await locked('db', async () => log.push('after'));
  expect(log).toEqual(['last', 'after']);
});

it('returns the result of work that started before the abort', async () => {
  const locked = createKeyedLock();
  const controller = new AbortController();
  const { promise, resolve } = Promise.withResolvers<string>();
  const started = Promise.withResolvers<void>();
  const running = locked(
    'db',
    () => {
      started.resolve();
      return promise;
    },
    controller.signal,
  );
  await started.promise;
  controller.abort();
  resolve('done');
  expect(await running).toBe('done');
});
