import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import { createConsulClient } from '../../../src/consul/client.ts';
import { probeConsulExposure } from '../../../src/consul/exposure.ts';
import { createKv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createConsulMembers } from '../../../src/consul/members.ts';
import { createServiceRegistry, type ServiceRegistry } from '../../../src/consul/registration.ts';
import { reconcileRegistrations } from '../../../src/handlers/apps/registrations.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';
import { recordOnFirstNode } from '../../support/records.ts';

const NAMES = ['node1', 'node2', 'node3'];
/** The gossip encryption key. The cluster starts without one, as an operator may have set it up. */
const KEY = randomBytes(32).toString('base64');

let directory: string;
const servers: TestConsul[] = [];
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-closing-'));
});
afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop()));
  await rm(directory, { recursive: true });
});

const dirOf = (name: string) => join(directory, name);

/** Writes a node's Consul configuration with the script that `install.sh` uses. */
async function writeConfig(
  name: string,
  state: string,
  options: { encrypt: string; gossip: string },
): Promise<void> {
  await mkdir(dirOf(name), { recursive: true });
  const env = {
    NAME: name,
    ADDRESS: '127.0.0.1',
    JOIN: servers[0]?.lan ?? '',
    EXPECT: '3',
    ENCRYPT: options.encrypt,
    GOSSIP: options.gossip,
    CONSUL: state,
  };
  const { stdout } = await execa('sh', ['node/consul.sh', dirOf(name)], { env });
  await writeFile(join(dirOf(name), 'node.json'), stdout);
}

const exposureOf = (server: TestConsul | undefined) => {
  if (!server) throw new Error('there is no server');
  return probeConsulExposure(server.client, server, AbortSignal.timeout(10_000));
};

/** Saves or restores a snapshot, as `consul snapshot` does. */
async function snapshot(server: TestConsul | undefined, init: RequestInit = {}): Promise<Response> {
  const token = server?.client.token();
  const headers = token === undefined ? {} : { 'x-consul-token': token };
  const response = await fetch(`http://${server?.host}:${server?.port}/v1/snapshot`, { ...init, headers });
  if (!response.ok) throw new Error(`${response.status}: ${await response.text()}`);
  return response;
}

it('a cluster accepts writes throughout while it is secured node by node', async () => {
  for (const name of NAMES) {
    await writeConfig(name, 'open', { encrypt: '', gossip: '' });
    // Server certificates contain the name of the datacenter, so use a custom one.
    await writeFile(join(dirOf(name), 'own.hcl'), 'primary_datacenter = "paris"\ndatacenter = "Paris"\n');
    servers.push(await startConsul({ node: name, expect: 3, directory: dirOf(name) }));
  }
  const kvs = servers.map(({ client }) => createKv(client));
  const hasLeader = async () => {
    const [kv] = kvs;
    return (await kv?.put('begin', '1').catch(() => undefined)) !== undefined; // There is no leader yet.
  };
  await until(hasLeader, 30_000);
  expect(await exposureOf(servers[0])).toEqual({ server: true, api: true });
  const registrations = servers.map(({ client }) => createServiceRegistry(client));
  await registrations[0]?.register({ id: 'a', name: 'a', checks: [] }, 'a');

  const backup = await (await snapshot(servers[0])).arrayBuffer();

  for (const state of ['ready', 'eager', 'closed']) {
    for (const [index, name] of NAMES.entries()) {
      await writeConfig(name, state, { encrypt: KEY, gossip: 'plain' });
      const server = servers[index] as TestConsul;
      await server.kill();
      await server.start();
      // Write through each node, to check that all of them can reach the leader.
      for (const [from, kv] of kvs.entries()) {
        const key = `app/${state}-${name}-${from}`;
        let lastError: unknown;
        const writes = async () => {
          const written = await kv.put(key, '1').catch((thrown: unknown) => {
            lastError = thrown;
          });
          return written !== undefined;
        };
        await until(writes, 30_000).catch(() => {
          throw new Error(`${key}: ${lastError}`);
        });
      }
      // The first nodes with ACLs cannot resolve tokens until one of them is the leader.
      const listsMembers = async () => {
        const members = await createConsulMembers(server.client)
          .list()
          .catch((thrown: unknown) => {
            const { code, message } = asCoveyError(thrown);
            if (state === 'ready' && code === 'unavailable') return undefined;
            // The server has not caught up with the log yet. Retry, because this must be temporary.
            if (message.includes('ACL not found')) return [];
            throw thrown;
          });
        return members === undefined ? index < 2 : members.length === 3;
      };
      await until(listsMembers, 30_000);
    }
  }

  expect(await kvs[0]?.list('app/')).toHaveLength(27);
  for (const server of servers) {
    expect(await exposureOf(server)).toEqual({ server: false, api: false });
    const { host, port } = server;
    const anonymous = createConsulClient({ host, port });
    await expect(createKv(anonymous).put('app/begin', '2')).rejects.toMatchObject({ code: 'denied' });
    // The read must fail, because an empty list would be mistaken for a cluster without apps.
    await expect(createKv(anonymous).list('app/')).rejects.toMatchObject({ code: 'denied' });
    await expect(createConsulMembers(anonymous).list()).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('returned an empty member list'),
    });
    anonymous.close();
  }

  // The servers reject updates of a service that was registered without the token, so the peer must
  // register it again.
  const [first, second] = servers as [TestConsul, TestConsul];
  const [registration] = registrations as [ServiceRegistry];
  expect(await registration.registered()).toMatchObject([{ app: 'a', isCurrent: false }]);
  const stop = new AbortController();
  const value = JSON.stringify({ ...recordOnFirstNode('a'), master: first.node });
  const view = viewOf({ apps: [{ key: 'app/a', value, modifyIndex: 1 }], maintenance: [], members: [] });
  const reconciling = reconcileRegistrations(
    {
      node: first.node,
      registration,
      internalCertificates: false,
      locks: createLocks(first.client),
      view: () => view,
      logger: createLogger({ level: 'silent', name: 'test' }),
    },
    stop.signal,
  );
  const { client } = second;
  const readCatalog = () => client.call((o) => client.raw.catalog.service.nodes({ ...o, service: 'a' }));
  await until(async () => JSON.stringify((await readCatalog()).body).includes('covey_token'), 30_000);
  expect(await registration.registered()).toMatchObject([{ app: 'a', isCurrent: true }]);
  stop.abort();
  await reconciling;

  // A backup from before ACLs were enabled contains no token.
  await snapshot(first, { method: 'PUT', body: backup });
  const [kv] = kvs;
  const isRestored = async () => {
    // The read fails until the leader has recreated the token.
    const apps = await kv?.list('app/').catch(() => undefined);
    return apps?.length === 0;
  };
  await until(isRestored, 30_000);
  expect(await kv?.get('begin')).toMatchObject({ value: '1' });
  await kv?.put('app/after', '1');
  expect(await exposureOf(first)).toEqual({ server: false, api: false });
}, 300_000);
