import { describe, expect, it } from 'vitest';
import { recordSchema } from '../../../../src/app/record.ts';
import { formatReleases, parseReleases } from '../../../../src/app/releases.ts';
import { createRecordGate, withLastKnownRecords } from '../../../../src/cluster/gate.ts';
import { viewOf } from '../../../../src/cluster/view.ts';
import type { Lock } from '../../../../src/consul/lock.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import { loadDestroyedRevision, restoreKnownRecord } from '../../../../src/engine/operations/known-record.ts';
import { recoverOperation } from '../../../../src/engine/operations/recover.ts';
import type { Action, Plan, Step } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import { recordsHandler, settleRecordsHandler } from '../../../../src/handlers/operations/disputes.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { statusFrom } from '../../../support/status.ts';

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();
const call = { signal, caller: { name: 'ann', role: 'operator' } } as Parameters<
  ReturnType<typeof recordsHandler>
>[1];
const record = (revision: number, master: string, more: object = {}) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, revision, ...more });

/**
 * Maps each node to its live volumes and to those of which it has a snapshot (`kept`). A node that
 * is not listed is unreachable.
 */
type Data = Record<string, { live?: string[]; kept?: string[] }>;

/**
 * Fakes a node whose last known records have `shop` and `blog` on n2. Consul has an older record of
 * `shop`, with a journal, and no record of `blog`.
 */
async function setUpConflicts({
  isThere = true,
  more = {},
  data = {},
}: {
  isThere?: boolean;
  more?: object;
  data?: Data;
} = {}) {
  const consulKv = fakeKv();
  const gate = createRecordGate({ kv: consulKv, logger, signal }, undefined);
  const readView = async () => {
    const [apps, known] = [await consulKv.list('app/'), await consulKv.list('covey/known/')];
    return viewOf(gate({ apps, known, maintenance: [], members: [] }));
  };
  for (const app of ['blog', 'shop']) consulKv.write(`app/${app}`, record(5, 'n2', more));
  await readView();
  consulKv.write('app/shop', record(3, 'n1', more));
  consulKv.write('covey/journal/shop', 'of the backup');
  await consulKv.remove('app/blog');
  let view = await readView();
  const locked: string[] = [];
  const done: [node: string, action: Action][] = [];
  const lock = {
    guard: { op: 'check-session', key: 'lock', session: 's' },
    signal,
    release: async () => undefined,
  };
  const deps = fakeContext({
    node: 'n1',
    logger,
    kv: withLastKnownRecords(consulKv),
    deployRoot: '/deploy',
    members: async () => [
      { name: 'n1', address: '', state: isThere ? 'alive' : 'failed' },
      { name: 'n2', address: '', state: 'alive' },
    ],
    memory: {
      members: () => [],
      view: () => view,
      nodes: () => [],
      isConsulReachable: () => true,
      consulHasLeader: () => true,
      lease: () => undefined,
      follows: () => new Map(),
      backups: () => undefined,
      async *changes() {
        view = await readView();
        yield;
      },
    },
    acquire: async (key: string) => {
      locked.push(key);
      return lock;
    },
    timeouts: { examine: 1_000 },
    fenceWithoutLock: async () => 1,
    performerFor: () => ({
      run: async ({ node, action }: Step) => {
        const found = data[node];
        if (found === undefined) throw new CoveyError('unavailable', `${node} does not answer`);
        done.push([node, action]);
        const requested = action.kind === 'survey' ? action.volumes : [];
        const has = (names: string[] = []) => requested.filter((volume) => names.includes(volume));
        const replicas = has(found.kept).map((volume) => [volume, { snapshot: `${volume}@then`, at: 7 }]);
        return {
          volumes: has(found.live),
          images: { 'shop:1': 'sha256:2' },
          running: true,
          replicas: Object.fromEntries(replicas),
          containers: [container],
          holds: false,
          creates: false,
        };
      },
    }),
  });
  while ((await consulKv.list('covey/known/')).length < 2) await new Promise(setImmediate);
  view = await readView();
  return { consulKv, deps: { ...deps, consulKv }, readView, locked, done, lock: lock as unknown as Lock };
}

