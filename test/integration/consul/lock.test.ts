import { beforeAll, describe, expect, it } from 'vitest';
import type { Kv } from '../../../src/consul/kv.ts';
import {
  createLocks,
  type Lock,
  type Locks,
  lockSessionName,
  waitInLockQueue,
} from '../../../src/consul/lock.ts';
import type { LockHolder } from '../../../src/consul/lock-holder.ts';
import { destroySessions, openConsulSession } from '../../../src/consul/session.ts';
import { until } from '../../support/consul.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';

useConsul();
let locks: Locks;
beforeAll(() => {
  locks = createLocks(consul.client);
});

const holder = (node: string, requestId = 'r1'): LockHolder => ({
  node,
  operation: 'deploy',
  requestId,
  since: '2026-01-02T03:04:05Z',
});
const acquireNow = (key: string, node = 'node1') =>
  locks.acquire(key, holder(node), { wait: false, signal: new AbortController().signal });
const sessionOf = async (key: string) => (await kv.get(key, { consistent: true }))?.session ?? '';

describe('a lock', () => {
  it('is denied to a second caller, with the holder and the start time in the error', async () => {
    const lock = await acquireNow('lock/app/foo_master.12345', 'node2');
    await expect(acquireNow('lock/app/foo_master.12345')).rejects.toMatchObject({
      code: 'locked',
      message: 'foo_master.12345 is being deployed by node2 since 2026-01-02T03:04:05Z, request r1.',
      hint: expect.stringContaining('--wait'),
    });
    expect(await locks.holder('lock/app/foo_master.12345')).toEqual(holder('node2'));
    await lock.release();
    expect(await locks.holder('lock/app/foo_master.12345')).toBeUndefined();
  });

  it('is acquired by exactly one of ten concurrent callers', async () => {
    const results = await Promise.allSettled(
      Array.from({ length: 10 }, (_, i) => acquireNow('lock/app/race', `node${i}`)),
    );
    const won = results.filter((result) => result.status === 'fulfilled');
    expect(won).toHaveLength(1);
    for (const result of results) if (result.status === 'rejected') expect(result.reason.code).toBe('locked');
    await won[0]?.value.release();
  });

  it('has a higher fencing number each time, even after its key was deleted', async () => {
    const fences: number[] = [];
    for (let i = 0; i < 5; i++) {
      const lock = await acquireNow('lock/app/fence');
      fences.push(lock.fence);
      await lock.release();
      if (i === 2) await kv.remove('lock/app/fence');
    }
    expect(fences).toEqual([...new Set(fences)].toSorted((a, b) => a - b));
  });

  it.each(['was given back', 'was deleted'])(
    'that %s provides a fencing number between those of the previous and the next holder',
    async (state) => {
      const key = 'lock/app/between';
      const { signal } = new AbortController();
      const before = await acquireNow(key);
      expect(await locks.fenceWithoutLock(key, signal)).toBeUndefined();
      await before.release();
      if (state === 'was deleted') await kv.remove(key);
      const fence = await locks.fenceWithoutLock(key, signal);
      expect(fence).toBeGreaterThan(before.fence);
      expect(await locks.fenceWithoutLock(key, signal)).toBe(fence);
      const after = await acquireNow(key);
      expect(after.fence).toBeGreaterThan(fence ?? Number.POSITIVE_INFINITY);
      await after.release();
    },
  );

  it('can be released twice', async () => {
    const lock = await acquireNow('lock/app/twice');
    await lock.release();
    await lock.release();
    expect(lock.signal.aborted).toBe(false);
  });

  it('has a session without health checks and without a lock delay', async () => {
    const lock = await acquireNow('lock/app/session');
    const { body } = await consul.client.call((o) => consul.client.raw.session.list(o as never));
    expect(body).toMatchObject([{ Name: 'covey lock node1', LockDelay: 0, TTL: '15s', Behavior: 'release' }]);
    expect((body as { NodeChecks?: string[] }[])[0]?.NodeChecks ?? []).toEqual([]);
    await lock.release();
  });
});

