import { expect, test } from 'vitest';
import { findLinkTarget } from '../../../../src/cluster/links.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import { linkHandler } from '../../../../src/handlers/links/link-handler.ts';
import { LINK_ACCESS_RULES } from '../../../../src/handlers/links/rules.ts';
import { linkMigrationJobs } from '../../../../src/handlers/links/target-migration.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers } from '../../../support/peers.ts';
import { LINK, PG, READER, viewWith } from './support.ts';

const signal = new AbortController().signal;
const REQUEST = {
  app: 'reader',
  target: 'pg',
  service: '',
  port: 5432,
  remove: false,
  wait: false,
  planOnly: false,
  requestId: '',
};
const UNLINKED = { ...READER, links: undefined };

function createCluster(apps: Record<string, object>, { caller = {} } = {}) {
  const kv = fakeKv();
  for (const [name, record] of Object.entries(apps)) kv.write(`app/${name}`, JSON.stringify(record));
  const entries = [{ key: 'peer', value: JSON.stringify({ version: '0.5.0', address: '' }) }];
  const guard = { op: 'check-not-exists', key: 'lock-lost' };
  const context = fakeContext({
    node: 'n1',
    deployRoot: '/deploy',
    kv,
    observer: joinObservers([], createLogger({ level: 'silent' })),
    acquire: async () => ({ signal, fence: 1, guard, release: async () => undefined }),
    members: async () => [{ name: 'n1', address: '127.0.0.1', state: 'alive' }],
    gossip: { states: () => new Map([['n1', { entries }]]), contacts: () => new Map() },
    performerFor: () => ({ run: async () => ({}), undo: async () => ({}) }),
    peer: fakePeers({ AwaitGeneration: async () => ({ error: '' }) }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, hold: 1_000, acknowledge: 1_000 },
  });
  const call = { signal, caller: { name: 'anna', role: 'admin', ...caller } } as const;
  return {
    jobs: async (reader: object) => linkMigrationJobs(context).jobs(viewWith({ reader })),
    links: async () => JSON.parse((await kv.get('app/reader'))?.value ?? '').links,
    link: (request: object = {}) => Array.fromAsync(linkHandler(context)({ ...REQUEST, ...request }, call)),
  };
}

test('a link is added once, gets a second port under the same name, and is removed by port or by target', async () => {
  const { link, links } = createCluster({ pg: PG, reader: UNLINKED });
  await link();
  const [first] = await links();
  expect(first).toMatchObject({ app: 'pg', service: 'db', port: 5432, host: 'db.pg.internal' });
  await link({ service: 'db' });
  expect(await links()).toEqual([first]);
  expect(JSON.stringify(await link({ port: 9187 }))).toContain(
    'connections to db.pg.internal:5432 are closed',
  );
  await link({ port: 6432 });
  await link({ remove: true, port: 9187 });
  expect(await links()).toMatchObject([first, { port: 6432, host: first.host }]);
  await link({ remove: true, port: 0 });
  expect(await links()).toEqual([]);
});

test('names that are not valid in DNS become valid ones', async () => {
  const { link, links } = createCluster({
    'Shop_master.1a2b3': { ...PG, ct: { _my_db: 'c' } },
    reader: UNLINKED,
  });
  await link({ target: 'Shop_master.1a2b3' });
  expect(await links()).toMatchObject([{ host: 'my-db.shop-master-1a2b3.internal' }]);
});

const renamed = { ...PG, former_names: [{ name: 'pg', until: 200 }] };
const manyLinks = Array.from({ length: 20 }, (_, at) => ({
  ...LINK,
  id: `${at}`.padStart(32, '0'),
  port: at + 1,
}));

