import { once } from 'node:events';
import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { connectToPeer, type PeerConnection } from '../../../src/rpc/connection.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import { createCleanup } from './support.ts';
import { unresponsivePort } from './unresponsive-port.ts';

const times = { connect: 300, greeting: 300 };

const cleanup = createCleanup();
afterEach(() => cleanup.run());

function connectTo(port: number): PeerConnection {
  const connection = connectToPeer({ host: '127.0.0.1', port, name: 'node1' }, { tls: undefined, times });
  cleanup.add(() => connection.close());
  return connection;
}

/** Starts each kind of call and waits for its first response. */
const kinds: [string, (connection: PeerConnection) => Promise<unknown>][] = [
  ['a call', (connection) => connection.call(peerMethods.Hello, {})],
  ['a stream', (connection) => connection.stream(peerMethods.RunStep, {}).next()],
  [
    'an exchange',
    (connection) =>
      connection
        .exchange(peerMethods.ContainerExec, async function* () {
          yield {};
        })
        .next(),
  ],
];

/**
 * Asserts that the call fails with a connect timeout, long before the kernel stops retrying its SYN
 * packets.
 */
async function expectConnectTimeout(running: Promise<unknown>): Promise<void> {
  const startedAt = performance.now();
  const error = await running.then(
    () => new Error('It went well'),
    (thrown: unknown) => thrown,
  );
  if (!(error instanceof CoveyError)) throw error;
  expect(error).toMatchObject({
    code: 'unavailable',
    message: expect.stringMatching(/^node1 \(127\S+\) did not respond within 0\.3 s\.$/),
    hint: expect.stringContaining('the node and its peer are running'),
  });
  expect(performance.now() - startedAt).toBeLessThan(1_500);
}

/**
 * Starts an HTTP/2 server that serves one connection. After the first call arrives, the port drops
 * all further SYN packets.
 */
async function startSingleConnectionServer(): Promise<{ port: number; first: Promise<ServerHttp2Stream> }> {
  const http2 = createHttp2Server();
  const listener = createServer((socket) => {
    cleanup.add(() => socket.destroy());
    http2.emit('connection', socket);
  });
  listener.listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const first = once(http2, 'stream').then(async ([stream]) => {
    listener.close();
    await unresponsivePort(cleanup, port);
    return stream as ServerHttp2Stream;
  });
  return { port, first };
}

describe.each(kinds)('%s', (_, startCall) => {
  test('fails within the connect timeout if it shares a connection attempt with another call that times out', async () => {
    const connection = connectTo(await unresponsivePort(cleanup));
    const other = connection.call(peerMethods.Hello, {});
    const running = startCall(connection);
    await Promise.all([expectConnectTimeout(other), expectConnectTimeout(running)]);
    await expectConnectTimeout(startCall(connection));
  });

  // grpc-js retries a refused stream once, on a new connection.
  test('fails within the connect timeout if the node refuses the stream and then becomes unreachable', async () => {
    const { port, first } = await startSingleConnectionServer();
    const connection = connectTo(port);
    const running = startCall(connection);
    const stream = await Promise.race([first, running.then(() => first)]);
    stream.on('error', () => undefined); // the stream is refused on purpose below
    stream.session?.goaway();
    stream.close(constants.NGHTTP2_REFUSED_STREAM);
    await expectConnectTimeout(running);
    await expectConnectTimeout(startCall(connection));
  });
});

test('a running call still gets its response after the node stops accepting connections', async () => {
  const { port, first } = await startSingleConnectionServer();
  const connection = connectTo(port);
  const response = connection.call(peerMethods.Hello, {});
  const stream = await first;
  stream.session?.goaway();
  await expectConnectTimeout(connection.call(peerMethods.Hello, {}));
  await expectConnectTimeout(connection.stream(peerMethods.RunStep, {}).next());
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  // An empty gRPC message: uncompressed, with length 0.
  stream.end(Buffer.alloc(5));
  expect(await response).toMatchObject({ name: '' });
});
