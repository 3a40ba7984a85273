import { afterAll, beforeAll, expect, it } from 'vitest';
import { createKv } from '../../../../src/consul/kv.ts';
import { createConsulMembers, type Member } from '../../../../src/consul/members.ts';
import { forgetHandler, removeNodeHandler } from '../../../../src/handlers/nodes/leave.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { createPeerClients } from '../../../../src/rpc/peer-client.ts';
import { startConsul, type TestConsul, until } from '../../../support/consul.ts';
import { fakeContext, type TestContext } from '../../../support/context.ts';
import { createCleanup, startServer } from '../../peer/support.ts';

const NAMES = ['node1', 'node2', 'node3', 'node4'];
const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
};

const servers = new Map<string, TestConsul>();
/** The port of each node's peer. */
const ports = new Map<string, number>();
const channels = createPeerChannels({ tls: undefined });
const cleanup = createCleanup();
beforeAll(async () => {
  for (const node of NAMES) {
    const join = servers.get('node1')?.lan;
    servers.set(node, await startConsul({ node, expect: 3, ...(join !== undefined && { join }) }));
  }
  for (const node of NAMES) {
    await until(async () => (await listAt(node)).length === 4, 30_000);
    const served = await startServer(undefined, { Peer: { Forget: forgetHandler(removalDeps(node)) } });
    cleanup.add(() => served.stop(0));
    ports.set(node, served.port);
  }
}, 120_000);
afterAll(async () => {
  channels.close();
  await cleanup.run();
  await Promise.all([...servers.values()].map((server) => server.stop()));
});

const consulOf = (node: string) => servers.get(node) as TestConsul;
const listAt = (node: string): Promise<Member[]> => createConsulMembers(consulOf(node).client).list();
const stateAt = async (node: string) => (await listAt(node)).find(({ name }) => name === 'node4')?.state;

/** Returns the dependencies with which a node's peer removes another node. */
function removalDeps(node: string) {
  const members = createConsulMembers(consulOf(node).client);
  return {
    members: () => members.list(),
    membership: { remove: members.forceLeave } as TestContext['membership'],
  };
}

const removeAt = (node: string) =>
  removeNodeHandler(
    fakeContext({
      ...removalDeps(node),
      node,
      kv: createKv(consulOf(node).client),
      logger: createLogger({ level: 'silent' }),
      peer: (other: string) =>
        createPeerClients({ channels, port: ports.get(other) ?? 0, address: async () => '127.0.0.1' })(other),
      timeouts: { acknowledge: 15_000 },
    }),
  )({ node: 'node4' }, call);

it('removes a departed node from every member list, even if the agents have synchronized since it left', async () => {
  await createConsulMembers(consulOf('node4').client).leave();
  for (const node of ['node1', 'node2', 'node3'])
    await until(async () => (await stateAt(node)) === 'left', 30_000);
  // Synchronizes the member lists of node2 and node3, as Consul does every 30 s. Both then ignore
  // node1's broadcast about node4.
  const { client } = consulOf('node2');
  for (let times = 0; times < 5; times++)
    await client.putJson(`/agent/join/${consulOf('node3').lan}`, undefined);
  expect(await removeAt('node1')).toEqual({ node: 'node4' });
  expect(await Promise.all(['node1', 'node2', 'node3'].map(stateAt))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  await expect(removeAt('node2')).rejects.toMatchObject({ code: 'not-found' });
}, 120_000);
