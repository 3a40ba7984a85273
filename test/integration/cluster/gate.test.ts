import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { formatKnown, nextRevision } from '../../../src/app/known.ts';
import { followSources } from '../../../src/cluster/follow.ts';
import { createGate, withKnown } from '../../../src/cluster/gate.ts';
import type { Sources } from '../../../src/cluster/view.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createMembers } from '../../../src/consul/members.ts';
import { openFences } from '../../../src/engine/guards/fences.ts';
import { restoreKnownRecord } from '../../../src/engine/operations/known-record.ts';
import { setMaintained } from '../../../src/handlers/apps/maintenance.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { consul, kv, useConsul } from '../../support/one-consul.ts';

const logger = createLogger({ level: 'silent' });
const ending = new AbortController();
const { signal } = ending;
useConsul();
afterAll(() => ending.abort());

const record = (master: string, revision = nextRevision(Date.now(), undefined)) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, revision });

/** What a node goes by, as it follows Consul. */
function node(remembered?: Sources): { now(): string; sources(): Sources | undefined } {
  const gate = createGate({ kv, logger, signal }, remembered);
  let newest: Sources | undefined;
  void followSources({ kv, members: createMembers(consul.client), logger }, signal, (said) => {
    newest = gate(said);
  });
  const masters = () => newest?.apps.map(({ key, value }) => `${key.slice(4)}@${JSON.parse(value).master}`);
  return {
    now: () => `${masters()} disputed: ${newest?.disputes?.map(({ app }) => app)}`,
    sources: () => newest,
  };
}

const goBy = (nodes: readonly ReturnType<typeof node>[], expected: string) =>
  vi.waitFor(() => expect(nodes.map((each) => each.now())).toEqual(nodes.map(() => expected)), 20_000);

/** `consul snapshot save` and `restore`. */
const backupUrl = () => `http://127.0.0.1:${consul.port}/v1/snapshot`;

it('keeps what runs through an older backup and the loss of all records, until an operation writes', async () => {
  await kv.put('app/blog', record('n1'));
  await kv.put('app/shop', record('n1'));
  const first = node();
  await goBy([first], 'blog@n1,shop@n1 disputed: ');
  const asOfOld = first.sources();
  const backup = await (await fetch(backupUrl())).arrayBuffer();
  await kv.put('app/shop', record('n2'));
  await goBy([first], 'blog@n1,shop@n2 disputed: ');
  await setMaintained(kv, 'shop', '{}', signal);
  await vi.waitFor(() => expect(first.sources()?.maintenance).toEqual(['maintenance/shop']), 20_000);

  const restored = await fetch(backupUrl(), { method: 'PUT', body: backup });
  expect(restored.status).toBe(200);
  // Who waits for a change hears of it by the next one, or half a minute later.
  await kv.put('app/wiki', record('n1'));
  // of the others one was away during the move, and one is new
  const all = [first, node(asOfOld), node()];
  await goBy(all, 'blog@n1,shop@n2,wiki@n1 disputed: shop');
  const deciding = withKnown(kv, undefined, first.sources);
  await setMaintained(deciding, 'wiki', '{}', signal);
  const maintained = ['maintenance/shop', 'maintenance/wiki'];
  await vi.waitFor(
    () => expect(all.map((each) => each.sources()?.maintenance)).toEqual(all.map(() => maintained)),
    20_000,
  );

  await kv.remove('app/blog');
  await kv.remove('app/shop');
  await goBy(all, 'blog@n1,shop@n2,wiki@n1 disputed: blog,shop');
  const known = withKnown(kv);
  await vi.waitFor(async () => expect(await known.list('app/')).toHaveLength(3), 20_000);

  const holder = { node: 'n1', operation: 'deploy', requestId: 'r', since: '' };
  // Without a commit nobody is asked of a release.
  const deps = { kv: known } as unknown as Parameters<typeof restoreKnownRecord>[0];
  const lock = await createLocks(consul.client).acquire('lock/app/shop', holder, { wait: false, signal });
  await vi.waitFor(async () => expect(await restoreKnownRecord(deps, 'shop', lock)).toBe(true), 20_000);
  await goBy(all, 'blog@n1,shop@n2,wiki@n1 disputed: blog');
  await lock.release();
  await kv.transaction([
    { op: 'set', key: 'covey/known/blog', value: formatKnown({ destroyed: Number.MAX_SAFE_INTEGER }) },
  ]);
  await goBy(all, 'shop@n2,wiki@n1 disputed: ');
}, 120_000);

it('lets who holds the lock work on a node that has seen a Consul that counted further', async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-fences-'));
  try {
    await (await openFences(state)).pass('wiki', 1_000_000);
    const lockIndex = async (app: string) =>
      (await kv.get(`lock/app/${app}`, { consistent: true }))?.modifyIndex;
    const fences = await openFences(state, { lockIndex, logger });
    const locks = createLocks(consul.client);
    const take = () =>
      locks.acquire(
        'lock/app/wiki',
        { node: 'n1', operation: 'deploy', requestId: 'r', since: '' },
        { wait: false, signal },
      );
    const before = await take();
    await fences.pass('wiki', before.fence);
    await before.release();
    const now = await take();
    await fences.pass('wiki', now.fence);
    await expect(fences.pass('wiki', before.fence)).rejects.toMatchObject({ code: 'refused' });
    await expect(fences.pass('wiki', 1_000_000)).rejects.toMatchObject({ code: 'refused' });
    await now.release();
  } finally {
    await rm(state, { recursive: true });
  }
}, 60_000);
