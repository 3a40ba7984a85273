import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { createConsulClient } from '../../../src/consul/client.ts';
import { createKv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createConsulMembers } from '../../../src/consul/members.ts';
import { newJournalEntry, openJournal, readJournal } from '../../../src/engine/journal.ts';
import type { Step } from '../../../src/engine/plan.ts';
import { tolerateStalls } from '../../../src/lib/stalls.ts';
import { startConsul, until } from '../../support/consul.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';
import { pauseProcess } from '../../support/pause-process.ts';
import { createStallingProxy } from '../peer/support.ts';

useConsul();

const { signal } = new AbortController();
const holder = { node: 'node1', operation: 'deploy', requestId: 'r1', since: '2026-01-02T03:04:05Z' };
const acquire = (key: string, client = consul.client) =>
  createLocks(client).acquire(key, holder, { wait: false, signal });

it('keeps the lock of a holder that is paused for 20 s', async () => {
  const lock = await acquire('lock/app/paused');
  await delay(2_500); // The delay is intended: the pause starts just before a renewal.
  pauseProcess(20_000);
  await delay(9_000); // The delay is intended: without a renewal, the session would expire in it.
  expect(lock.signal.aborted).toBe(false);
  expect((await kv.transaction([lock.guard])).ok).toBe(true);
  await lock.release();
}, 60_000);

it('makes a holder that is cut off give up shortly before Consul releases its lock', async () => {
  const proxy = await createStallingProxy(consul.port);
  const client = createConsulClient({ host: consul.host, port: proxy.port });
  onTestFinished(() => {
    client.close();
    proxy.close();
  });
  const lock = await acquire('lock/app/cut-off', client);
  proxy.stall();
  await once(lock.signal, 'abort');
  expect(lock.signal.reason).toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('not renewed for 28 s. Consul at'),
  });
  expect((await kv.transaction([lock.guard])).ok).toBe(true);
  await until(async () => !(await kv.transaction([lock.guard])).ok, 5_000);
}, 60_000);

it("repeats an operation's reads and journal writes until Consul is back, but no other reads", async () => {
  const lock = await acquire('lock/app/foo');
  const step: Step = {
    id: 'commit@n1',
    node: 'n1',
    title: '',
    afterCommit: false,
    action: { kind: 'commit' },
  };
  const plan = { operation: 'deploy', steps: [step] } as const;
  const entry = newJournalEntry({ requestId: 'r1', coordinator: 'n1', plan });
  const journal = openJournal(kv, lock.guard, 'foo', { entry, index: 0 });
  await consul.kill();
  const operation = tolerateStalls(lock.signal, () => Promise.all([kv.get(lock.key), journal.begin(step)]));
  await expect(kv.get(lock.key)).rejects.toMatchObject({ code: 'unavailable' });
  await Promise.all([operation, consul.start()]);
  expect((await readJournal(kv, 'foo', signal))?.entry.begun).toEqual([step.id]);
  await lock.release();
}, 60_000);

it('repeats a read that hangs, as one does that went to a paused leader', async () => {
  await kv.put('app/shop', 'record');
  const proxy = await createStallingProxy(consul.port);
  const client = createConsulClient({ host: consul.host, port: proxy.port });
  onTestFinished(() => {
    client.close();
    proxy.close();
  });
  proxy.stall();
  const reading = createKv(client).get('app/shop');
  await until(() => proxy.open() === 1);
  proxy.resume();
  expect(await reading).toMatchObject({ value: 'record' });
}, 60_000);

it('lists a node as alive soon after it returns, although it does not know that it had failed', async () => {
  await using cleanup = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'covey-returning-'));
  cleanup.defer(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'data.json'), JSON.stringify({ data_dir: join(directory, 'data') }));
  const returning = await startConsul({ node: 'returning', expect: 3, directory });
  cleanup.defer(returning.stop);
  const observer = await startConsul({ node: 'observer', expect: 3, join: returning.lan });
  cleanup.defer(observer.stop);
  const stopping = cleanup.adopt(new AbortController(), (each) => each.abort());
  let state: string | undefined;
  void Array.fromAsync(createConsulMembers(observer.client).watch(stopping.signal), (members) => {
    state = members.find(({ name }) => name === 'returning')?.state;
  });
  await until(() => state === 'alive');
  await returning.kill();
  await until(() => state === 'failed', 30_000);
  // Without its member list, the agent does not announce itself. Neither does one that was paused.
  await rm(join(directory, 'data/serf'), { recursive: true });
  await returning.start();
  await expect.poll(() => state, { timeout: 8_000 }).toBe('alive');
}, 60_000);
