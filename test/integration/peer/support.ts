import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import type { CertificateRole, RpcHandlers } from '../../../src/rpc/handler.ts';
import { clusterMethods, peerMethods } from '../../../src/rpc/proto.ts';
import { type RpcServer, serveRpc } from '../../../src/rpc/server.ts';
import { loadTls, type TlsMaterial } from '../../../src/rpc/tls.ts';

export const logger = createLogger({ level: 'silent' });

/** Returns a list of cleanup functions, which `run` calls in reverse order. */
export function createCleanup(): { add(undo: () => unknown): void; run(): Promise<void> } {
  const undos: (() => unknown)[] = [];
  return {
    add: (undo) => undos.push(undo),
    run: async () => {
      for (const undo of undos.splice(0).reverse()) await undo();
    },
  };
}

/**
 * Creates the CA of a new cluster. `of` issues a real certificate into a directory with the same
 * layout as on a node.
 */
export async function createCertificates(): Promise<{
  dir: (name: string) => string;
  of: (name: string, role?: CertificateRole, san?: string[]) => Promise<TlsMaterial>;
  remove: () => Promise<void>;
}> {
  const root = await mkdtemp(join(tmpdir(), 'covey-tls-'));
  const dir = (name: string) => join(root, name);
  await initCa({ dir: dir('ca') });
  return {
    dir,
    of: async (name, role = 'peer', san = []) => {
      const { cert, key } = await issueCertificate({ name, role, san, dir: dir('ca'), out: dir(name) });
      return await loadTls({ ca: join(dir(name), 'ca.pem'), cert, key });
    },
    remove: () => rm(root, { recursive: true }),
  };
}

/**
 * Returns `handlers`, completed with a handler that fails with `refused` for every other method.
 */
export function handlersWith(handlers: {
  Cluster?: Partial<RpcHandlers['Cluster']>;
  Peer?: Partial<RpcHandlers['Peer']>;
}): RpcHandlers {
  const refuse = async (): Promise<never> => {
    throw new CoveyError('refused', 'not in this test');
  };
  async function* refuseStream(): AsyncGenerator<never, void> {
    yield await refuse();
  }
  const refuseAll = (methods: object): object =>
    Object.fromEntries(
      Object.entries(methods as Record<string, { responseStream: boolean }>).map(
        ([name, { responseStream }]) => [name, responseStream ? refuseStream : refuse],
      ),
    );
  return {
    Cluster: { ...refuseAll(clusterMethods), ...handlers.Cluster } as RpcHandlers['Cluster'],
    Peer: { ...refuseAll(peerMethods), ...handlers.Peer } as RpcHandlers['Peer'],
  };
}

/** Starts a real server on a free loopback port and marks it as serving. */
export async function startServer(
  tls: TlsMaterial | undefined,
  handlers: Parameters<typeof handlersWith>[0],
  options: Partial<Parameters<typeof serveRpc>[0]> = {},
): Promise<RpcServer> {
  const server = await serveRpc({
    config: { listen: { host: '127.0.0.1', port: 0 }, insecure: false },
    tls,
    handlers: handlersWith(handlers),
    logger,
    ...options,
  });
  server.setServing(true);
  return server;
}

/**
 * Starts a TCP proxy that can drop all traffic without closing any connection, like a firewall that
 * has lost its connection state.
 */
export async function createStallingProxy(target: number): Promise<{
  port: number;
  /** Drops all data from now on. New connections are accepted, but not forwarded. */
  stall: () => void;
  /** Forwards new connections again. Stalled connections stay dead. */
  resume: () => void;
  /** Returns the number of connections that the client has not closed. */
  open: () => number;
  close: () => void;
}> {
  const sockets = new Set<Socket>();
  const stallers: (() => void)[] = [];
  let stalled = false;
  const server = createServer((client) => {
    sockets.add(client);
    client.on('error', () => undefined).once('close', () => sockets.delete(client));
    // Read and discard the data, so that the client notices only the silence and the proxy still
    // sees its FIN.
    if (stalled) return client.resume();
    const upstream = connect(target, '127.0.0.1');
    upstream.on('error', () => client.destroy()).once('close', () => client.destroy());
    client.once('close', () => upstream.destroy());
    client.on('data', (bytes) => stalled || upstream.write(bytes));
    upstream.on('data', (bytes) => stalled || client.write(bytes));
    // A stalled connection never resumes, because a partial TLS record would cause an error instead
    // of silence.
    stallers.push(() => {
      client.removeAllListeners('data').resume();
      upstream.removeAllListeners('data').resume();
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    stall: () => {
      stalled = true;
      for (const stallConnection of stallers.splice(0)) stallConnection();
    },
    resume: () => {
      stalled = false;
    },
    open: () => sockets.size,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
