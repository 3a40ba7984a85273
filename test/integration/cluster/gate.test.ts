import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { formatLastKnown, nextRevision } from '../../../src/app/last-known.ts';
import { createRecordGate, withLastKnownRecords } from '../../../src/cluster/gate.ts';
import { watchSources } from '../../../src/cluster/sources.ts';
import type { ViewSources } from '../../../src/cluster/view.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createConsulMembers } from '../../../src/consul/members.ts';
import { openFences } from '../../../src/engine/guards/fences.ts';
import { restoreKnownRecord } from '../../../src/engine/operations/known-record.ts';
import { setMaintained } from '../../../src/handlers/routes/maintenance.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';

const logger = createLogger({ level: 'silent' });
const controller = new AbortController();
const { signal } = controller;
useConsul();
afterAll(() => controller.abort());

const record = (master: string, revision = nextRevision(Date.now(), undefined)) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, revision });

/** Simulates a node that watches Consul through the gate. */
function node(remembered?: ViewSources): { now(): string; sources(): ViewSources | undefined } {
  const gate = createRecordGate({ kv, logger, signal }, remembered);
  let newest: ViewSources | undefined;
  void watchSources({ kv, members: createConsulMembers(consul.client), logger }, signal, (inConsul) => {
    newest = gate(inConsul);
  });
  const masters = () => newest?.apps.map(({ key, value }) => `${key.slice(4)}@${JSON.parse(value).master}`);
  return {
    now: () => `${masters()} disputed: ${newest?.disputes?.map(({ app }) => app)}`,
    sources: () => newest,
  };
}

const expectRecords = (nodes: readonly ReturnType<typeof node>[], expected: string) =>
  vi.waitFor(() => expect(nodes.map((each) => each.now())).toEqual(nodes.map(() => expected)), 20_000);

/** The endpoint behind `consul snapshot save` and `restore`. */
const backupUrl = () => `http://127.0.0.1:${consul.port}/v1/snapshot`;

it('keeps the last known records after a Consul restore and after their deletion, until an operation writes', async () => {
  await kv.put('app/blog', record('n1'));
  await kv.put('app/shop', record('n1'));
  const first = node();
  await expectRecords([first], 'blog@n1,shop@n1 disputed: ');
  const outdatedSources = first.sources();
  const backup = await (await fetch(backupUrl())).arrayBuffer();
  await kv.put('app/shop', record('n2'));
  await expectRecords([first], 'blog@n1,shop@n2 disputed: ');
  await setMaintained(kv, 'shop', '{}', signal);
  await vi.waitFor(() => expect(first.sources()?.maintenance).toEqual(['maintenance/shop']), 20_000);

  const restored = await fetch(backupUrl(), { method: 'PUT', body: backup });
  expect(restored.status).toBe(200);
  // A blocking query notices a restore only with the next write, or 30 s later.
  await kv.put('app/wiki', record('n1'));
  // One of the other nodes was offline during the move, and one is new.
  const all = [first, node(outdatedSources), node()];
  await expectRecords(all, 'blog@n1,shop@n2,wiki@n1 disputed: shop');
  const deciding = withLastKnownRecords(kv, undefined, first.sources);
  await setMaintained(deciding, 'wiki', '{}', signal);
  const maintained = ['maintenance/shop', 'maintenance/wiki'];
  await vi.waitFor(
    () => expect(all.map((each) => each.sources()?.maintenance)).toEqual(all.map(() => maintained)),
    20_000,
  );

  await kv.remove('app/blog');
  await kv.remove('app/shop');
  await expectRecords(all, 'blog@n1,shop@n2,wiki@n1 disputed: blog,shop');
  const known = withLastKnownRecords(kv);
  await vi.waitFor(async () => expect(await known.list('app/')).toHaveLength(3), 20_000);

  const holder = { node: 'n1', operation: 'deploy', requestId: 'r', since: '' };
  // The record has no commit, so the master is not surveyed and needs no fake.
  const deps = { kv: known } as unknown as Parameters<typeof restoreKnownRecord>[0];
  const lock = await createLocks(consul.client).acquire('lock/app/shop', holder, { wait: false, signal });
  await vi.waitFor(async () => expect(await restoreKnownRecord(deps, 'shop', lock)).toBe(true), 20_000);
  await expectRecords(all, 'blog@n1,shop@n2,wiki@n1 disputed: blog');
  await lock.release();
  await kv.transaction([
    { op: 'set', key: 'covey/known/blog', value: formatLastKnown({ destroyed: Number.MAX_SAFE_INTEGER }) },
  ]);
  await expectRecords(all, 'shop@n2,wiki@n1 disputed: ');
}, 120_000);

it("accepts the lock holder's fencing number on a node that saw higher numbers from an earlier Consul", async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-fences-'));
  try {
    await (await openFences(state)).pass('wiki', 1_000_000);
    const lockIndex = async (app: string) =>
      (await kv.get(`lock/app/${app}`, { consistent: true }))?.modifyIndex;
    const fences = await openFences(state, { lockIndex, logger });
    const locks = createLocks(consul.client);
    const acquire = () =>
      locks.acquire(
        'lock/app/wiki',
        { node: 'n1', operation: 'deploy', requestId: 'r', since: '' },
        { wait: false, signal },
      );
    const before = await acquire();
    await fences.pass('wiki', before.fence);
    await before.release();
    const now = await acquire();
    await fences.pass('wiki', now.fence);
    await expect(fences.pass('wiki', before.fence)).rejects.toMatchObject({ code: 'refused' });
    await expect(fences.pass('wiki', 1_000_000)).rejects.toMatchObject({ code: 'refused' });
    await now.release();
  } finally {
    await rm(state, { recursive: true });
  }
}, 60_000);
