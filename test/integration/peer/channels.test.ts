import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createPeerChannels } from '../../../src/rpc/channels.ts';
import { connectToPeer, type PeerConnection } from '../../../src/rpc/connection.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import type { RpcServer } from '../../../src/rpc/server.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { createCertificates, createCleanup, createStallingProxy, startServer } from './support.ts';
import { unresponsivePort } from './unresponsive-port.ts';

const times = { connect: 300, greeting: 300, keepalive: 200, keepaliveTimeout: 200 };
const hello: RpcHandlers['Peer']['Hello'] = async () => ({ name: 'node1' });

let certificates: Awaited<ReturnType<typeof createCertificates>>;
let node1: TlsMaterial;
let node2: TlsMaterial;
beforeAll(async () => {
  certificates = await createCertificates();
  node1 = await certificates.of('node1');
  node2 = await certificates.of('node2');
});
afterAll(() => certificates.remove());

const cleanup = createCleanup();
afterEach(() => cleanup.run());

async function start(
  handlers: Parameters<typeof startServer>[1],
  tls: TlsMaterial | undefined = node1,
): Promise<RpcServer> {
  const server = await startServer(tls, handlers);
  cleanup.add(() => server.stop(0));
  return server;
}

async function connectThroughProxy(
  handlers: Parameters<typeof startServer>[1],
  tls: TlsMaterial | undefined = node1,
) {
  const server = await start(handlers, tls);
  const proxy = await createStallingProxy(server.port);
  cleanup.add(proxy.close);
  const connection = connectToPeer({ host: '127.0.0.1', port: proxy.port }, { tls: tls && node2, times });
  cleanup.add(() => connection.close());
  return { proxy, connection };
}

/** Waits for a call to fail. Returns its error and the elapsed milliseconds. */
async function measureFailure(call: Promise<unknown>): Promise<{ error: CoveyError; elapsedMs: number }> {
  const startedAt = performance.now();
  const error = await call.then(
    () => new Error('It went well'),
    (thrown: unknown) => thrown,
  );
  if (!(error instanceof CoveyError)) throw error;
  return { error, elapsedMs: performance.now() - startedAt };
}

/** Asserts that a call fails quickly with `unavailable` or `timeout`. */
async function expectQuickFailure(connection: PeerConnection): Promise<void> {
  const { error, elapsedMs } = await measureFailure(
    connection.call(peerMethods.Hello, {}, { deadline: 1_000 }),
  );
  expect(['unavailable', 'timeout']).toContain(error.code);
  expect(elapsedMs).toBeLessThan(1_500);
}

describe.each([
  ['TLS', true],
  ['plaintext', false],
])('a half-open connection over %s', (_, secure) => {
  const credentials = () => (secure ? node1 : undefined);

  test('is detected by pings and replaced as soon as the network works again', async () => {
    const { proxy, connection } = await connectThroughProxy({ Peer: { Hello: hello } }, credentials());
    expect(await connection.call(peerMethods.Hello, {})).toMatchObject({ name: 'node1' });
    proxy.stall();
    await expectQuickFailure(connection);
    await expectQuickFailure(connection);
    await expectQuickFailure(connection);
    proxy.resume();
    expect(await connection.call(peerMethods.Hello, {}, { deadline: 2_000 })).toMatchObject({
      name: 'node1',
    });
  });

  test('leaves no socket open if the other side accepts connections and never responds', async () => {
    const { proxy, connection } = await connectThroughProxy({ Peer: { Hello: hello } }, credentials());
    proxy.stall();
    for (let attempt = 0; attempt < 3; attempt++) await expectQuickFailure(connection);
    connection.close();
    await vi.waitFor(() => expect(proxy.open()).toBe(0), { timeout: 2_000 });
  });

  test('fails a stream that is waiting for its next message', async () => {
    const { proxy, connection } = await connectThroughProxy(
      {
        Peer: {
          async *RunStep(_request, { signal }) {
            yield { detail: 'begun' };
            await new Promise((resolve) => signal.addEventListener('abort', resolve));
          },
        },
      },
      credentials(),
    );
    const stream = connection.stream(peerMethods.RunStep, {});
    expect((await stream.next()).value).toMatchObject({ detail: 'begun' });
    proxy.stall();
    const { error, elapsedMs: after } = await measureFailure(stream.next());
    expect(error.code).toBe('unavailable');
    expect(after).toBeLessThan(2_000);
  });
});

