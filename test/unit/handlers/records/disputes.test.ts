import { describe, expect, it } from 'vitest';
import { recordSchema } from '../../../../src/app/record.ts';
import { formatReleases, parseReleases } from '../../../../src/app/releases.ts';
import { createGate, withKnown } from '../../../../src/cluster/gate.ts';
import { viewOf } from '../../../../src/cluster/view.ts';
import type { Lock } from '../../../../src/consul/lock.ts';
import { newEntry } from '../../../../src/engine/journal.ts';
import { lastDestroyed, restoreKnownRecord } from '../../../../src/engine/operations/known-record.ts';
import { recover } from '../../../../src/engine/operations/recover.ts';
import type { Action, Plan, Step } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { records, settleRecords } from '../../../../src/handlers/records/disputes.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { APP_KEY_PREFIXES } from '../../../support/app-keys.ts';
import { plainKv } from '../../../support/plain-kv.ts';
import { statusFrom } from '../../../support/status.ts';

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();
const call = { signal, caller: { name: 'ann', role: 'operator' } } as Parameters<
  ReturnType<typeof records>
>[1];
const record = (revision: number, master: string, more: object = {}) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, revision, ...more });

/**
 * Node -> the volumes that it has, and those that it has a snapshot of. One that is not named does
 * not answer.
 */
type Data = Record<string, { live?: string[]; kept?: string[] }>;

/**
 * A node that knows `shop` and `blog` on n2; Consul has an older record of the first, with a
 * journal, and none of the second.
 */