describe('a lost lock', () => {
  it('aborts its signal if the session is destroyed, and can be reacquired immediately with a higher fence', async () => {
    const lock = await acquireNow('lock/app/lost');
    await consul.client.call(async (o) =>
      consul.client.raw.session.destroy({ ...o, id: await sessionOf('lock/app/lost') }),
    );
    await until(() => lock.signal.aborted, 1000);
    expect(lock.signal.reason).toMatchObject({
      code: 'locked',
      message: 'This operation lost the lock lock/app/lost: it was released or deleted in Consul.',
    });
    const next = await acquireNow('lock/app/lost', 'node2');
    expect(next.fence).toBeGreaterThan(lock.fence);
    await next.release();
    await lock.release();
  });

  it('aborts its signal when its key is deleted', async () => {
    const lock = await acquireNow('lock/app/deleted');
    await kv.remove('lock/app/deleted');
    await until(() => lock.signal.aborted, 1000);
    await lock.release();
  });

  it('fails a transaction that contains its guard', async () => {
    const lock = await acquireNow('lock/app/guard');
    const commit = () => kv.transaction([lock.guard, { op: 'set', key: 'app/guard', value: 'x' }]);
    expect(await commit()).toMatchObject({ ok: true });
    await destroySessions(consul.client, lockSessionName('node1'));
    expect(await commit()).toMatchObject({ ok: false });
    await lock.release();
  });

  it('is freed immediately when the peer that held it restarts', async () => {
    const orphan = await acquireNow('lock/app/orphan', 'node1');
    const other = await acquireNow('lock/app/other', 'node2');
    expect(await destroySessions(consul.client, lockSessionName('node1'))).toBe(1);
    await until(() => orphan.signal.aborted, 1000);
    expect(other.signal.aborted).toBe(false);
    await other.release();
    await orphan.release();
  });
});

describe('waiting for a lock', () => {
  const wait = (
    key: string,
    node: string,
    onWaiting?: (holder: LockHolder | undefined) => void,
    signal?: AbortSignal,
  ) =>
    locks.acquire(key, holder(node), {
      wait: true,
      signal: signal ?? new AbortController().signal,
      onWaiting,
    });
  const queueLength = async (key: string) => (await kv.list(`queue/${key}/`)).length;

  it('serves waiters in the order of their arrival', async () => {
    const key = 'lock/app/queue';
    const first = await acquireNow(key);
    const order: string[] = [];
    const reported: string[] = [];
    const waiting: Promise<void>[] = [];
    for (const [i, node] of ['a', 'b', 'c', 'd'].entries()) {
      const run = async (lock: Lock) => {
        order.push(node);
        await lock.release();
      };
      waiting.push(wait(key, node, (by) => reported.push(`${node} for ${by?.node}`)).then(run));
      await until(async () => (await queueLength(key)) === i + 1);
    }
    expect(reported).toEqual(['a for node1', 'b for node1', 'c for node1', 'd for node1']);
    await first.release();
    await Promise.all(waiting);
    expect(order).toEqual(['a', 'b', 'c', 'd']);
    expect(await queueLength(key)).toBe(0);
  });

  it('acquires a free lock immediately', async () => {
    let reported = 0;
    const lock = await wait('lock/app/free', 'node1', () => (reported += 1));
    expect(reported).toBe(0);
    await lock.release();
  });

  it('stops on abort, and leaves neither a ticket nor a session', async () => {
    const key = 'lock/app/abort';
    const first = await acquireNow(key);
    const stop = new AbortController();
    const waiting = wait(key, 'node2', undefined, stop.signal);
    await until(async () => (await queueLength(key)) === 1);
    stop.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'cancelled' });
    expect(await queueLength(key)).toBe(0);
    const { body } = await consul.client.call((o) => consul.client.raw.session.list(o as never));
    expect((body as unknown[]).length).toBe(1);
    await first.release();
  });

  it('serves the next waiter if an earlier one dies', async () => {
    const key = 'lock/app/dies';
    const first = await acquireNow(key);
    const dead = wait(key, 'node2').catch((error: unknown) => error);
    await until(async () => (await queueLength(key)) === 1);
    const alive = wait(key, 'node3');
    await until(async () => (await queueLength(key)) === 2);
    expect(await destroySessions(consul.client, lockSessionName('node2'))).toBe(2);
    await first.release();
    const lock = await alive;
    expect(await locks.holder(key)).toEqual(holder('node3'));
    await lock.release();
    expect(await dead).toMatchObject({ code: expect.stringMatching(/unavailable|cancelled|failed/) });
  }, 30_000);
});

