import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { createKv, type Kv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { revokeLease } from '../../../src/engine/operations/revoke-lease.ts';
import { createAppLocator } from '../../../src/handlers/failover/locate-app.ts';
import { openLeaseFile } from '../../../src/lease/file.ts';
import { createLeaseKeeper, type LeaseKeeper, type LeaseKeeperDeps } from '../../../src/lease/keeper.ts';
import { createRenewalThread } from '../../../src/lease/renewal-thread.ts';
import { type Lease, parseLease } from '../../../src/lease/value.ts';
import { openWatchdog } from '../../../src/lease/watchdog.ts';
import { bootId, sinceBootClock } from '../../../src/lib/clock.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';

import { recordOnFirstNode } from '../../support/records.ts';

const KEY = 'covey/lease/node1';
const logger = createLogger({ level: 'silent' });

let consul: TestConsul;
let kv: Kv;
let directory: string;
let running: Set<string>;
let keepers: LeaseKeeper[];

beforeEach(async () => {
  consul = await startConsul();
  kv = createKv(consul.client);
  await kv.put('app/a', JSON.stringify({ ...recordOnFirstNode('a'), master: 'node1' }));
  directory = await mkdtemp(join(tmpdir(), 'covey-lease-'));
  running = new Set(['a']);
  keepers = [];
});
afterEach(async () => {
  await Promise.all(keepers.map((keeper) => keeper.close()));
  await consul?.stop();
  await rm(directory, { recursive: true, force: true });
});

async function startKeeper(more: Partial<LeaseKeeperDeps> = {}): Promise<LeaseKeeper> {
  const keeper = createLeaseKeeper({
    node: 'node1',
    kv,
    time: sinceBootClock,
    boot: await bootId(),
    logger,
    file: await openLeaseFile(directory, logger),
    freeze: async (apps) => {
      running = new Set(apps.length === 0 ? ['a'] : []);
      return true;
    },
    stop: () => expect.fail('no app may be killed'),
    ...more,
  });
  keeper.trackApps({
    apps: () => ['a'],
    failoverOf: () => ({ slave: 'node2', afterMs: 10_000 }),
    supportsTerms: () => true,
    locate: createAppLocator({ node: 'node1', kv }),
    start: () => expect.fail('no app needs a restart'),
  });
  void keeper.run();
  keepers.push(keeper);
  return keeper;
}

async function lease(): Promise<Lease> {
  const found = await kv.get(KEY, { consistent: true });
  const value = found && parseLease(found.value);
  if (value === undefined) throw new Error('there is no lease');
  return value;
}

const waitForRenewal = async (counter: number) =>
  until(async () => {
    const found = await lease().catch(() => undefined); // Consul is down at times, so the read is retried.
    return found?.counter === counter;
  }, 20_000);

it('the lease is renewed, and the apps pause while Consul is down', async () => {
  await startKeeper();
  await waitForRenewal(1);
  await waitForRenewal(3);
  const lostAt = Date.now();
  await consul.kill();
  await until(() => running.size === 0, 20_000);
  expect(Date.now() - lostAt).toBeGreaterThan(5_000);
  expect(Date.now() - lostAt).toBeLessThan(10_000);
  await consul.start();
  await until(() => running.has('a'), 30_000);
});

it('a lease that a slave has taken cannot be renewed, and the app pauses until the failover has failed', async () => {
  await startKeeper();
  await waitForRenewal(2);
  const { incarnation, counter } = await lease();
  const locks = createLocks(consul.client);
  const signal = AbortSignal.timeout(30_000);
  const holder = { node: 'node2', operation: 'deploy', requestId: 'r', since: '2026-01-02T03:04:05Z' };
  const lock = await locks.acquire('lock/app/a', holder, { wait: false, signal });
  const stopped = until(() => running.size === 0, 20_000);
  const fence = { app: 'a', holder: 'node1', incarnation, counter, notBefore: 0 };
  const takeover = revokeLease(
    { kv, memory: { lease: () => undefined }, node: 'node2', withdraw: async () => 0 },
    lock,
    fence,
    signal,
  );
  // The next renewal races with the slave, and exactly one of them is rejected.
  await takeover.then(
    () => stopped,
    (thrown: unknown) => expect(thrown).toMatchObject({ code: 'refused' }),
  );
  await lock.release();
  await until(() => running.has('a'), 20_000);
});

it('a thread renews the lease while the event loop is blocked for longer than the term', async () => {
  const thread = createRenewalThread(consul.client, directory, logger);
  onTestFinished(thread.close);
  const watchdog = { ...openWatchdog(directory, sinceBootClock, logger), appliedAt: sinceBootClock.now };
  const keeper = await startKeeper({ watchdog, onRenewed: thread.follow });
  await waitForRenewal(3);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000);
  expect(keeper.forbids('a')).toBe(false);
  const { counter } = await lease();
  expect(counter).toBeGreaterThan(5);
  await waitForRenewal(counter + 2);
  expect(keeper.interruptionOf('a')).toBeUndefined();
});

it('a restarted peer continues the lease without stopping any app', async () => {
  const first = await startKeeper();
  await waitForRenewal(2);
  await first.close();
  expect(await lease()).toMatchObject({ guarded: false, apps: ['a'] });
  await startKeeper();
  await until(async () => (await lease()).guarded, 10_000);
  expect(running).toEqual(new Set(['a']));
});
