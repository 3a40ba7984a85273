import { randomBytes } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { NO_LIMITS } from '../../../../src/access/people.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { readApp } from '../../../../src/cluster/view.ts';
import {
  deleteSnapshotsHandler,
  nodeDeleteSnapshotsHandler,
} from '../../../../src/handlers/volumes/deletion/handlers.ts';
import { nodeSnapshotsHandler } from '../../../../src/handlers/volumes/snapshots.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { Caller } from '../../../../src/rpc/handler.ts';
import { snapshotSubvolume } from '../../../../src/volumes/btrfs.ts';
import { openReplicationStates } from '../../../../src/volumes/replicas.ts';
import { openVolumeStore } from '../../../../src/volumes/store.ts';
import { createVolumeGuard } from '../../../../src/volumes/transfer/guard.ts';
import { openSnapshotPins } from '../../../../src/volumes/transfer/pins.ts';
import { fakeContext } from '../../../support/context.ts';
import { disk, useDisk } from '../../../support/disk-fixture.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers } from '../../../support/peers.ts';

useDisk();

const { signal } = new AbortController();
const operator: Caller = { name: 'alice', role: 'operator' };
const tenant = (name: string): Caller => ({ name, role: 'tenant', tenant: { name, limits: NO_LIMITS } });
const logger = createLogger({ level: 'silent' });
const at = (day: number, label = '', volume = 'shop_data') =>
  `${volume}@2026-03-0${day}T10:00:00.000001${label && `@+${label}`}`;
