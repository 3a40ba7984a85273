import { once } from 'node:events';
import { type AddressInfo, connect as connectTcp, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { connectToPeer } from '../../../src/rpc/connection.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { createCertificates, createCleanup, createStallingProxy, startServer } from './support.ts';

let certificates: Awaited<ReturnType<typeof createCertificates>>;
let node1: TlsMaterial;
beforeAll(async () => {
  certificates = await createCertificates();
  node1 = await certificates.of('node1');
});
afterAll(() => certificates.remove());
const cleanup = createCleanup();
afterEach(() => cleanup.run());

const hello = { Peer: { Hello: async () => ({ name: 'node1' }) } };

/**
 * Starts a peer whose kernel accepts connections immediately, but which reads from each only after
 * `delayMs`. Returns its port.
 */
async function startBusyPeer(tls: TlsMaterial | undefined, delayMs: number): Promise<number> {
  const peer = await startServer(tls, hello);
  cleanup.add(() => peer.stop(0));
  const server = createServer({ pauseOnConnect: true }, async (socket) => {
    cleanup.add(() => socket.destroy());
    await pause(delayMs); // the delay is intended: it simulates a busy peer
    const upstream = connectTcp(peer.port, '127.0.0.1');
    for (const each of [socket, upstream]) each.on('error', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanup.add(() => server.close());
  return (server.address() as AddressInfo).port;
}

function connectionTo(
  port: number,
  tls: TlsMaterial | undefined,
  times: Parameters<typeof connectToPeer>[1]['times'],
) {
  const connection = connectToPeer({ host: '127.0.0.1', port, name: 'node1' }, { tls, times: times ?? {} });
  cleanup.add(() => connection.close());
  return connection;
}

describe.each([
  ['TLS', true],
  ['plaintext', false],
])('connecting over %s', (_, secure) => {
  const material = () => (secure ? node1 : undefined);

  async function connectToStalledPeer(times: { connect: number; greeting: number }) {
    const peer = await startServer(material(), hello);
    cleanup.add(() => peer.stop(0));
    const proxy = await createStallingProxy(peer.port);
    cleanup.add(proxy.close);
    proxy.stall();
    return { proxy, connection: connectionTo(proxy.port, material(), times) };
  }

  test('waits beyond the connect timeout for a busy peer whose machine has accepted the connection', async () => {
    const port = await startBusyPeer(material(), 600);
    const connection = connectionTo(port, material(), { connect: 150 });
    expect(await connection.call(peerMethods.Hello, {})).toMatchObject({ name: 'node1' });
  });

  test('fails and closes the socket if the peer never responds', async () => {
    const { proxy, connection } = await connectToStalledPeer({ connect: 100, greeting: 400 });
    await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('did not respond within 0.4 s.'),
    });
    await vi.waitFor(() => expect(proxy.open()).toBe(0), { timeout: 2_000 });
  });

  test("fails at the caller's deadline or abort if that comes before the handshake timeout", async () => {
    const { connection } = await connectToStalledPeer({ connect: 100, greeting: 20_000 });
    const startedAt = performance.now();
    const call = connection.call(peerMethods.Hello, {}, { deadline: 300 });
    await expect(call).rejects.toMatchObject({ code: 'unavailable' });
    const signal = AbortSignal.timeout(300);
    await expect(connection.stream(peerMethods.RunStep, {}, { signal }).next()).rejects.toMatchObject({
      code: 'timeout',
    });
    expect(performance.now() - startedAt).toBeLessThan(5_000);
  });

  test("gives a call that starts during another call's connection attempt its own full timeout", async () => {
    const { proxy, connection } = await connectToStalledPeer({ connect: 1_000, greeting: 3_000 });
    const first = connection.call(peerMethods.Hello, {});
    first.catch(() => undefined); // asserted below
    await vi.waitFor(() => expect(proxy.open()).toBe(1));
    await pause(1_500); // the delay is intended: it is half of the first call's timeout
    const second = connection.call(peerMethods.Hello, {});
    proxy.resume();
    await expect(first).rejects.toMatchObject({ code: 'unavailable' });
    expect(await second).toMatchObject({ name: 'node1' });
  });
});