describe('a call', () => {
  test('fails immediately with ECONNREFUSED if nothing listens on the port', async () => {
    const server = await startServer(node1, {});
    await server.stop(0);
    const connection = connectToPeer({ host: '127.0.0.1', port: server.port, name: 'node1' }, { tls: node2 });
    cleanup.add(() => connection.close());
    const { error, elapsedMs: after } = await measureFailure(connection.call(peerMethods.Hello, {}));
    expect(error).toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(/^Cannot connect to node1 \(127.*ECONNREFUSED/),
    });
    expect(after).toBeLessThan(1_000);
  });

  test('fails within the connect timeout if the machine does not respond to SYN packets', async () => {
    const port = await unresponsivePort(cleanup);
    const connection = connectToPeer({ host: '127.0.0.1', port, name: 'node1' }, { tls: node2, times });
    cleanup.add(() => connection.close());
    for (let attempt = 0; attempt < 2; attempt++) {
      const { error, elapsedMs: after } = await measureFailure(connection.call(peerMethods.Hello, {}));
      expect(error).toMatchObject({
        code: 'unavailable',
        message: expect.stringContaining('did not respond within'),
      });
      expect(after).toBeLessThan(1_500);
    }
  });

  test('succeeds as soon as the peer is back, without a backoff delay', async () => {
    const first = await startServer(node1, { Peer: { Hello: hello } });
    const { port } = first;
    const connection = connectToPeer({ host: '127.0.0.1', port }, { tls: node2 });
    cleanup.add(() => connection.close());
    await connection.call(peerMethods.Hello, {});
    await first.stop(0);
    for (let attempt = 0; attempt < 5; attempt++) {
      await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({ code: 'unavailable' });
    }
    const second = await startServer(
      node1,
      { Peer: { Hello: hello } },
      { config: { listen: { host: '127.0.0.1', port }, insecure: false } },
    );
    cleanup.add(() => second.stop(0));
    expect(await connection.call(peerMethods.Hello, {})).toMatchObject({ name: 'node1' });
  });

  test('times out at its deadline without affecting other calls on the connection', async () => {
    const gate = Promise.withResolvers<void>();
    const server = await start({
      Peer: {
        Hello: () => new Promise(() => undefined),
        async *RunStep() {
          yield { detail: 'begun' };
          await gate.promise;
          yield { detail: 'done' };
        },
      },
    });
    // This connection does not use `times`, so that a briefly busy machine is not mistaken for a
    // dead peer.
    const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: node2 });
    cleanup.add(() => connection.close());
    const stream = connection.stream(peerMethods.RunStep, {});
    await stream.next();
    const { error, elapsedMs: after } = await measureFailure(
      connection.call(peerMethods.Hello, {}, { deadline: 200 }),
    );
    expect(error.code).toBe('timeout');
    expect(after).toBeLessThan(1_000);
    gate.resolve();
    expect((await stream.next()).value).toMatchObject({ detail: 'done' });
    expect(await stream.next()).toMatchObject({ done: true });
  });

  test('is not sent if its signal is aborted, and stops waiting for a connection on abort', async () => {
    let calls = 0;
    const { proxy, connection } = await connectThroughProxy({
      Peer: {
        Hello: async () => {
          calls++;
          return {};
        },
      },
    });
    const signal = AbortSignal.abort(new CoveyError('cancelled', 'enough'));
    await expect(connection.call(peerMethods.Hello, {}, { signal })).rejects.toThrow('enough');
    await expect(connection.stream(peerMethods.RunStep, {}, { signal }).next()).rejects.toThrow('enough');
    proxy.stall();
    const { error, elapsedMs: after } = await measureFailure(
      connection.call(peerMethods.Hello, {}, { signal: AbortSignal.timeout(50) }),
    );
    expect(error.code).toBe('timeout');
    expect(after).toBeLessThan(250);
    expect(calls).toBe(0);
  });
});

test('a stream times out if the server sends nothing for too long, but not because the reader is slow', async () => {
  const server = await start({
    Peer: {
      async *RunStep(_request, { signal }) {
        yield { detail: 'one' };
        yield { detail: 'two' };
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
      },
    },
  });
  const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: node2 });
  cleanup.add(() => connection.close());
  const stream = connection.stream(peerMethods.RunStep, {}, { idle: 150 });
  await stream.next();
  // The delay is intended: the reader is slower than the `idle` timeout.
  await new Promise((resolve) => setTimeout(resolve, 400));
  expect((await stream.next()).value).toMatchObject({ detail: 'two' });
  const { error } = await measureFailure(stream.next());
  expect(error).toMatchObject({
    code: 'timeout',
    message: expect.stringContaining('sent no data for 0.15 s'),
  });
});

describe('the connection pool', () => {
  test('keeps one connection per node, replaces it if the address changes, and closes it if the node leaves', async () => {
    const { port } = await start({ Peer: { Hello: hello } });
    const other = await start({ Peer: { Hello: async () => ({ name: 'moved' }) } });
    const channels = createPeerChannels({ tls: node2, times });
    cleanup.add(() => channels.close());
    const node = { name: 'node1', address: '127.0.0.1', port };
    const before = channels.to(node);
    expect(channels.to(node)).toBe(before);
    const after = channels.to({ ...node, port: other.port });
    expect(after).not.toBe(before);
    expect(await after.call(peerMethods.Hello, {})).toMatchObject({ name: 'moved' });
    await expect(before.call(peerMethods.Hello, {})).rejects.toMatchObject({ code: 'unavailable' });
    channels.retainOnly(['node1']);
    expect(await after.call(peerMethods.Hello, {})).toMatchObject({ name: 'moved' });
    channels.retainOnly(['node2']);
    await expect(after.call(peerMethods.Hello, {})).rejects.toThrow(/^The connection to \S+ .*is closed\.$/);
  });

  test("rejects a node that presents another node's certificate", async () => {
    const { port } = await start({ Peer: { Hello: hello } });
    const channels = createPeerChannels({ tls: node2, times });
    cleanup.add(() => channels.close());
    const call = channels.to({ name: 'node3', address: '127.0.0.1', port }).call(peerMethods.Hello, {});
    await expect(call).rejects.toThrow(/is for the node "node1", not "node3"/);
  });
});