const container = {
  id: 'c',
  service: 'web',
  name: 'shop-web-1',
  image: 'shop:1',
  imageId: 'sha256:2',
  spare: false,
  lasting: false,
};

const textOf = async (kv: ReturnType<typeof fakeKv>, key: string) => (await kv.get(key))?.value;

it("lists the last known and Consul's record of each app, and reports them in the status", async () => {
  const { deps } = await setUpConflicts();
  const [n1, n2] = ['n1', 'n2'].map((master) => ({ master, slave: '', commit: '', deployDate: '' }));
  expect(await recordsHandler(deps)({}, call)).toEqual({
    records: [
      { app: 'blog', known: n2, consul: null, volumes: [] },
      { app: 'shop', known: n2, consul: n1, volumes: [] },
    ],
  });
  const { problems } = await statusFrom(deps.memory);
  expect(problems).toEqual(
    expect.arrayContaining([
      expect.stringContaining(
        'Consul has no record of blog. The nodes use the last known record (master n2).',
      ),
      expect.stringContaining(
        'Consul has an older record of shop (master n1). The nodes use the last known record (master n2).',
      ),
    ]),
  );
});

it('restores the last known records verbatim', async () => {
  const { consulKv, deps, readView, locked } = await setUpConflicts();
  const reply = await settleRecordsHandler(deps)({ apps: [], accept: false }, call);
  expect(reply.records?.map(({ app }) => app)).toEqual(['blog', 'shop']);
  expect(locked).toEqual(['lock/app/blog', 'lock/app/shop']);
  for (const app of ['blog', 'shop']) expect(await textOf(consulKv, `app/${app}`)).toBe(record(5, 'n2'));
  expect([await consulKv.list('covey/known/'), await consulKv.list('covey/journal/')]).toEqual([[], []]);
  expect((await readView()).disputes).toBeUndefined();
  expect(await textOf(consulKv, 'covey/history/shop')).toContain('"records restore"');
});

describe("right after a restore of Consul, which the node's watch has not noticed", () => {
  async function restoreUnnoticed() {
    const { consulKv, deps } = await setUpConflicts();
    await settleRecordsHandler(deps)({ apps: [], accept: false }, call);
    const remembered = await consulKv.list('app/');
    consulKv.write('app/shop', record(3, 'n1'));
    expect(deps.memory.view().disputes).toBeUndefined();
    return { ...deps, kv: withLastKnownRecords(consulKv, () => remembered) };
  }

  it('lists the conflict', async () => {
    expect(await recordsHandler(await restoreUnnoticed())({}, call)).toMatchObject({
      records: [{ app: 'shop', known: { master: 'n2' }, consul: { master: 'n1' } }],
    });
  });

  it('restores the last known record', async () => {
    const deps = await restoreUnnoticed();
    await settleRecordsHandler(deps)({ apps: [], accept: false }, call);
    expect(await textOf(deps.consulKv, 'app/shop')).toBe(record(5, 'n2'));
  });
});

it('fails instead of reporting no conflict if Consul has no leader', async () => {
  const { consulKv, deps } = await setUpConflicts();
  const noLeader = new CoveyError('unavailable', 'Consul has no leader (no quorum).');
  const leaderless = { ...deps, consulKv: { ...consulKv, list: () => Promise.reject(noLeader) } };
  await expect(recordsHandler(leaderless)({}, call)).rejects.toBe(noLeader);
  await expect(settleRecordsHandler(leaderless)({ apps: [], accept: false }, call)).rejects.toBe(noLeader);
});

