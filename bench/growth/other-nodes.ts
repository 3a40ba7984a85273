import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { type handleUnaryCall, Server, ServerCredentials } from '@grpc/grpc-js';
import type { Kv } from '../../src/consul/kv.ts';
import { createGossip } from '../../src/gossip/gossip.ts';
import { encodeGossipReply, encodeGossipRequest, parseGossipRequest } from '../../src/gossip/wire.ts';
import { formatLease, leaseKey } from '../../src/lease/value.ts';
import { version } from '../../src/lib/version.ts';
import type { PeerConnection } from '../../src/rpc/connection.ts';
import { peerMethods } from '../../src/rpc/proto.ts';
import { type SizedCluster, sizedNode } from '../../test/support/sized-cluster.ts';
import type { Cleanup } from '../routes/cleanup.ts';

/** Forwards requests to a Consul agent, but adds the simulated members. Returns its port. */
export async function serveConsulWithMembers(
  { members }: SizedCluster,
  agent: { port: number; server: string },
  cleanup: Cleanup,
): Promise<number> {
  const port = agent.server.split(':')[1];
  const list = JSON.stringify(
    members.map(({ name, address, server }) => ({
      Name: name,
      Addr: address,
      Status: 1,
      Tags: server ? { role: 'consul', port } : { role: 'node' },
    })),
  );
  const proxy = createServer((incoming, response) => {
    const { url: path, method, headers } = incoming;
    if (path?.startsWith('/v1/agent/members'))
      return void response.setHeader('content-type', 'application/json').end(list);
    const forwarded = request({ host: '127.0.0.1', port: agent.port, path, method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 500, reply.headers)),
    );
    response.once('close', () => forwarded.destroy());
    incoming.pipe(forwarded).on('error', (error) => response.destroy(error));
  });
  proxy.keepAliveTimeout = 0; // Consul does not close idle connections either.
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => proxy.close().closeAllConnections());
  return (proxy.address() as AddressInfo).port;
}

const respondWith =
  (reply: (message: unknown) => object): handleUnaryCall<unknown, object> =>
  (call, done) =>
    done(null, reply(call.request));

/** Simulates all members except the first. They run the real gossip protocol and acknowledge routes. */
export async function startOtherNodes(
  cluster: SizedCluster,
  { port, kv, peer }: { port: number; kv: Kv; peer: PeerConnection },
  cleanup: Cleanup,
) {
  const started = cluster.members.slice(1).map(async (member) => {
    const { name, address } = member;
    const { replica, publishLoad } = sizedNode(cluster, member);
    const gossip = createGossip({ replica, random: Math.random });
    const server = new Server();
    server.addService(peerMethods, {
      Hello: respondWith(() => ({ name, version, timeMs: Date.now() })),
      Gossip: respondWith((message) => {
        const reply = encodeGossipReply(gossip.receive(parseGossipRequest(message)));
        replica.drainChanges(); // A simulated node does not forward the updates of others.
        return { ...reply, timeMs: Date.now() };
      }),
      AwaitGeneration: respondWith(() => ({})),
    });
    cleanup.add(() => server.forceShutdown());
    await promisify(server.bindAsync).call(server, `${address}:${port}`, ServerCredentials.createInsecure());
    const apps = cluster.apps.filter(({ record }) => record.master === name).map((app) => app.name);
    let counter = 0;
    const initial = gossip.news();
    const send = async (news: typeof initial) =>
      news && peer.call(peerMethods.Gossip, encodeGossipRequest(news), {});
    return {
      sendState: () => send(initial),
      sendLoad: () => {
        publishLoad();
        return send(gossip.news());
      },
      renewLease: () =>
        kv.put(leaseKey(name), formatLease({ incarnation: name, counter: ++counter, apps, guarded: true })),
    };
  });
  return await Promise.all(started);
}
