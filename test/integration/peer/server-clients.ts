import { afterAll, afterEach, beforeAll } from 'vitest';
import { connectToPeer } from '../../../src/rpc/connection.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { createCertificates, createCleanup, startServer } from './support.ts';

let certificates: Awaited<ReturnType<typeof createCertificates>>;
export let node1: TlsMaterial;
export let node2: TlsMaterial;
export let alice: TlsMaterial;
export const cleanup = createCleanup();

export async function start(
  handlers: Parameters<typeof startServer>[1],
  options: Parameters<typeof startServer>[2] = {},
) {
  const server = await startServer(node1, handlers, options);
  cleanup.add(() => server.stop(0));
  return server;
}

export function client(port: number, tls: TlsMaterial | undefined, name?: string) {
  const target = { host: '127.0.0.1', port, ...(name === undefined ? {} : { name }) };
  const connection = connectToPeer(target, { tls });
  cleanup.add(() => connection.close());
  return connection;
}

export const hello: RpcHandlers['Peer']['Hello'] = async (_, { caller }) => ({
  name: caller.name,
  version: caller.role,
});

export const apps: RpcHandlers['Cluster']['Apps'] = async (_, { caller }) => ({
  apps: [{ name: caller.name }],
});

export function keys({ ca, cert, key }: TlsMaterial) {
  return { ca, cert, key };
}

/**
 * Creates certificates for two nodes and an operator for a test file, and cleans up after each
 * test.
 */
export function useCertificates(): void {
  beforeAll(async () => {
    certificates = await createCertificates();
    node1 = await certificates.of('node1');
    node2 = await certificates.of('node2');
    alice = await certificates.of('alice', 'operator');
  });
  afterAll(() => certificates.remove());
  afterEach(() => cleanup.run());
}