describe("restoring a record whose release is newer than Consul's backup", () => {
  const more = { deploy_id: 'new', commit: 'c2', deploy_date: '2026-01-02T000000.000000' };
  const of = (id: string, commit: string, master: string) => ({
    repo_url: 'r',
    branch: 'b',
    master,
    deploy_id: id,
    commit,
  });
  const images = { node: 'n1', ids: { 'shop:1': 'sha256:1' } };
  const storedReleases = formatReleases([
    { record: recordSchema.parse(of('old', 'c1', 'n1')), images, ended: null },
  ]);
  const restored = async (data: Data) => {
    const all = await setUpConflicts({ more, data });
    all.consulKv.write('covey/releases/shop', storedReleases);
    await settleRecordsHandler(all.deps)({ apps: ['shop'], accept: false }, call);
    expect(await textOf(all.consulKv, 'app/shop')).toBe(record(5, 'n2', more));
    return { ...all, releases: await textOf(all.consulKv, 'covey/releases/shop') };
  };

  it('adds the release with its running images', async () => {
    const { releases, done } = await restored({ n2: {} });
    const ended = { at: Date.UTC(2026, 0, 2), snapshots: {} };
    expect(parseReleases('', releases ?? '')).toMatchObject([
      { record: { deploy_id: 'old' }, images, ended },
      {
        record: { deploy_id: 'new', master: 'n2' },
        images: { node: 'n2', ids: { 'shop:1': 'sha256:2' }, services: { web: 'sha256:2' } },
        ended: null,
      },
    ]);
    expect(done.map(([node, { kind }]) => `${kind}@${node}`)).toEqual(['survey@n2']);
  });

  it('restores the record without the release if the master is unreachable', async () => {
    expect((await restored({})).releases).toBe(storedReleases);
  });
});

it("accepts Consul's record of only the named app, and no node reverts to the old record", async () => {
  const { consulKv, deps, readView } = await setUpConflicts();
  await settleRecordsHandler(deps)({ apps: ['shop'], accept: true }, call);
  let now = await readView();
  expect(now.apps).toMatchObject([{ name: 'blog' }, { name: 'shop', record: { master: 'n1' } }]);
  expect(now.disputes).toMatchObject([{ app: 'blog' }]);
  // A node that was down and has only the previously known record.
  const late = createRecordGate(
    { kv: consulKv, logger, signal },
    { apps: [{ key: 'app/shop', value: record(5, 'n2'), modifyIndex: 900 }], maintenance: [], members: [] },
  );
  const sources = { apps: await consulKv.list('app/'), known: [], maintenance: [], members: [] };
  expect(late(sources)).toMatchObject({ disputes: [], apps: [{ key: 'app/shop' }] });
  await settleRecordsHandler(deps)({ apps: ['blog'], accept: true }, call);
  now = await readView();
  expect([now.apps.map(({ name }) => name), now.disputes]).toEqual([['shop'], undefined]);
  expect(await loadDestroyedRevision(deps, 'blog', signal)).toBe(5);
});

it("changes nothing if one app has no conflict, or if Consul's record has changed since", async () => {
  const { consulKv, deps } = await setUpConflicts();
  const before = new Map(consulKv.entries);
  await expect(
    settleRecordsHandler(deps)({ apps: ['blog', 'wiki'], accept: true }, call),
  ).rejects.toMatchObject({
    code: 'not-found',
  });
  expect(consulKv.entries).toEqual(before);
  const acquire: typeof deps.acquire = (...args) => {
    consulKv.write('app/shop', record(4, 'n3'));
    return deps.acquire(...args);
  };
  const settle = settleRecordsHandler({ ...deps, acquire });
  await expect(settle({ apps: ['shop'], accept: true }, call)).rejects.toMatchObject({
    code: 'conflict',
  });
  expect(await textOf(consulKv, 'app/shop')).toBe(record(4, 'n3'));
  // A restore works whatever Consul has now, because the last known record is unchanged.
  await settleRecordsHandler(deps)({ apps: ['shop'], accept: false }, call);
  expect(await textOf(consulKv, 'app/shop')).toBe(record(5, 'n2'));
});

it("rejects Consul's record if its master is not alive", async () => {
  const { consulKv, deps } = await setUpConflicts({ isThere: false });
  const before = new Map(consulKv.entries);
  await expect(settleRecordsHandler(deps)({ apps: [], accept: true }, call)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('Cannot use n1 as the master: Consul reports the node as'),
  });
  expect(consulKv.entries).toEqual(before);
});