test.each([
  ['port 0', { port: 0 }, {}, 'invalid'],
  ['port 65536', { port: 65_536 }, {}, 'invalid'],
  ['the app itself', { target: 'reader' }, {}, 'invalid'],
  ['a missing app', { target: 'none' }, {}, 'not-found'],
  ['a missing service', { service: 'constructor' }, {}, 'not-found'],
  ['no service of several', {}, { pg: { ...PG, ct: { a: 'a', b: 'b' } } }, 'invalid'],
  [
    'a service on several nodes',
    {},
    { pg: { ...PG, balanced: { nodes: ['n1', 'n2'], services: ['db'], hosts: [] } } },
    'refused',
  ],
  ['a name that leads to a renamed app', {}, { store: renamed, reader: READER }, 'conflict'],
  ['a 21st port', {}, { reader: { ...READER, links: manyLinks } }, 'refused'],
  ['a removal that matches nothing', { remove: true }, {}, 'not-found'],
])('a link with %s is rejected', async (_, request, apps, code) => {
  const { link, links } = createCluster({ pg: PG, reader: UNLINKED, ...apps });
  const before = await links();
  await expect(link(request)).rejects.toMatchObject({ code });
  expect(await links()).toEqual(before);
});

test('a link whose target has another owner now is replaced', async () => {
  const { link, links } = createCluster({ pg: { ...PG, owner: 'bob' }, reader: READER });
  await link();
  expect(await links()).toMatchObject([{ owner: 'bob', id: expect.not.stringMatching(LINK.id) }]);
});

const createdAt = (time: number) => ({ ...PG, created_at: time });

test('a link stays broken if its target is renamed and destroyed and the name is reused, until it is made again', async () => {
  const first = createCluster({ pg: createdAt(50), reader: UNLINKED });
  await first.link();
  const [stored] = await first.links();
  const pg = createdAt(stored.at + 2);
  const old = { ...createdAt(50), former_names: [{ name: 'pg', until: stored.at + 1 }] };
  expect(findLinkTarget(viewWith({ pg, old }), stored)?.name).toBe('old');
  expect(findLinkTarget(viewWith({ pg }), stored)).toBeUndefined();

  const second = createCluster({ pg, reader: { ...READER, links: [stored] } });
  await second.link();
  const links = await second.links();
  expect(links.map((link) => findLinkTarget(viewWith({ pg }), link)?.name)).toEqual(['pg']);
});

test.each([
  ['its target', { pg: createdAt(50) }, 'pg'],
  ['the new app that it has followed', { pg: createdAt(300) }, 'pg'],
  ['its renamed target', { pg: createdAt(300), store: { ...renamed, created_at: 50 } }, 'store'],
  ['no app if its target is gone', {}, undefined],
])("the client's master binds a link of 0.5.0 to %s", async (_, apps, target) => {
  const reader = { ...READER, master: 'n1' };
  const { jobs, links } = createCluster({ ...apps, reader });
  expect(await jobs(READER)).toEqual([]);
  for (const job of await jobs(reader)) await job.run(signal);
  const [link] = await links();
  expect(link).toMatchObject({ id: LINK.id, host: LINK.host });
  expect(findLinkTarget(viewWith(apps), link)?.name).toBe(target);
  expect(findLinkTarget(viewWith({ pg: createdAt(400) }), link)).toBeUndefined();
  expect(await jobs({ ...reader, links: [link] })).toEqual([]);
});

test('a link to a destroyed app can be removed under its name', async () => {
  const { link, links } = createCluster({ reader: READER });
  await link({ remove: true, port: 0 });
  expect(await links()).toEqual([]);
});

test('a tenant can link only their own apps', async () => {
  const targetApps = LINK_ACCESS_RULES.Link?.tenant?.targetApps;
  expect(targetApps?.(REQUEST).map(({ name }) => name)).toEqual(['reader', 'pg']);
  const caller = { role: 'tenant', tenant: { name: 'bob', limits: {} } };
  const apps = { pg: PG, own: { ...PG, owner: 'bob' }, reader: { ...UNLINKED, owner: 'bob' } };
  const { link, links } = createCluster(apps, { caller });
  await expect(link()).rejects.toMatchObject({ code: 'not-found' });
  await link({ target: 'own' });
  expect(await links()).toMatchObject([{ app: 'own', owner: 'bob' }]);
});
