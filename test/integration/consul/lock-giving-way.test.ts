import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createKv } from '../../../src/consul/kv.ts';
import { createLocks, type Lock, type Locks } from '../../../src/consul/lock.ts';
import type { LockHolder } from '../../../src/consul/lock-holder.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';

let consul: TestConsul;
let locks: Locks;
beforeAll(async () => {
  consul = await startConsul();
  locks = createLocks(consul.client);
}, 120_000);
afterAll(() => consul?.stop());

const signal = new AbortController().signal;
const holder = (node: string, operation: string): LockHolder => ({
  node,
  operation,
  requestId: 'r1',
  since: '2026-01-02T03:04:05Z',
  ...(operation === 'follow' && { givesWay: true }),
  ...(operation === 'leave' && { endsSoon: true }),
});

/** Acquires the lock as background work, and releases it as soon as its signal aborts. */
async function follow(key: string): Promise<Lock> {
  const lock = await locks.acquire(key, holder('node1', 'follow'), { wait: false, signal });
  lock.signal.addEventListener('abort', () => void lock.release());
  return lock;
}

describe('a lock held by background work that gives way', () => {
  it.each([false, true])('passes to an operation that requests it (with --wait: %s)', async (wait) => {
    const key = `lock/app/asked-${wait}`;
    const following = await follow(key);
    const waitedFor: (string | undefined)[] = [];
    const onWaiting = (other: LockHolder | undefined) => void waitedFor.push(other?.operation);
    const lock = await locks.acquire(key, holder('node2', 'deploy'), { wait, signal, onWaiting });
    expect(following.signal.reason).toMatchObject({
      code: 'cancelled',
      message: `Cancelled: another operation is waiting for the lock on asked-${wait}.`,
    });
    expect(lock.fence).toBeGreaterThan(following.fence);
    expect(waitedFor).toEqual(['follow']);
    await lock.release();
  });

  it('is denied to other background work', async () => {
    const key = 'lock/app/both';
    const lock = await follow(key);
    const second = locks.acquire(key, holder('node2', 'follow'), { wait: false, signal });
    await expect(second).rejects.toMatchObject({ code: 'locked' });
    expect(lock.signal.aborted).toBe(false);
    await lock.release();
  });

  it('passes to one of two competing operations, and the other fails with locked', async () => {
    const key = 'lock/app/two';
    await follow(key);
    const requested = await Promise.allSettled(
      ['node2', 'node3'].map((node) => locks.acquire(key, holder(node, 'deploy'), { wait: false, signal })),
    );
    const [lock] = requested.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    expect(requested.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []))).toMatchObject([
      { code: 'locked', message: expect.stringContaining('two is being deployed by node') },
    ]);
    await lock?.release();
    await until(async () => (await createKv(consul.client).list(`queue/${key}/`)).length === 0);
  });
});

describe('a lock held by short background work', () => {
  it('makes an operation wait, and is denied to other background work', async () => {
    const key = 'lock/app/leaving';
    const leaving = await locks.acquire(key, holder('node1', 'leave'), { wait: false, signal });
    for (const operation of ['follow', 'leave']) {
      const second = locks.acquire(key, holder('node2', operation), { wait: false, signal });
      await expect(second).rejects.toMatchObject({ code: 'locked' });
    }
    const waitedFor = Promise.withResolvers<string | undefined>();
    const onWaiting = (other: LockHolder | undefined) => waitedFor.resolve(other?.operation);
    const requested = locks.acquire(key, holder('node2', 'deploy'), { wait: false, signal, onWaiting });
    expect(await waitedFor.promise).toBe('leave');
    expect(leaving.signal.aborted).toBe(false);
    await leaving.release();
    await (await requested).release();
  });
});

describe('an operation that starts to give way', () => {
  it('is notified of a waiter, and holds the lock until it releases it', async () => {
    const key = 'lock/app/copying';
    const deploy = await locks.acquire(key, holder('node1', 'deploy'), { wait: false, signal });
    const restart = () => locks.acquire(key, holder('node2', 'restart'), { wait: false, signal });
    await expect(restart()).rejects.toMatchObject({ code: 'locked' });
    const requested = Promise.withResolvers<unknown>();
    await deploy.giveWay(requested.resolve);
    const next = restart();
    expect(await requested.promise).toMatchObject({ code: 'cancelled' });
    expect(deploy.signal.aborted).toBe(false);
    expect(await createKv(consul.client).transaction([deploy.guard])).toMatchObject({ ok: true });
    await deploy.release();
    await (await next).release();
  });

  it('does not acquire a lock again that it has lost', async () => {
    const key = 'lock/app/lost';
    const deploy = await locks.acquire(key, holder('node1', 'deploy'), { wait: false, signal });
    await createKv(consul.client).transaction([{ op: 'delete', key }]);
    await deploy.giveWay(() => undefined);
    expect(await locks.holder(key)).toBeUndefined();
    await deploy.release();
  });
});
