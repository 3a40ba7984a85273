import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import { createConsulClient } from '../../../src/consul/client.ts';
import { createKv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createMembers } from '../../../src/consul/members.ts';
import { createRegistration, type Registration } from '../../../src/consul/registration.ts';
import { openDoors } from '../../../src/consul/strangers.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { tendRegistrations } from '../../../src/peer/registrations.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';
import { onFirst } from '../../support/records.ts';

const NAMES = ['node1', 'node2', 'node3'];
/** As an operator may have set up a cluster: with and without a key for its gossip. */
const KEY = randomBytes(32).toString('base64');

let folder: string;
const servers: TestConsul[] = [];
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-closing-'));
});
afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop()));
  await rm(folder, { recursive: true });
});

const dirOf = (name: string) => join(folder, name);

/** What `install.sh` has the script write. */
async function settle(
  name: string,
  state: string,
  about: { encrypt: string; gossip: string },
): Promise<void> {
  await mkdir(dirOf(name), { recursive: true });
  const env = {
    NAME: name,
    ADDRESS: '127.0.0.1',
    JOIN: servers[0]?.lan ?? '',
    EXPECT: '3',
    ENCRYPT: about.encrypt,
    GOSSIP: about.gossip,
    CONSUL: state,
  };
  const { stdout } = await execa('sh', ['node/consul.sh', dirOf(name)], { env });
  await writeFile(join(dirOf(name), 'node.json'), stdout);
}

const doorsOf = (server: TestConsul | undefined) => {
  if (!server) throw new Error('there is no server');
  return openDoors(server.client, server, AbortSignal.timeout(10_000));
};

/** As `consul snapshot` asks. */
async function snapshot(server: TestConsul | undefined, what: RequestInit = {}): Promise<Response> {
  const token = server?.client.token();
  const headers = token === undefined ? {} : { 'x-consul-token': token };
  const answer = await fetch(`http://${server?.host}:${server?.port}/v1/snapshot`, { ...what, headers });
  if (!answer.ok) throw new Error(`${answer.status}: ${await answer.text()}`);
  return answer;
}

it('a cluster is closed node by node, and takes each write', async () => {
  for (const name of NAMES) {
    await settle(name, 'open', { encrypt: '', gossip: '' });
    // The certificates of servers are for the name of their data center.
    await writeFile(join(dirOf(name), 'own.hcl'), 'primary_datacenter = "paris"\ndatacenter = "Paris"\n');
    servers.push(await startConsul({ node: name, expect: 3, folder: dirOf(name) }));
  }
  const kvs = servers.map(({ client }) => createKv(client));
  const leads = async () => {
    const [kv] = kvs;
    return (await kv?.put('begin', '1').catch(() => undefined)) !== undefined; // none leads yet
  };
  await until(leads, 30_000);
  expect(await doorsOf(servers[0])).toEqual({ server: true, api: true });
  const registrations = servers.map(({ client }) => createRegistration(client));
  await registrations[0]?.register({ id: 'a', name: 'a', checks: [] }, 'a');

  const backup = await (await snapshot(servers[0])).arrayBuffer();

  for (const state of ['ready', 'eager', 'closed']) {
    for (const [at, name] of NAMES.entries()) {
      await settle(name, state, { encrypt: KEY, gossip: 'plain' });
      const server = servers[at] as TestConsul;
      await server.kill();
      await server.start();
      // By each node, so that all of them talk to the leader.
      for (const [from, kv] of kvs.entries()) {
        const key = `app/${state}-${name}-${from}`;
        let last: unknown;
        const writes = async () => {
          const written = await kv.put(key, '1').catch((thrown: unknown) => {
            last = thrown;
          });
          return written !== undefined;
        };
        await until(writes, 30_000).catch(() => {
          throw new Error(`${key}: ${last}`);
        });
      }
      // The first ones know nobody until one of them leads.
      const isKnown = async () => {
        const members = await createMembers(server.client)
          .list()
          .catch((thrown: unknown) => {
            const { code, message } = asCoveyError(thrown);
            if (state === 'ready' && code === 'unavailable') return undefined;
            // It has not caught up yet with what the others wrote: it may not stay so.
            if (message.includes('ACL not found')) return [];
            throw thrown;
          });
        return members === undefined ? at < 2 : members.length === 3;
      };
      await until(isKnown, 30_000);
    }
  }

  expect(await kvs[0]?.list('app/')).toHaveLength(27);
  for (const server of servers) {
    expect(await doorsOf(server)).toEqual({ server: false, api: false });
    const { host, port } = server;
    const stranger = createConsulClient({ host, port });
    await expect(createKv(stranger).put('app/begin', '2')).rejects.toMatchObject({ code: 'denied' });
    // An empty list would be one of no apps.
    await expect(createKv(stranger).list('app/')).rejects.toMatchObject({ code: 'denied' });
    await expect(createMembers(stranger).list()).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('returned an empty member list'),
    });
    stranger.close();
  }

  // The agent tells the others nothing new of what was registered before: they refuse it.
  const [first, second] = servers as [TestConsul, TestConsul];
  const [registration] = registrations as [Registration];
  expect(await registration.registered()).toMatchObject([{ app: 'a', isCurrent: false }]);
  const stop = new AbortController();
  const value = JSON.stringify({ ...onFirst('a'), master: first.node });
  const view = viewOf({ apps: [{ key: 'app/a', value, modifyIndex: 1 }], maintenance: [], members: [] });
  const tending = tendRegistrations(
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
  const told = () => client.call((o) => client.raw.catalog.service.nodes({ ...o, service: 'a' }));
  await until(async () => JSON.stringify((await told()).body).includes('covey_token'), 30_000);
  expect(await registration.registered()).toMatchObject([{ app: 'a', isCurrent: true }]);
  stop.abort();
  await tending;

  // A backup from before knows no token.
  await snapshot(first, { method: 'PUT', body: backup });
  const [kv] = kvs;
  const isBack = async () => {
    const apps = await kv?.list('app/').catch(() => undefined); // whoever leads makes the token anew
    return apps?.length === 0;
  };
  await until(isBack, 30_000);
  expect(await kv?.get('begin')).toMatchObject({ value: '1' });
  await kv?.put('app/after', '1');
  expect(await doorsOf(first)).toEqual({ server: false, api: false });
}, 300_000);
