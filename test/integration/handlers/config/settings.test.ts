import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { cleanup, kv, LOGIN, log, PASSWORD, signal, startPeer, useSettingsCluster } from './cluster.ts';

useSettingsCluster();
const SOON = { timeout: 20_000 };

test('sign-in is turned on and off on running nodes, and a new node receives its secret', async () => {
  const [one, two] = [await startPeer(1), await startPeer(2)];
  const ways = () => two.access.signIn()['sign-in/ways']?.({}, signal);
  const { nodes } = await one.set({ ...LOGIN, 'login.secret': PASSWORD, 'login.session': '5m' });
  expect(nodes).toMatchObject([{ state: 'applied' }, { state: 'applied' }]);
  expect(await ways()).toEqual({ provider: 'id.test', sites: ['https://covey.test'] });
  expect(two.access.admission.acceptsTokens()).toBe(true);
  const three = await startPeer(3);
  await expect.poll(three.live.login.get, SOON).toMatchObject({ secret: PASSWORD, session: 300_000 });
  await three.unset('login.issuer', 'login.secret');
  expect(await ways()).toEqual({ sites: [] });
  expect(two.access.admission.acceptsTokens()).toBe(false);
  expect(await kv.list('covey/secrets/')).toEqual([]);
});

test('an address list reaches running nodes, and cannot be removed while an app uses it', async () => {
  const [one, two] = [await startPeer(1), await startPeer(2)];
  await expect(one.set({ 'addresses.office': '192.0.2.7/24' })).rejects.toMatchObject({ code: 'invalid' });
  await one.set({ 'addresses.office': '192.0.2.0/24\n2001:db8::/32 # VPN' });
  expect(two.live.addressLists.get()).toEqual(new Map([['office', ['192.0.2.0/24', '2001:db8::/32']]]));
  const record = { repo_url: 'r', branch: 'b', master: 'n1' };
  await kv.put('app/shop', JSON.stringify({ ...record, port_protection: [{ port: 22, from: ['office'] }] }));
  await expect(one.unset('addresses.office')).rejects.toThrow('in use by shop');
  await kv.put('app/shop', JSON.stringify(record));
  await one.unset('addresses.office');
  expect(two.live.addressLists.get().size).toBe(0);
});

test('secrets are not readable in Consul, the cache, replies or logs, and survive a key rotation', async () => {
  const one = await startPeer(1);
  const reply = await one.set({
    'login.secret': PASSWORD,
    'registry.r.test': `anna:${PASSWORD}`,
    'webhooks.chat': `http://127.0.0.1:1/${PASSWORD}`,
  });
  const cache = await readFile(`${one.config.state}/cluster-settings.json`, 'utf8');
  expect(JSON.stringify([reply, await kv.list('covey/'), cache, log])).not.toContain(PASSWORD);
  expect(await one.secrets.vault.rotate(signal)).toMatchObject({ secrets: 3 });
  await expect.poll((await startPeer(2)).live.login.get, SOON).toMatchObject({ secret: PASSWORD });
  const name = JSON.parse(cache).settings['login.secret'].secret;
  const overwrite = one.connection.call(
    clusterMethods.SetSecret,
    { app: 'covey', name, value: Buffer.from('x') },
    { signal },
  );
  await expect(overwrite).rejects.toMatchObject({ code: 'invalid' });
});

test("a node's file and environment override the cluster, even with a default value", async () => {
  const one = await startPeer(1);
  const yaml = `edge: { trusted: [] }\nwebhooks: []\nlogin: { issuer: "https://own.test", client: c, sites: ["https://c.test"] }`;
  const two = await startPeer(2, { yaml, env: { COVEY_ACME_EMAIL: 'own@example.com' } });
  const { nodes } = await one.set({
    ...{
      ...LOGIN,
      'login.secret': PASSWORD,
      'login.roles': '{"*": admin}',
      'webhooks.a': 'http://127.0.0.1:1/',
    },
    ...{
      'acme.email': 'ops@example.com',
      'edge.trusted': '192.0.2.1',
      'edge.proxyProtocol': '192.0.2.2\n192.0.2.3\n',
    },
  });
  expect([one, two].map(({ live }) => live.acme.get().email)).toEqual(['ops@example.com', 'own@example.com']);
  expect(two.live.edge.get()).toMatchObject({ trusted: [], proxyProtocol: ['192.0.2.2', '192.0.2.3'] });
  expect([two.live.login.get(), two.live.webhooks.get()]).toEqual([two.config.login, []]);
  expect(Object.fromEntries(nodes[1]?.overrides.map(({ key, source }) => [key, source]) ?? [])).toMatchObject(
    {
      'acme.email': 'COVEY_ACME_EMAIL',
      'login.roles': '/etc/covey/covey.yml',
      'webhooks.a': '/etc/covey/covey.yml',
    },
  );
});

