import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll } from 'vitest';
import { startImageTransfers } from '../../../../src/handlers/images/image-transfers.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { startTestEngine, type TestEngine } from '../../../support/engines.ts';
import { createCertificates, createCleanup, logger, startServer } from '../../peer/support.ts';

export const cleanup = createCleanup();
let certificates: Awaited<ReturnType<typeof createCertificates>>;
export let operator: TlsMaterial;

type Store = Parameters<typeof startTestEngine>[0];

/** The port of all nodes. Each node has its own loopback address. */
let port = 0;
/** The address of each node, by name. */
const addresses = new Map<string, string>();

/** A node that has only a Docker Engine and image transfers. */
export interface ImageNode extends TestEngine {
  name: string;
  fetchImages(
    from: string,
    names: readonly string[],
    options?: { signal?: AbortSignal; progress?: string[] },
  ): Promise<{ bytes: number }>;
}

/** Starts the image transfers for an engine, with the given certificate. */
export function transfersOf(testEngine: TestEngine, tls: TlsMaterial) {
  const address = async (node: string) => addresses.get(node);
  return startImageTransfers({ engine: testEngine.engine, port, address, tls, logger });
}

async function startNode(name: string, store: Store): Promise<ImageNode> {
  const testEngine = await startTestEngine(store);
  const tls = await certificates.of(name);
  const host = `127.0.0.${addresses.size + 2}`;
  const transfers = transfersOf(testEngine, tls);
  const config = { listen: { host, port }, insecure: false };
  const server = await startServer(tls, {}, { config, protocols: transfers.protocols });
  port = server.port;
  addresses.set(name, host);
  const clientTransfers = transfersOf(testEngine, tls);
  return {
    ...testEngine,
    name,
    fetchImages: (from, names, { signal = new AbortController().signal, progress = [] } = {}) =>
      clientTransfers.take(from, names, {
        signal,
        report: (line, percent = -1) => progress.push(`${percent} ${line}`),
      }),
    stop: async () => {
      await clientTransfers.close();
      await transfers.close();
      await server.stop(0);
      await testEngine.stop();
    },
  };
}

/**
 * Routes connections to a node through a proxy that closes them all after the node has sent `bytes`
 * bytes.
 */
export async function disconnectAfter(node: string, bytes: number): Promise<void> {
  const target = addresses.get(node) as string;
  const host = '127.0.0.99';
  const sockets = new Set<Socket>();
  let remaining = bytes;
  const server = createServer((client) => {
    const upstream = connect(port, target);
    for (const socket of [client, upstream]) sockets.add(socket.on('error', () => undefined));
    client.pipe(upstream);
    upstream.on('data', (data) => {
      remaining -= data.length;
      if (remaining < 0) for (const socket of sockets) socket.destroy();
      else if (!client.write(data)) upstream.pause();
    });
    client.on('drain', () => upstream.resume());
  });
  server.listen(port, host);
  await once(server, 'listening');
  addresses.set(node, host);
  cleanup.add(() => {
    addresses.set(node, target);
    for (const socket of sockets) socket.destroy();
    server.close();
  });
}

/** Starts nodes for a test file. Each has its own engine with the given kind of image store. */
export function useNodes<const N extends string>(stores: Record<N, Store>): Record<N, ImageNode> {
  const nodes = {} as Record<N, ImageNode>;
  beforeAll(async () => {
    certificates = await createCertificates();
    operator = await certificates.of('someone', 'operator');
    for (const name of Object.keys(stores) as N[]) nodes[name] = await startNode(name, stores[name]);
  });
  afterEach(() => cleanup.run());
  afterAll(async () => {
    for (const node of Object.values<ImageNode>(nodes)) await node.stop();
    await certificates.remove();
  });
  return nodes;
}