const SHOP = { repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', volumes: ['shop_data'] };
let count = 0;

async function openNode(snapshots: readonly string[]) {
  const root = join(disk.path, `node${++count}`);
  await mkdir(root);
  const store = await openVolumeStore(root);
  await store.create('empty');
  for (const name of snapshots)
    await snapshotSubvolume(store.volumePath('empty'), store.snapshotPath(name), { readonly: true });
  const [pins, replicas] = [await openSnapshotPins(root, logger), await openReplicationStates(root, logger)];
  return { store, pins, replicas, guard: createVolumeGuard(), transferWaitMs: 50, state: 'alive' };
}

/** Two nodes with real volume stores, which both have these snapshots. */
async function setUp(snapshots: readonly string[], records: Record<string, object> = { shop: SHOP }) {
  const nodes = { n1: await openNode(snapshots), n2: await openNode(snapshots) };
  const of = (name: string) => nodes[name as keyof typeof nodes];
  const kv = fakeKv();
  const apps = Object.entries(records).map(([name, record]) => {
    kv.write(`app/${name}`, JSON.stringify(record));
    return readApp(name, JSON.stringify(record), 1);
  });
  const view = () => ({ apps, maintenance: new Set<string>(), members: [] });
  const locked = new Set<string>();
  const peerCall = { signal, caller: operator };
  const handler = deleteSnapshotsHandler(
    fakeContext({
      node: 'n1',
      kv,
      timeouts: { observe: 10_000 },
      members: async () => Object.entries(nodes).map(([name, { state }]) => ({ name, state })),
      acquire: async (key: string) => {
        if (locked.has(key)) throw new CoveyError('locked', `${key} is locked.`);
        locked.add(key);
        return { signal, release: async () => void locked.delete(key) };
      },
      peer: fakePeers({
        Snapshots: (node, query) =>
          nodeSnapshotsHandler({ ...of(node), engine: {} as never })(
            { images: [], ...query } as never,
            peerCall,
          ),
        DeleteSnapshots: (node, request) =>
          nodeDeleteSnapshotsHandler({ ...of(node), view })(request as never, peerCall),
      }),
    }),
  );
  const defaults = { app: '', snapshots: [], all: false, volumes: [], wait: false, planOnly: false };
  const namesOn = async (node: string) => (await of(node).store.snapshots()).map(({ name }) => name);
  return {
    ...nodes,
    kv,
    locked,
    namesOn,
    remove: (request: object, caller = operator) => handler({ ...defaults, ...request }, { signal, caller }),
    expectOnBoth: async (names: readonly string[]) =>
      expect([await namesOn('n1'), await namesOn('n2')].map((each) => each.sort())).toEqual([
        names.toSorted(),
        names.toSorted(),
      ]),
  };
}

it('deletes a named snapshot on every node, but not for a plan', async () => {
  const { remove, expectOnBoth, locked } = await setUp([at(1, 'undone'), at(2)]);
  const rows = [{ node: 'n1' }, { node: 'n2' }];
  expect(await remove({ snapshots: [at(1, 'undone')], planOnly: true })).toMatchObject({ snapshots: rows });
  await expectOnBoth([at(1, 'undone'), at(2)]);
  const short = at(1, 'undone', 'data');
  expect(await remove({ app: 'shop', snapshots: [short] })).toMatchObject({ snapshots: rows, problems: [] });
  await expectOnBoth([at(2)]);
  expect(locked.size).toBe(0);
});

describe('--all', () => {
  const others = [at(1, 'removed', 'blog_data'), at(1, 'removed', 'shop_shared')];
  const blog = { ...SHOP, volumes: ['blog_data', 'shop_shared'] };
  const own = [at(1), at(2, 'before-restore'), at(3), at(1, '', 'shop_dropped')];

  it("deletes an app's safety snapshots and those of volumes that it no longer has", async () => {
    const { remove, expectOnBoth } = await setUp([...own, ...others], { shop: SHOP, blog });
    await remove({ app: 'shop', all: true });
    await expectOnBoth([at(1), at(3), ...others]);
  });

  it('deletes all snapshots of a destroyed app, whatever its replication has pinned', async () => {
    const { remove, expectOnBoth, n1 } = await setUp([...own, ...others], { blog });
    await n1.pins.add(at(3), 'n2');
    await remove({ app: 'shop', all: true });
    await expectOnBoth(others);
  });

  it('deletes the snapshots of a volume with a custom name that no app uses', async () => {
    const { remove, expectOnBoth } = await setUp([at(1, 'undone', 'files'), at(1)]);
    await remove({ volumes: ['files'], all: true });
    await expectOnBoth([at(1)]);
  });

  it('leaves the snapshots of an app that now has the project of the named one', async () => {
    const { remove, expectOnBoth } = await setUp([at(1, 'removed')]);
    await expect(remove({ app: 'sh-op', all: true })).rejects.toMatchObject({ code: 'not-found' });
    await expectOnBoth([at(1, 'removed')]);
  });
});

describe('a snapshot that is still needed', () => {
  const all = [at(1, 'undone'), at(2), at(3), at(2, '', 'shop_dropped')];
  type Cluster = Awaited<ReturnType<typeof setUp>>;
  const rollBackTo = ({ kv }: Cluster, snapshot: string) => {
    const record = parseRecord('shop', JSON.stringify({ ...SHOP, deploy_id: 'a' }));
    const ended = { at: 1, snapshots: { volume: snapshot } };
    kv.write('covey/releases/shop', formatReleases([{ record, images: { node: 'n1', ids: {} }, ended }]));
  };

  it.each<[string, string, (cluster: Cluster) => unknown]>([
    ['is the newest', at(3), () => undefined],
    ['is the parent of the next increment on one node', at(2), ({ n2 }) => n2.pins.add(at(2), 'n1')],
    [
      'waits to be replicated',
      at(2),
      ({ n1 }) => n1.replicas.recordPending('shop_data', 'n2', { snapshot: at(2), at: 1 }),
    ],
    ['belongs to a release', at(2), (cluster) => rollBackTo(cluster, at(2))],
    [
      'is used by a restore into another app',
      at(2),
      ({ kv }) => kv.write('covey/journal/blog', `["${at(2)}"]`),
    ],
  ])('stops the whole deletion if it %s', async (_, needed, prepare) => {
    const cluster = await setUp(all);
    await prepare(cluster);
    await expect(cluster.remove({ snapshots: [at(1, 'undone'), needed] })).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining(needed),
    });
    await cluster.expectOnBoth(all);
  });

  it('is skipped with a warning by --all', async () => {
    const cluster = await setUp(all);
    rollBackTo(cluster, at(2, '', 'shop_dropped'));
    const { warnings } = await cluster.remove({ app: 'shop', all: true });
    expect(warnings).toEqual([expect.stringContaining('shop_dropped')]);
    await cluster.expectOnBoth(all.slice(1));
  });

  it('stays while an operation holds the lock, or the record is unreadable', async () => {
    const { remove, expectOnBoth, locked, kv } = await setUp(all);
    locked.add('lock/app/shop');
    await expect(remove({ app: 'shop', all: true })).rejects.toMatchObject({ code: 'locked' });
    kv.write('app/shop', '{');
    await expect(remove({ app: 'shop', all: true })).rejects.toMatchObject({ code: 'refused' });
    await expectOnBoth(all);
  });
});