test('a change with an invalid or incomplete setting stores nothing', async () => {
  const one = await startPeer(1);
  for (const [key, value] of Object.entries({
    'edge.trusted': '0.0.0.0/0',
    'login.issuer': 'https://id.test',
    store: '/x',
  }))
    await expect(
      one.set({ baseDomain: 'apps.example.com', 'login.secret': PASSWORD, [key]: value }),
    ).rejects.toMatchObject({ code: 'invalid' });
  expect(await kv.list('covey/')).toEqual([]);
  await one.set(LOGIN);
  await expect(one.unset('login.client')).rejects.toMatchObject({ code: 'invalid' });
  await expect(one.unset('registry.typo.test')).rejects.toMatchObject({ code: 'not-found' });
});

test('concurrent changes through two nodes are all stored', async () => {
  const [one, two] = [await startPeer(1), await startPeer(2)];
  const keys = [0, 1, 2, 3].map((number) => `registry.r${number}.test`);
  await Promise.all(keys.map((key, index) => (index % 2 ? one : two).set({ [key]: 'anna:x' })));
  const { settings, nodes } = await one.list();
  expect(settings.filter(({ source }) => source === 'cluster').map(({ key }) => key)).toEqual(keys);
  expect(nodes).toMatchObject([{ state: 'applied' }, { state: 'applied' }]);
});

test('BaseDomain and SetConfig change the same value, which an operator may only read', async () => {
  const one = await startPeer(1);
  const call = async (role: 'admin' | 'operator', change: object = {}) =>
    one.feature.handlers?.Cluster?.BaseDomain?.(
      { set: '', remove: false, ...change },
      { signal, caller: { name: 'bob', role } },
    );
  await call('admin', { set: '*.Apps.example.com' });
  for (const change of [{ remove: true }, { set: 'b.example.com' }])
    await expect(call('operator', change)).rejects.toMatchObject({ code: 'denied' });
  await expect(call('admin', { set: 'b.example.com', remove: true })).rejects.toMatchObject({
    code: 'invalid',
  });
  expect((await one.list()).settings.find(({ key }) => key === 'baseDomain')?.value).toBe('apps.example.com');
  await one.set({ baseDomain: 'c.example.com' });
  expect(await call('operator')).toEqual({ domain: 'c.example.com' });
  expect(await call('admin', { remove: true })).toEqual({ domain: '' });
});

test('receivers are added and removed at run time, and an unchanged one retains its queue', async () => {
  const received: string[] = [];
  const responding = Promise.withResolvers<void>();
  const server = createServer(async (request, response) => {
    received.push(`${request.url} ${((await json(request)) as { app: string }).app}`);
    await responding.promise;
    response.end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanup.add(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const one = await startPeer(1);
  const deploy = (app: string) =>
    one.events.observer?.operation({ app, kind: 'deploy', requestId: app, by: 'anna', phase: 'done' });
  await one.set({ 'webhooks.b': `url: ${url}/b\nkinds: [operation]` });
  deploy('sending');
  deploy('queued');
  await one.set({ 'webhooks.a': `${url}/a` });
  responding.resolve();
  await expect.poll(() => received, SOON).toEqual(['/b sending', '/b queued']);
  await one.unset('webhooks.b');
  deploy('later');
  await expect.poll(() => received.slice(2), SOON).toEqual(['/a later']);
});
