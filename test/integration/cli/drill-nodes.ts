import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createSecureServer } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { join } from 'node:path';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../src/generated/covey/v1/DeployRequest.ts';
import type { Node } from '../../../src/generated/covey/v1/Node.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { certificates, plan, startFakePeer } from './run-cli.ts';

export const shop = (overrides: App = {}): App => ({
  name: 'shop',
  repo: 'https://git.example.com/shop',
  branch: 'master',
  master: 'node1',
  slave: 'node2',
  urls: ['http://shop.lab', 'https://shop.lab'],
  ...overrides,
});

const PAGE = 'the page of the shop\n';

type ReceivedRequest = { httpVersion: string; socket: unknown };

/** A node whose ports 80 and 443 serve a site. */
interface FakeNode {
  name: string;
  address: string;
  /** The HTTP status that clients receive. */
  status: number;
  requestCount: number;
  /** Responds with 503 to that many requests, all of which the client started after this call. */
  failNewRequests(count: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * Starts three nodes that serve the shop on random loopback addresses, and a peer whose deploys
 * move the app.
 */
export async function startCluster(
  app: App = shop(),
  deploy: (deployNumber: number) => Promise<void> = async () => {},
) {
  const nodes = await Promise.all(['node1', 'node2', 'node3'].map(startNode));
  const requests: DeployRequest[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps: [app] }),
    Nodes: async () => ({
      nodes: nodes.map(({ name, address }): Node => ({ name, address, state: 'alive', version: '1' })),
    }),
    async *Deploy(request, { signal }) {
      requests.push(request);
      yield { plan };
      const aborted = once(signal, 'abort').then(() => Promise.reject(signal.reason));
      await Promise.race([deploy(requests.length), aborted]);
      Object.assign(app, { master: request.master, slave: request.slave });
      yield { outcome: { app: 'shop', deployId: 'id-1', generation: 42, sentBytes: 1_500_000 } };
    },
  });
  return {
    nodes,
    requests,
    served,
    /** "master/slave" of each deploy, in order. */
    deploys: () => requests.map(({ master, slave }) => `${master}/${slave}`),
    end: () => Promise.all(nodes.map((node) => node.close())),
  };
}

export const failDeploy = (): never => {
  throw new CoveyError('unavailable', 'no way to node2', { hint: 'Look at the cable.' });
};

async function startNode(name: string): Promise<FakeNode> {
  const address = `127.${randomInt(10, 250)}.${randomInt(1, 250)}.${randomInt(1, 250)}`;
  const read = (file: string) => readFile(join(certificates.dir('node1'), file));
  const tls = { cert: await read('node.pem'), key: await read('node.key'), allowHTTP1: true };
  const sockets = new Set<Socket>();
  let failing: { left: number; answered: Set<unknown>; done: () => void } | undefined;
  const node: FakeNode = {
    name,
    address,
    status: 200,
    requestCount: 0,
    failNewRequests: (count) =>
      new Promise((done) => {
        failing = { left: count, answered: new Set(), done };
      }),
    close: async () => {
      for (const server of servers) server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  // An older request can arrive at any time, after a slow handshake. But on an HTTP/1.1 connection,
  // a request is always newer than the previous response.
  const shouldFail = ({ httpVersion, socket }: ReceivedRequest): boolean => {
    if (!failing || failing.left === 0 || httpVersion !== '1.1') return false;
    const isNew = failing.answered.has(socket);
    failing.answered.add(socket);
    if (isNew && --failing.left === 0) failing.done();
    return isNew;
  };
  const respond = (request: ReceivedRequest, response: { statusCode: number; end(body: string): void }) => {
    node.requestCount += 1;
    response.statusCode = shouldFail(request) ? 503 : node.status;
    response.end(PAGE);
  };
  const servers: Server[] = [createServer(respond), createSecureServer(tls, respond)];
  for (const [index, server] of servers.entries()) {
    server.on('connection', (socket) => {
      sockets.add(socket);
      socket.on('error', () => undefined).on('close', () => sockets.delete(socket));
    });
    server.listen(index === 0 ? 80 : 443, address);
    await once(server, 'listening');
  }
  return node;
}
