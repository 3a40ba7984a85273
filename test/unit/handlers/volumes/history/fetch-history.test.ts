import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseRecord } from '../../../../../src/app/record.ts';
import type { Step } from '../../../../../src/engine/plan.ts';
import {
  fetchHistory,
  type HistoryFetchDeps,
} from '../../../../../src/handlers/volumes/history/fetch-history.ts';
import { historyJobs } from '../../../../../src/handlers/volumes/history/history-jobs.ts';
import { openPastSnapshots } from '../../../../../src/handlers/volumes/history/past-snapshots.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { openReplicationStates } from '../../../../../src/volumes/replicas.ts';
import { assertSnapshotName, formatSnapshotName } from '../../../../../src/volumes/snapshot-name.ts';
import { fakePeers } from '../../../../support/peers.ts';
import { viewOfRecords } from '../../../../support/records.ts';

const { signal } = new AbortController();
const logger = createLogger({ level: 'silent' });
const start = Date.now();
const ago = (minutes: number) => formatSnapshotName('shop_db', (start - minutes * 60_000) * 1000 + 1);
const fields = { repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', volumes: ['shop_db'] };
const app = { name: 'shop', record: parseRecord('shop', JSON.stringify(fields)) };

/** Returns the master n1, whose slave is n2. n3 is a former master. */
async function master() {
  const state = await mkdtemp(path.join(tmpdir(), 'covey-history-'));
  onTestFinished(() => rm(state, { recursive: true }));
  const world = {
    on: { n1: [ago(1)], n2: [ago(1), ago(10)], n3: [ago(10), ago(20)] } as Record<string, string[]>,
    received: [] as string[],
    common: ago(1),
    freeShare: 0.5,
    fence: 1,
    beforeSend: async (_node: string, _signal: AbortSignal): Promise<unknown> => undefined,
    sent: [] as string[],
  };
  const run = async ({ node, action }: Step, options: { signal: AbortSignal }) => {
    await world.beforeSend(node, options.signal);
    const name = (action.kind === 'send' && action.snapshots?.shop_db) || '';
    world.on.n1?.push(name);
    world.sent.push(`${name} from ${node}`);
  };
  const subvolumeOf = (name: string) => ({
    readonly: true,
    receivedUuid: world.received.includes(name) ? 'uuid' : null,
  });
  const deps = {
    node: 'n1',
    logger,
    kv: { get: async () => undefined },
    timeouts: { observe: 1_000 },
    members: async () => Object.keys(world.on).map((name) => ({ name, address: '', state: 'alive' })),
    peer: fakePeers({ Snapshots: async (node) => ({ snapshots: world.on[node] ?? [] }) }),
    fenceWithoutLock: async () => world.fence,
    performerFor: () => ({ run }),
    store: {
      snapshots: async () =>
        world.on.n1?.map((name) => ({ ...assertSnapshotName(name), subvolume: subvolumeOf(name) })),
    },
    pins: { common: () => [world.common] },
    replicas: await openReplicationStates(state, logger),
    freeShare: async () => world.freeShare,
  } as unknown as HistoryFetchDeps;
  const past = await openPastSnapshots(state, logger);
  return {
    world,
    deps: { ...deps, past },
    fetch: () => fetchHistory({ ...deps, past }, { app, others: [] }, signal),
    fetchAfterRestart: async () =>
      fetchHistory({ ...deps, past: await openPastSnapshots(state, logger) }, { app, others: [] }, signal),
  };
}

const untilAborted = (until: AbortSignal) =>
  new Promise((_, reject) => until.addEventListener('abort', () => reject(until.reason)));

it('fetches each missing snapshot once, from the slave if it has the snapshot', async () => {
  const { world, fetch } = await master();
  await fetch();
  await fetch();
  expect(world.sent).toEqual([`${ago(10)} from n2`, `${ago(20)} from n3`]);
});

it('fetches a long history in several turns', async () => {
  const { world, deps } = await master();
  const turn = () => fetchHistory(deps, { app, others: [], turnMs: 0 }, signal);
  expect([(await turn()).isFinished, world.sent.length]).toEqual([false, 1]);
  expect([(await turn()).isFinished, world.sent.length]).toEqual([true, 2]);
});

it('uses another node if the first one cannot send the snapshot', async () => {
  const { world, fetch } = await master();
  world.beforeSend = async (node) => node === 'n2' && Promise.reject(new CoveyError('failed', 'I/O error.'));
  await fetch();
  expect(world.sent).toEqual([`${ago(10)} from n3`, `${ago(20)} from n3`]);
});

it('does not fetch a snapshot again that a user has deleted, even after a restart', async () => {
  const { world, fetch, fetchAfterRestart } = await master();
  await fetch();
  world.on.n1 = [ago(1), ago(20)];
  await fetchAfterRestart();
  expect(world.on.n1).toEqual([ago(1), ago(20)]);
});

it('fetches the history again after the node has lost all snapshots', async () => {
  const { world, fetch } = await master();
  await fetch();
  world.on.n1 = [ago(0)];
  await fetch();
  expect(world.on.n1).toEqual([ago(0), ago(1), ago(10), ago(20)]);
});

it.each([
  ['an operation starts', { fence: 2 }, 'cancelled'],
  ['the store fills up', { freeShare: 0.1 }, 'refused'],
])('aborts a running transfer if %s', async (_, change, code) => {
  const { world, fetch } = await master();
  world.beforeSend = (_node, until) => {
    Object.assign(world, change);
    return until.aborted ? Promise.reject(until.reason) : untilAborted(until);
  };
  await expect(fetch()).rejects.toMatchObject({ code });
  expect(world.sent).toEqual([]);
});

it('requests a replication for its own snapshot that is later than the replica, but not for a received one', async () => {
  const { world, deps, fetch } = await master();
  Object.assign(world, { common: ago(30), received: [ago(1), ago(10), ago(20)] });
  await fetch();
  expect(deps.replicas.of('shop_db', 'n2').pending).toBeNull();
  world.on.n1?.push(ago(0));
  await fetch();
  expect(deps.replicas.of('shop_db', 'n2').pending).toEqual({ snapshot: ago(0), at: start });
});

it('reports an app whose history cannot be copied, until a run succeeds', async () => {
  const { world, deps } = await master();
  const jobs = historyJobs({
    ...deps,
    insecure: false,
    gossip: { states: () => new Map(), members: () => [] },
  });
  const listed = async () => (await jobs.jobs(viewOfRecords(new Map([['shop', fields]]))))[0];
  world.freeShare = 0.1;
  for (let attempt = 0; attempt < 3; attempt++)
    await expect((await listed())?.run(signal)).rejects.toMatchObject({ code: 'refused' });
  expect((await jobs.check.run(signal)).apps).toMatchObject([{ app: 'shop', reason: 'history-not-copied' }]);
  world.freeShare = 0.5;
  expect(await (await listed())?.run(signal)).toBe('done');
  expect((await jobs.check.run(signal)).state).toBe('ok');
  expect((await listed())?.due).toBeGreaterThan(Date.now() + 60_000);
});

it('retries soon while Consul has no leader, and reports nothing about the app', async () => {
  const { deps } = await master();
  const jobs = historyJobs({
    ...deps,
    members: () => Promise.reject(new CoveyError('unavailable', 'Consul has no leader.')),
    insecure: false,
    gossip: { states: () => new Map(), members: () => [], consulHasLeader: () => false },
  });
  const [job] = await jobs.jobs(viewOfRecords(new Map([['shop', fields]])));
  for (let attempt = 0; attempt < 3; attempt++) expect(await job?.run(signal)).toBe('soon');
  expect((await jobs.check.run(signal)).state).toBe('ok');
});