describe('accepting a record that names another master', () => {
  const more = { volumes: ['db', 'files', 'never-made'], outside: { volumes: ['cache'] } };
  const n2 = { live: ['db', 'files', 'cache'] };
  const of = async (data: Data) => {
    const { consulKv, deps } = await setUpConflicts({ more, data });
    const before = new Map(consulKv.entries);
    const { records: all = [] } = await recordsHandler(deps)({}, call);
    const accepted = settleRecordsHandler(deps)({ apps: ['shop'], accept: true }, call);
    return { before, consulKv, accepted, shop: all.find(({ app }) => app === 'shop') };
  };

  it("lists that node's data, and succeeds if it has each volume live or as a snapshot", async () => {
    const { accepted, consulKv, shop } = await of({
      n1: { live: ['cache', 'files'], kept: ['db', 'files'] },
      n2,
    });
    expect(shop?.volumes).toEqual([
      { volume: 'db', live: false, newest: 'db@then', newestAt: 7 },
      { volume: 'files', live: true, newest: 'files@then', newestAt: 7 },
      { volume: 'cache', live: true, newest: '', newestAt: 0 },
    ]);
    await accepted;
    expect(await textOf(consulKv, 'app/shop')).toContain('"master": "n1"');
  });

  it.each([
    ['a replicated volume', { live: ['cache'], kept: ['db'] }, 'files'],
    ['a volume that is not replicated', { kept: ['db', 'files'] }, 'cache'],
  ])('is rejected if that node lacks %s', async (_what, n1, missing) => {
    const { accepted, consulKv, before } = await of({ n1, n2 });
    await expect(accepted).rejects.toMatchObject({
      code: 'refused',
      message: `Consul's record of shop names n1 as the master, but that node has neither a live copy nor a snapshot of volume ${missing}.`,
      hint: expect.stringContaining(
        '`covey cluster records restore shop`, then `covey move shop --to n1 --same-commit`',
      ),
    });
    expect(consulKv.entries).toEqual(before);
  });

  it('fails if that node is unreachable, or if it lacks a volume and the current master is unreachable', async () => {
    const unreachable = await of({ n2 });
    expect(unreachable.shop).toMatchObject({ volumesProblem: 'n1 does not answer' });
    await expect(unreachable.accepted).rejects.toMatchObject({ code: 'unavailable' });
    const alone = await of({ n1: { kept: ['db', 'files'], live: ['cache'] } });
    await expect(alone.accepted).rejects.toMatchObject({ message: expect.stringContaining('never-made') });
    for (const { consulKv, before } of [unreachable, alone]) expect(consulKv.entries).toEqual(before);
  });
});

it('restores the last known record once before an operation', async () => {
  const { consulKv, deps, lock } = await setUpConflicts();
  expect(await restoreKnownRecord(deps, 'shop', lock)).toBe(true);
  expect(await textOf(consulKv, 'app/shop')).toBe(record(5, 'n2'));
  expect(await restoreKnownRecord(deps, 'shop', lock)).toBe(false);
  expect(await restoreKnownRecord(deps, 'new', lock)).toBe(false);
});

it('recovery drops a journal from an older backup even before a node has published the conflict', async () => {
  const consulKv = fakeKv();
  consulKv.write('app/shop', record(5, 'n2'));
  const remembered = await consulKv.list('app/');
  consulKv.write('app/shop', record(3, 'n1'));
  const action = {
    kind: 'stop',
    folder: '/deploy/shop-x',
    project: 'shop',
    images: {},
    running: true,
  } as const;
  const steps = [{ id: 'stop@n1', node: 'n1', title: 'stop', afterCommit: false, action }];
  const plan = { app: 'shop', operation: 'deploy', steps, warnings: [] } satisfies Plan;
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'n1', plan });
  consulKv.write('covey/journal/shop', JSON.stringify({ ...entry, begun: ['stop@n1'] }));
  const undone: string[] = [];
  const performer: Performer = {
    run: async () => undefined,
    undo: async ({ id }) => void undone.push(id),
  };
  const deps = fakeContext({
    node: 'n1',
    logger,
    kv: withLastKnownRecords(consulKv, () => remembered),
    timeouts: { undo: 1_000 },
    members: async () => [{ name: 'n1', address: '', state: 'alive' }],
  });
  const lock = { guard: { op: 'check-session', key: 'lock', session: 's' }, signal } as unknown as Lock;
  const options = { app: 'shop', waitsForAllNodes: true, isMasterLost: false, onChange: () => undefined };
  await recoverOperation(deps, { ...options, lock, performer, logger });
  expect([undone, await consulKv.list('covey/journal/')]).toEqual([[], []]);
});
