import { once } from 'node:events';
import { type AddressInfo, connect as connectTcp, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { connect } from '../../../src/rpc/connection.ts';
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

/** A peer whose machine takes connections at once, and which looks at each after `delay` ms. */
async function busy(tls: TlsMaterial | undefined, delay: number): Promise<number> {
  const served = await startServer(tls, hello);
  cleanup.add(() => served.stop(0));
  const server = createServer({ pauseOnConnect: true }, async (socket) => {
    cleanup.add(() => socket.destroy());
    await pause(delay); // time itself is meant: it has something else to do
    const inner = connectTcp(served.port, '127.0.0.1');
    for (const each of [socket, inner]) each.on('error', () => inner.destroy());
    socket.pipe(inner).pipe(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanup.add(() => server.close());
  return (server.address() as AddressInfo).port;
}

function connectionTo(
  port: number,
  tls: TlsMaterial | undefined,
  times: Parameters<typeof connect>[1]['times'],
) {
  const connection = connect({ host: '127.0.0.1', port, name: 'node1' }, { tls, times: times ?? {} });
  cleanup.add(() => connection.close());
  return connection;
}

describe.each([
  ['TLS', true],
  ['plaintext', false],
])('over %s', (_, secure) => {
  const material = () => (secure ? node1 : undefined);

  async function silent(times: { connect: number; greeting: number }) {
    const served = await startServer(material(), hello);
    cleanup.add(() => served.stop(0));
    const proxy = await createStallingProxy(served.port);
    cleanup.add(proxy.close);
    proxy.stall();
    return { proxy, connection: connectionTo(proxy.port, material(), times) };
  }

  test('a peer that is busy is waited for where its machine has taken the connection', async () => {
    const port = await busy(material(), 600);
    const connection = connectionTo(port, material(), { connect: 150 });
    expect(await connection.call(peerMethods.Hello, {})).toMatchObject({ name: 'node1' });
  });

  test('one that never says anything is given up, and no socket stays', async () => {
    const { proxy, connection } = await silent({ connect: 100, greeting: 400 });
    await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('did not respond within 0.4 s.'),
    });
    await vi.waitFor(() => expect(proxy.open()).toBe(0), { timeout: 2_000 });
  });

  test('who has less time does not wait longer', async () => {
    const { connection } = await silent({ connect: 100, greeting: 20_000 });
    const begun = performance.now();
    const call = connection.call(peerMethods.Hello, {}, { deadline: 300 });
    await expect(call).rejects.toMatchObject({ code: 'unavailable' });
    const signal = AbortSignal.timeout(300);
    await expect(connection.stream(peerMethods.RunStep, {}, { signal }).next()).rejects.toMatchObject({
      code: 'timeout',
    });
    expect(performance.now() - begun).toBeLessThan(5_000);
  });

  test('who comes later than another one waits as long as he does', async () => {
    const { proxy, connection } = await silent({ connect: 1_000, greeting: 3_000 });
    const first = connection.call(peerMethods.Hello, {});
    first.catch(() => undefined); // looked at below
    await vi.waitFor(() => expect(proxy.open()).toBe(1));
    await pause(1_500); // time itself is meant: half of what the first one waits
    const second = connection.call(peerMethods.Hello, {});
    proxy.resume();
    await expect(first).rejects.toMatchObject({ code: 'unavailable' });
    expect(await second).toMatchObject({ name: 'node1' });
  });
});