async function contradicted({
  isThere = true,
  more = {},
  data = {},
}: {
  isThere?: boolean;
  more?: object;
  data?: Data;
} = {}) {
  const said = plainKv();
  const gate = createGate({ kv: said, logger, signal }, undefined);
  const look = async () => {
    const [apps, known] = [await said.list('app/'), await said.list('covey/known/')];
    return viewOf(gate({ apps, known, maintenance: [], members: [] }));
  };
  for (const app of ['blog', 'shop']) said.write(`app/${app}`, record(5, 'n2', more));
  await look();
  said.write('app/shop', record(3, 'n1', more));
  said.write('covey/journal/shop', 'of the backup');
  await said.remove('app/blog');
  let view = await look();
  const locked: string[] = [];
  const done: [node: string, action: Action][] = [];
  const lock = {
    guard: { op: 'check-session', key: 'lock', session: 's' },
    signal,
    release: async () => undefined,
  };
  const deps = {
    node: 'n1',
    logger,
    kv: withKnown(said),
    deployRoot: '/deploy',
    members: async () => [
      { name: 'n1', address: '', state: isThere ? 'alive' : 'failed' },
      { name: 'n2', address: '', state: 'alive' },
    ],
    memory: {
      members: () => [],
      view: () => view,
      nodes: () => [],
      consulAnswers: () => true,
      consulHasLeader: () => true,
      follows: () => new Map(),
      backups: () => undefined,
      async *changes() {
        view = await look();
        yield;
      },
    },
    acquire: async (key: string) => {
      locked.push(key);
      return lock;
    },
    bounds: { examine: 1_000 },
    fenceOfNobody: async () => 1,
    appKeyPrefixes: APP_KEY_PREFIXES,
    performerFor: () => ({
      run: async ({ node, action }: Step) => {
        const found = data[node];
        if (found === undefined) throw new CoveyError('unavailable', `${node} does not answer`);
        done.push([node, action]);
        const asked = action.kind === 'survey' ? action.volumes : [];
        const has = (names: string[] = []) => asked.filter((volume) => names.includes(volume));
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
  } as unknown as Deps;
  while ((await said.list('covey/known/')).length < 2) await new Promise(setImmediate);
  view = await look();
  return { said, deps, look, locked, done, lock: lock as unknown as Lock };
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

const textOf = async (kv: ReturnType<typeof plainKv>, key: string) => (await kv.get(key))?.value;

it('tells of each what counts and what Consul has, in covey status too', async () => {
  const { deps } = await contradicted();
  const [n1, n2] = ['n1', 'n2'].map((master) => ({ master, slave: '', commit: '', deployDate: '' }));
  expect(await records(deps)({}, call)).toEqual({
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

it('writes the last known records back, word for word', async () => {
  const { said, deps, look, locked } = await contradicted();
  const reply = await settleRecords(deps)({ apps: [], accept: false }, call);
  expect(reply.records?.map(({ app }) => app)).toEqual(['blog', 'shop']);
  expect(locked).toEqual(['lock/app/blog', 'lock/app/shop']);
  for (const app of ['blog', 'shop']) expect(await textOf(said, `app/${app}`)).toBe(record(5, 'n2'));
  expect([await said.list('covey/known/'), await said.list('covey/journal/')]).toEqual([[], []]);
  expect((await look()).disputes).toBeUndefined();
  expect(await textOf(said, 'covey/history/shop')).toContain('"records restore"');
});

describe('the release of a record that came after the backup', () => {
  const more = { deploy_id: 'new', commit: 'c2', deploy_date: '2026-01-02T000000.000000' };
  const of = (id: string, commit: string, master: string) => ({
    repo_url: 'r',
    branch: 'b',
    master,
    deploy_id: id,
    commit,
  });
  const images = { node: 'n1', ids: { 'shop:1': 'sha256:1' } };
  const kept = formatReleases([{ record: recordSchema.parse(of('old', 'c1', 'n1')), images, ended: null }]);
  const restored = async (data: Data) => {
    const all = await contradicted({ more, data });
    all.said.write('covey/releases/shop', kept);
    await settleRecords(all.deps)({ apps: ['shop'], accept: false }, call);
    expect(await textOf(all.said, 'app/shop')).toBe(record(5, 'n2', more));
    return { ...all, releases: await textOf(all.said, 'covey/releases/shop') };
  };

  it('is written back with the images that run', async () => {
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

  it('waits for the next deploy where the master does not answer, and the record does not', async () => {
    expect((await restored({})).releases).toBe(kept);
  });
});

it("takes Consul's, for the named app alone, and then nobody goes back to what was known", async () => {
  const { said, deps, look } = await contradicted();
  await settleRecords(deps)({ apps: ['shop'], accept: true }, call);
  let now = await look();
  expect(now.apps).toMatchObject([{ name: 'blog' }, { name: 'shop', record: { master: 'n1' } }]);
  expect(now.disputes).toMatchObject([{ app: 'blog' }]);
  // a node that was away, and knows only the other one
  const late = createGate(
    { kv: said, logger, signal },
    { apps: [{ key: 'app/shop', value: record(5, 'n2'), modifyIndex: 900 }], maintenance: [], members: [] },
  );
  const sources = { apps: await said.list('app/'), known: [], maintenance: [], members: [] };
  expect(late(sources)).toMatchObject({ disputes: [], apps: [{ key: 'app/shop' }] });
  await settleRecords(deps)({ apps: ['blog'], accept: true }, call);
  now = await look();
  expect([now.apps.map(({ name }) => name), now.disputes]).toEqual([['shop'], undefined]);
  expect(await lastDestroyed(deps, 'blog', signal)).toBe(5);
});

it('changes nothing where one of the apps is not disputed, or its record has changed since', async () => {
  const { said, deps } = await contradicted();
  const before = new Map(said.entries);
  await expect(settleRecords(deps)({ apps: ['blog', 'wiki'], accept: true }, call)).rejects.toMatchObject({
    code: 'not-found',
  });
  expect(said.entries).toEqual(before);
  said.write('app/shop', record(4, 'n3'));
  await expect(settleRecords(deps)({ apps: ['shop'], accept: true }, call)).rejects.toMatchObject({
    code: 'conflict',
  });
  expect(await textOf(said, 'app/shop')).toBe(record(4, 'n3'));
  // whatever is there instead, the last known one is the same
  await settleRecords(deps)({ apps: ['shop'], accept: false }, call);
  expect(await textOf(said, 'app/shop')).toBe(record(5, 'n2'));
});

it("does not take Consul's where its master is not there: the one that runs the app would clear it", async () => {
  const { said, deps } = await contradicted({ isThere: false });
  const before = new Map(said.entries);
  await expect(settleRecords(deps)({ apps: [], accept: true }, call)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('Cannot use n1 as the master: Consul reports the node as'),
  });
  expect(said.entries).toEqual(before);
});

describe('the data of an app that Consul has on another node', () => {
  const more = { volumes: ['db', 'files', 'never-made'], outside: { volumes: ['cache'] } };
  const n2 = { live: ['db', 'files', 'cache'] };
  const of = async (data: Data) => {
    const { said, deps } = await contradicted({ more, data });
    const before = new Map(said.entries);
    const { records: all = [] } = await records(deps)({}, call);
    const accepted = settleRecords(deps)({ apps: ['shop'], accept: true }, call);
    return { before, said, accepted, shop: all.find(({ app }) => app === 'shop') };
  };

  it('is told, and suffices as volumes or snapshots', async () => {
    const { accepted, said, shop } = await of({
      n1: { live: ['cache', 'files'], kept: ['db', 'files'] },
      n2,
    });
    expect(shop?.volumes).toEqual([
      { volume: 'db', live: false, newest: 'db@then', newestAt: 7 },
      { volume: 'files', live: true, newest: 'files@then', newestAt: 7 },
      { volume: 'cache', live: true, newest: '', newestAt: 0 },
    ]);
    await accepted;
    expect(await textOf(said, 'app/shop')).toContain('"master": "n1"');
  });

  it.each([
    ['a replicated volume', { live: ['cache'], kept: ['db'] }, 'files'],
    ['one that is not replicated', { kept: ['db', 'files'] }, 'cache'],
  ])('is not given up where that node lacks %s', async (_what, n1, missing) => {
    const { accepted, said, before } = await of({ n1, n2 });
    await expect(accepted).rejects.toMatchObject({
      code: 'refused',
      message: `Consul's record of shop names n1 as the master, but that node has neither a live copy nor a snapshot of volume ${missing}.`,
      hint: expect.stringContaining('`covey records restore shop`, then `covey move shop --to n1`'),
    });
    expect(said.entries).toEqual(before);
  });

  it('nor where that node does not answer, or only it does and lacks some', async () => {
    const silent = await of({ n2 });
    expect(silent.shop).toMatchObject({ volumesProblem: 'n1 does not answer' });
    await expect(silent.accepted).rejects.toMatchObject({ code: 'unavailable' });
    const alone = await of({ n1: { kept: ['db', 'files'], live: ['cache'] } });
    await expect(alone.accepted).rejects.toMatchObject({ message: expect.stringContaining('never-made') });
    for (const { said, before } of [silent, alone]) expect(said.entries).toEqual(before);
  });
});

it('before an operation the last known record is written back, once', async () => {
  const { said, deps, lock } = await contradicted();
  expect(await restoreKnownRecord(deps, 'shop', lock)).toBe(true);
  expect(await textOf(said, 'app/shop')).toBe(record(5, 'n2'));
  expect(await restoreKnownRecord(deps, 'shop', lock)).toBe(false);
  expect(await restoreKnownRecord(deps, 'new', lock)).toBe(false);
});

it('drops the journal of an older backup that no node has told of yet', async () => {
  const said = plainKv();
  said.write('app/shop', record(5, 'n2'));
  const remembered = await said.list('app/');
  said.write('app/shop', record(3, 'n1'));
  const action = {
    kind: 'stop',
    folder: '/deploy/shop-x',
    project: 'shop',
    images: {},
    running: true,
  } as const;
  const steps = [{ id: 'stop@n1', node: 'n1', title: 'stop', afterCommit: false, action }];
  const plan = { app: 'shop', operation: 'deploy', steps, warnings: [] } satisfies Plan;
  const entry = newEntry({ requestId: 'r', coordinator: 'n1', plan });
  said.write('covey/journal/shop', JSON.stringify({ ...entry, begun: ['stop@n1'] }));
  const undone: string[] = [];
  const performer: Performer = {
    run: async () => undefined,
    undo: async ({ id }) => void undone.push(id),
  };
  const deps = {
    node: 'n1',
    logger,
    kv: withKnown(said, () => remembered),
    bounds: { undo: 1_000 },
    members: async () => [{ name: 'n1', address: '', state: 'alive' }],
  } as unknown as Deps;
  const lock = { guard: { op: 'check-session', key: 'lock', session: 's' }, signal } as unknown as Lock;
  const about = { app: 'shop', isAll: true, isMasterLost: false, onChange: () => undefined };
  await recover(deps, { ...about, lock, performer, logger });
  expect([undone, await said.list('covey/journal/')]).toEqual([[], []]);
});
