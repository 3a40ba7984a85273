import { afterAll, beforeAll, expect, it } from 'vitest';
import { createKv } from '../../../src/consul/kv.ts';
import { createConsulMembers, type Member } from '../../../src/consul/members.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';

let servers: TestConsul[] = [];
beforeAll(async () => {
  const first = await startConsul({ node: 'node1', expect: 2 });
  servers = [first];
  for (const node of ['node2', 'node3'])
    servers.push(await startConsul({ node, expect: 2, join: first.lan }));
  // `expect` has no effect once the cluster has a leader.
  servers.push(await startConsul({ node: 'node4', expect: 4, join: first.lan }));
  await until(async () => (await votersOf(first)).length === 4, 60_000);
}, 120_000);
afterAll(() => Promise.all(servers.map((server) => server.stop())));

const server = (number: number) => servers[number - 1] as TestConsul;
const signal = new AbortController().signal;

/** Returns the servers in Raft's configuration, including those that do not vote yet. */
async function raftServersOf({ client }: TestConsul) {
  // The call fails while there is no leader.
  const body = await client.getJson('/operator/raft/configuration', { signal }).catch(() => undefined);
  const { Servers: listed = [] } = (body ?? {}) as { Servers?: { Node: string; Voter: boolean }[] };
  return listed;
}

const votersOf = async (at: TestConsul) => (await raftServersOf(at)).filter(({ Voter }) => Voter);

const stateAt = async (at: TestConsul, node: string): Promise<Member['state'] | undefined> =>
  (await createConsulMembers(at.client).list()).find(({ name }) => name === node)?.state;

it('Consul keeps its quorum as servers leave or are removed, down to a single server', async () => {
  await createConsulMembers(server(4).client).leave();
  await until(async () => (await stateAt(server(1), 'node4')) === 'left', 20_000);
  await until(async () => (await votersOf(server(1))).length === 3, 20_000);
  await expect(createConsulMembers(server(4).client).list()).rejects.toMatchObject({ code: 'unavailable' });

  await server(3).kill();
  await until(async () => (await stateAt(server(1), 'node3')) === 'failed', 60_000);
  expect(await votersOf(server(1))).toHaveLength(3);
  const members = createConsulMembers(server(1).client);
  await members.forceLeave('node3', { forget: false, signal });
  await until(async () => (await stateAt(server(2), 'node3')) === 'left', 20_000);
  await until(async () => (await votersOf(server(1))).length === 2, 20_000);

  await members.forceLeave('node3', { forget: true, signal });
  await until(async () => (await stateAt(server(2), 'node3')) === undefined, 20_000);
  expect(await stateAt(server(1), 'node4')).toBe('left');

  // When one of two servers leaves, the remaining one has a quorum on its own.
  await createConsulMembers(server(2).client).leave();
  await until(async () => (await votersOf(server(1))).length === 1, 20_000);
  await until(
    async () =>
      await createKv(server(1).client)
        .put('app/foo', '1')
        .then(() => true)
        .catch(() => false),
    20_000,
  );
}, 240_000);

it('a removed server can join again', async () => {
  await server(3).start();
  await until(async () => (await stateAt(server(1), 'node3')) === 'alive', 30_000);

  // The leader adds a server that it has just forgotten only when it next reconciles its members,
  // which it does every 60 s. Autopilot then gives the server its vote within 20 s.
  await until(async () => (await raftServersOf(server(1))).length === 2, 70_000);
  await until(async () => (await votersOf(server(1))).length === 2, 40_000);
  expect((await createKv(server(3).client).get('app/foo'))?.value).toBe('1');
}, 150_000);