describe('an outage of the agent', () => {
  it('does not lose a held lock if the agent restarts quickly', async () => {
    const lock = await acquireNow('lock/app/restart');
    await consul.kill();
    await consul.start();
    expect(await sessionOf('lock/app/restart')).not.toBe('');
    expect(lock.signal.aborted).toBe(false);
    await lock.release();
  }, 60_000);

  it('delays a release only until the agent is back, not until the TTL expires', async () => {
    const lock = await acquireNow('lock/app/given-back');
    await consul.kill();
    await expect(lock.release()).rejects.toMatchObject({ code: 'unavailable' });
    await consul.start();
    const restartedAt = performance.now();
    await until(async () => (await sessionOf('lock/app/given-back')) === '', 40_000);
    // Without the retry, the session would last at least one more TTL under the new leader.
    expect(performance.now() - restartedAt).toBeLessThan(12_000);
  }, 60_000);
});

describe('the queue of a lock', () => {
  const joinQueue = (store: Kv, signal: AbortSignal, acquire: () => Promise<unknown>) =>
    waitInLockQueue(consul.client, store, 'lock/app/line', 'covey-test', signal, acquire);

  it('is left by a waiter whose signal aborts', async () => {
    const [first, second] = [new AbortController(), new AbortController()];
    const acquired = Promise.withResolvers<void>();
    const finished = Promise.withResolvers<void>();
    const holding = joinQueue(kv, first.signal, () => {
      acquired.resolve();
      return finished.promise;
    });
    await acquired.promise;
    const waiting = joinQueue(kv, second.signal, async () => expect.unreachable());
    await until(async () => (await kv.list('queue/lock/app/line/')).length === 2);
    second.abort();
    await expect(waiting).rejects.toMatchObject({
      code: 'cancelled',
      message: 'Stopped waiting for the lock lock/app/line.',
    });
    finished.resolve();
    await holding;
    // On a busy machine the cleanup may time out. The tickets then expire with their sessions.
    await until(async () => (await kv.list('queue/lock/app/line/')).length === 0, 45_000);
  });

  it('cannot be joined if Consul rejects the ticket', async () => {
    const transaction = async () => ({
      ok: false as const,
      failures: [{ op: 0, key: '', why: 'invalid session' }],
    });
    const queued = joinQueue({ ...kv, transaction }, new AbortController().signal, async () => undefined);
    await expect(queued).rejects.toMatchObject({
      code: 'failed',
      message: 'Cannot queue for the lock lock/app/line: invalid session.',
    });
  });
});

it('a session that Consul has invalidated is reported as lost at its next renewal', async () => {
  const { signal } = new AbortController();
  const session = await openConsulSession(consul.client, {
    name: 'covey-ended',
    behavior: 'release',
    signal,
  });
  expect(await destroySessions(consul.client, 'covey-ended')).toBe(1);
  await until(() => session.lost.aborted, 20_000);
  expect(session.lost.reason).toMatchObject({
    code: 'unavailable',
    message: expect.stringMatching(
      /^Lost the Consul session "covey-ended": Consul invalidated it\. Consul at /,
    ),
  });
}, 60_000);