it.each(['is down', 'is transferring the volume'])(
  'reports a node that %s, and deletes the rest',
  async (state) => {
    const { remove, namesOn, n2 } = await setUp([at(1, 'undone')]);
    const run = () => remove({ snapshots: [at(1, 'undone')] });
    if (state === 'is down') n2.state = 'failed';
    const reply = await (state === 'is down' ? run() : n2.guard.transfer('shop_data', run));
    expect(reply).toMatchObject({ snapshots: [{ node: 'n1' }], problems: [expect.stringContaining('n2')] });
    expect([await namesOn('n1'), await namesOn('n2')]).toEqual([[], [at(1, 'undone')]]);
  },
);

it.each([
  ['an existing app', { shop: { ...SHOP, owner: 'anna' } }],
  ['a destroyed app', {}],
])('lets only its tenant delete the snapshots of %s', async (_, records) => {
  const { remove, expectOnBoth, kv } = await setUp([at(1, 'removed')], records);
  kv.write('covey/left/shop', 'anna');
  for (const request of [
    { snapshots: [at(1, 'removed')] },
    { app: 'shop', all: true },
    { volumes: ['shop_data'], all: true },
  ])
    await expect(remove(request, tenant('bob'))).rejects.toMatchObject({ code: 'not-found' });
  await remove({ app: 'shop', all: true }, tenant('anna'));
  await expectOnBoth([]);
});

it.each([
  {},
  { app: 'shop' },
  { all: true },
  { all: true, app: 'shop', snapshots: [at(1)] },
  { snapshots: ['../volumes/shop_data@1'] },
  { snapshots: ['shop_data'] },
])('rejects the request %j', async (request) => {
  const { remove } = await setUp([]);
  await expect(remove(request)).rejects.toMatchObject({ code: 'invalid' });
});

describe('the space of a deleted file', () => {
  it('is counted once, without the data that the volume still has', async () => {
    const MIB = 1024 ** 2;
    const { store } = await openNode([]);
    const file = (name: string) => join(store.volumePath('shop_data'), name);
    const measure = async () => {
      const request = { project: 'shop', volumes: [], images: [], withSpace: true };
      const handler = nodeSnapshotsHandler({ store, engine: {} as never });
      return (await handler(request as never, { signal, caller: operator })).space;
    };
    await store.create('shop_data');
    for (const [name, size] of Object.entries({ early: 4, staying: 1, late: 2 })) {
      await writeFile(file(name), randomBytes(size * MIB));
      await store.snapshot('shop_data');
    }
    expect(await measure()).toEqual({ shop_data: 0 });
    for (const name of ['early', 'late']) await rm(file(name));
    expect(await measure()).toEqual({ shop_data: 6 * MIB });
    await store.remove('shop_data');
    expect(await measure()).toEqual({ shop_data: 7 * MIB });
  });

  it('is freed by the commands that the refusal of the newest snapshot names', async () => {
    const onlyCopies = [at(1, 'undone'), at(1, '', 'shop_dropped')];
    const { remove, expectOnBoth } = await setUp([at(1), at(2), at(3), ...onlyCopies]);
    await expect(remove({ snapshots: [at(3)] })).rejects.toMatchObject({
      hint: expect.stringMatching(/`covey snapshot create shop`.*`covey snapshot remove shop --history`/),
    });
    await remove({ app: 'shop', history: true });
    await expectOnBoth([at(3), ...onlyCopies]);
  });

  it('is freed even if a confirmed snapshot has expired during the prompt', async () => {
    const { remove, expectOnBoth } = await setUp([at(2), at(3)]);
    await remove({ app: 'shop', snapshots: [at(1), at(2)], history: true });
    await expectOnBoth([at(3)]);
  });
});
