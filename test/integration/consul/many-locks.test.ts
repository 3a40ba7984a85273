import { expect, it } from 'vitest';
import { createLocks } from '../../../src/consul/lock.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';

useConsul();

const holder = {
  node: 'node1',
  operation: 'deploy',
  requestId: 'r1',
  since: '2026-01-02T03:04:05Z',
} as const;
const { signal } = new AbortController();

it('more locks than Consul allows connections can be held at once, and a loss is still noticed', async () => {
  const locks = createLocks(consul.client);
  const held = await Promise.all(
    Array.from({ length: 230 }, (_, index) =>
      locks.acquire(`lock/app/many${index}`, holder, { wait: false, signal }),
    ),
  );
  expect(new Set(held.map(({ fence }) => fence)).size).toBe(230);
  const last = held.at(-1);
  await kv.remove('lock/app/many229');
  await expect.poll(() => last?.signal.reason?.code).toBe('locked');
  await Promise.all(held.map((lock) => lock.release()));
  expect(await locks.holder('lock/app/many0')).toBeUndefined();
});
