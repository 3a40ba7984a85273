import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { Server } from '@grpc/grpc-js';
import { describe, expect, test, vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { Logger } from '../../../src/lib/logger.ts';
import { installAuthGate } from '../../../src/rpc/gate.ts';
import type { AuthenticateCaller, CallContext } from '../../../src/rpc/handler.ts';
import { clusterMethods, healthMethods, peerMethods } from '../../../src/rpc/proto.ts';
import {
  alice,
  apps,
  cleanup,
  client,
  hello,
  keys,
  node1,
  start,
  useCertificates,
} from '../peer/server-clients.ts';
import { createCertificates } from '../peer/support.ts';
import {
  connectWithToken,
  createTestUsers,
  rawSession,
  responseHeadersOf,
  startWithToken,
} from './tokens.ts';

useCertificates();

const APPS = clusterMethods.Apps.path;
const ACCEPTED = { 'grpc-status': '0' };
const REJECTED = { ':status': 200, 'grpc-status': '16', 'covey-code': 'denied' };
const bearerHeader = (token: string) => ({ authorization: `Bearer ${token}` });

/** Sends one message, and then stays open until the call is aborted. */
async function* endless(_: unknown, { signal, caller }: CallContext) {
  yield { app: caller.name };
  await once(signal, 'abort');
  throw signal.reason;
}

describe('a token', () => {
  test("authenticates gRPC calls as its user, with that user's role", async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps }, Peer: { Hello: hello } });
    const connection = connectWithToken(port, token);
    expect((await connection.call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'bob' }]);
    expect(await connection.call(healthMethods.Check, { service: '' })).toEqual({ status: 'SERVING' });
    await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({
      code: 'denied',
      message: 'bob (viewer) may not call /covey.v1.Peer/Hello.',
    });
  });

  test('authenticates server-streaming and bidirectional calls', async () => {
    const { port, token } = await startWithToken({
      Cluster: {
        Watch: async function* (_, { caller }) {
          yield { app: caller.name };
        },
        Exec: async function* (requests, { caller }) {
          for await (const _ of requests) yield { stdout: Buffer.from(caller.name) };
        },
      },
    });
    const connection = connectWithToken(port, token);
    expect(await Array.fromAsync(connection.stream(clusterMethods.Watch, {}))).toMatchObject([
      { app: 'bob' },
    ]);
    const oneRequest = async function* () {
      yield {};
    };
    const [response] = await Array.fromAsync(connection.exchange(clusterMethods.Exec, oneRequest));
    expect(String(response?.stdout)).toBe('bob');
  });

  test('takes precedence over a certificate on the same connection', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const both = client(port, { ...alice, token } as typeof alice);
    expect((await both.call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'bob' }]);
    const session = await rawSession(port, keys(alice));
    expect(await responseHeadersOf(session, APPS, bearerHeader('wrong'))).toMatchObject(REJECTED);
    expect(await responseHeadersOf(session, APPS, { authorization: 'Basic YTpi' })).toMatchObject(ACCEPTED);
  });

  test('is required for each call, even after a valid call on the same connection', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const session = await rawSession(port);
    expect(await responseHeadersOf(session, APPS, bearerHeader(token))).toMatchObject(ACCEPTED);
    expect(await responseHeadersOf(session, '/grpc.health.v1.Health/Check')).toMatchObject(REJECTED);
    expect(await responseHeadersOf(session, APPS, { 'covey-visit': '1' })).toMatchObject(REJECTED);
  });

  test.each([
    ['truncated', (token: string) => token.slice(0, -1)],
    ['unknown', () => createTestUsers().tokenFor({ name: 'eve', role: 'admin' })],
    ['empty', () => ''],
  ])('that is %s is rejected', async (_, makeToken) => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    await expect(
      connectWithToken(port, makeToken(token)).call(clusterMethods.Apps, {}),
    ).rejects.toMatchObject({
      code: 'denied',
      message:
        'Authentication failed: the request has neither a certificate of the cluster nor a valid token.',
      hint: expect.stringContaining('covey login'),
    });
    const stream = connectWithToken(port, makeToken(token)).stream(clusterMethods.Watch, {});
    await expect(stream.next()).rejects.toMatchObject({ code: 'denied' });
    const silent = async function* (ended: AbortSignal) {
      await once(ended, 'abort');
      yield {};
    };
    const both = connectWithToken(port, makeToken(token)).exchange(clusterMethods.Exec, silent);
    await expect(both.next()).rejects.toMatchObject({ code: 'denied' });
  });

  test('is ignored while the cluster has no tokens, and a certificate is then required', async () => {
    const people = createTestUsers();
    const { port } = await start({ Cluster: { Apps: apps } }, people.admission);
    const bare = connectTls({ port, host: '127.0.0.1', ca: node1.ca, ALPNProtocols: ['h2'] }).resume();
    await expect(once(bare, 'close')).rejects.toThrow(/certificate required/i);
    const session = await rawSession(port, keys(alice));
    expect(await responseHeadersOf(session, APPS, bearerHeader('whatever'))).toMatchObject(ACCEPTED);
    const token = people.tokenFor({ name: 'bob', role: 'viewer' });
    expect((await connectWithToken(port, token).call(clusterMethods.Apps, {})).apps).toMatchObject([
      { name: 'bob' },
    ]);
  });
});

describe('an unauthenticated client', () => {
  const methods = [clusterMethods, peerMethods].flatMap((all) => Object.values(all).map(({ path }) => path));
  const paths = [
    ...methods,
    ...['Check', 'Watch', 'List', 'Nope'].map((name) => `/grpc.health.v1.Health/${name}`),
    ...['v1', 'v1alpha'].map((each) => `/grpc.reflection.${each}.ServerReflection/ServerReflectionInfo`),
    ...['/covey.v1.Cluster/Nope', '/', '/metrics'],
  ];

  test('gets the same response for every path', async () => {
    const { port } = await startWithToken({}, { limits: { maxRejectedCalls: 1_000 } });
    const session = await rawSession(port);
    const responses = new Map<string, string[]>();
    for (const path of paths) {
      for (const headers of [{}, bearerHeader('wrong'), { 'content-type': 'text/html' }]) {
        const { date: _, ...response } = await responseHeadersOf(session, path, headers);
        expect(response).toMatchObject(REJECTED);
        responses.set(JSON.stringify(response), [...(responses.get(JSON.stringify(response)) ?? []), path]);
      }
    }
    expect([...responses.values()].map(({ length }) => length)).toEqual([3 * paths.length]);
    expect(paths.length).toBeGreaterThan(30);
  });

  test('cannot use a raw protocol, even with a resumed TLS session', async () => {
    const onRawProtocol = vi.fn((socket: TLSSocket) => socket.destroy());
    const { port } = await startWithToken({}, { protocols: { raw: onRawProtocol } });
    const open = async (protocol: string, session?: Buffer) => {
      const socket = connectTls({
        port,
        host: '127.0.0.1',
        ca: node1.ca,
        ALPNProtocols: [protocol],
        ...(session && { session }),
      });
      socket.on('error', () => undefined); // The server closes the connection.
      cleanup.add(() => socket.destroy());
      const ticket = once(socket, 'session').then(([each]) => each as Buffer);
      await once(socket, 'secureConnect');
      return { socket, ticket };
    };
    const { ticket } = await open('h2');
    for (const session of [undefined, await ticket]) {
      const { socket } = await open('raw', session);
      expect(socket.isSessionReused()).toBe(session !== undefined);
      await once(socket.resume(), 'close');
    }
    expect(onRawProtocol).not.toHaveBeenCalled();
    const session = await rawSession(port, { session: await ticket });
    expect((session.socket as TLSSocket).isSessionReused()).toBe(true);
    expect(await responseHeadersOf(session, '/grpc.health.v1.Health/Check')).toMatchObject(REJECTED);
  });

  test('is disconnected if its certificate is from another CA, even with a valid token', async () => {
    const others = await createCertificates();
    cleanup.add(others.remove);
    const { cert, key } = await others.of('alice', 'operator');
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const wrong = client(port, { ...alice, cert, key, token } as typeof alice);
    await expect(wrong.call(clusterMethods.Apps, {})).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('is disconnected after the timeout, unlike one that has sent a valid token', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } }, { limits: { timeoutMs: 500 } });
    const [authenticated, silent] = [await rawSession(port), await rawSession(port)];
    expect(await responseHeadersOf(authenticated, APPS, bearerHeader(token))).toMatchObject(ACCEPTED);
    const later = await rawSession(port);
    await Promise.all([once(silent, 'close'), once(later, 'close')]);
    expect(await responseHeadersOf(authenticated, APPS, bearerHeader(token))).toMatchObject(ACCEPTED);
  });

  test('is disconnected if it is the oldest and there are too many', async () => {
    const { port, token } = await startWithToken(
      { Cluster: { Apps: apps } },
      { limits: { maxConnections: 2 } },
    );
    const [first, second] = [await rawSession(port), await rawSession(port)];
    const closed = once(first, 'close');
    const third = await rawSession(port);
    await closed;
    for (const each of [second, third])
      expect(await responseHeadersOf(each, APPS, bearerHeader(token))).toMatchObject(ACCEPTED);
    // Authenticated connections no longer use up the limit.
    const more = [await rawSession(port), await rawSession(port)];
    for (const each of [second, third, ...more])
      expect(await responseHeadersOf(each, APPS, bearerHeader(token))).toMatchObject(ACCEPTED);
  });

  test('does not crash the peer by resetting its calls immediately', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const frame = (type: number, flags: number, stream: number, payload: number[]) =>
      Buffer.from([0, 0, payload.length, type, flags, 0, 0, 0, stream, ...payload]);
    const calls = [1, 3, 5].flatMap((stream) => [
      frame(1, 4, stream, [0x83, 0x87, 0x84, 1, 1, 97]), // HEADERS: POST https://a/
      frame(3, 0, stream, [0, 0, 0, constants.NGHTTP2_CANCEL]), // RST_STREAM
    ]);
    const socket = connectTls({ port, host: '127.0.0.1', ca: node1.ca, ALPNProtocols: ['h2'] });
    cleanup.add(() => socket.destroy());
    const ping = frame(6, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8]);
    const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    socket.write(Buffer.concat([preface, frame(4, 0, 0, []), ...calls, ping]));
    const pong = frame(6, 1, 0, [1, 2, 3, 4, 5, 6, 7, 8]);
    let read = Buffer.alloc(0);
    while (!read.includes(pong)) read = Buffer.concat([read, ...(await once(socket, 'data'))]);
    expect(await responseHeadersOf(await rawSession(port), APPS, bearerHeader(token))).toMatchObject(
      ACCEPTED,
    );
  });

  const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
  test.each([
    ['HTTP/1.1', 'GET / HTTP/1.1\r\nhost: a\r\n\r\n'],
    ['an invalid frame', `${preface}${'\xff'.repeat(64)}`],
    ['an incomplete frame', `${preface}\0\0\x09`],
  ])('does not crash the peer by sending %s', async (_, bytes) => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } }, { limits: { timeoutMs: 300 } });
    const socket = connectTls({ port, host: '127.0.0.1', ca: node1.ca, ALPNProtocols: ['h2'] });
    socket.on('error', () => undefined); // The server may close the connection in any way.
    await once(socket, 'secureConnect');
    socket.write(Buffer.from(bytes, 'latin1'));
    await once(socket.resume(), 'close');
    expect(await responseHeadersOf(await rawSession(port), APPS, bearerHeader(token))).toMatchObject(
      ACCEPTED,
    );
  });

  test('is disconnected after five invalid tokens', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const session = await rawSession(port);
    const closed = once(session, 'close');
    for (let tried = 0; tried < 5; tried++)
      expect(await responseHeadersOf(session, APPS, bearerHeader(`wrong${tried}`))).toMatchObject(REJECTED);
    await closed;
    expect(await responseHeadersOf(await rawSession(port), APPS, bearerHeader(token))).toMatchObject(
      ACCEPTED,
    );
  });

  test('cannot exhaust memory with large headers', async () => {
    const recognise = vi.fn(() => alice);
    const { port } = await startWithToken({ Cluster: { Apps: apps } }, { recognise });
    const session = await rawSession(port, { maxSendHeaderBlockLength: 1_000_000 });
    const rejected = once(session, 'goaway');
    // The failure is checked below.
    await responseHeadersOf(session, APPS, bearerHeader('x'.repeat(200_000))).catch(() => undefined);
    // Node.js rejects headers that are larger than 64 KiB.
    expect((await rejected)[0]).toBe(constants.NGHTTP2_COMPRESSION_ERROR);
    expect(recognise).not.toHaveBeenCalled();
  });
});

describe('a change of permissions', () => {
  test('immediately cancels the streams and closes the connection of a revoked token, and of no other', async () => {
    const { port, people, token } = await startWithToken({ Cluster: { Watch: endless } });
    const session = await rawSession(port);
    const health = responseHeadersOf(session, '/grpc.health.v1.Health/Watch', bearerHeader(token));
    const others = connectWithToken(port, people.tokenFor({ name: 'carol', role: 'viewer' }));
    const [stream, other] = [connectWithToken(port, token), others].map((each) =>
      each.stream(clusterMethods.Watch, {}),
    );
    expect((await stream?.next())?.value).toMatchObject({ app: 'bob' });
    expect((await other?.next())?.value).toMatchObject({ app: 'carol' });
    const closed = once(session, 'close');
    people.revoke('bob');
    await expect(stream?.next()).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/^The token \w+ is good no more$/),
    });
    await Promise.all([health, closed]);
    const next = other?.next();
    expect(
      await Promise.race([
        next,
        connectWithToken(port, people.tokenFor({ name: 'dave', role: 'viewer' })).call(healthMethods.Check, {
          service: '',
        }),
      ]),
    ).toEqual({ status: 'SERVING' });
    await expect(connectWithToken(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject({
      code: 'denied',
    });
    people.revoke('carol');
    await expect(next).rejects.toMatchObject({ code: 'denied' });
  });

  test('cancels the stream and rejects new calls of a blocked certificate', async () => {
    const { port, people } = await startWithToken({ Cluster: { Watch: endless, Apps: apps } });
    const connection = client(port, alice);
    const stream = connection.stream(clusterMethods.Watch, {});
    expect((await stream.next()).value).toMatchObject({ app: 'alice' });
    people.revoke('alice');
    const blocked = { code: 'denied', message: 'alice is blocked' };
    await expect(stream.next()).rejects.toMatchObject(blocked);
    await expect(connection.call(clusterMethods.Apps, {})).rejects.toMatchObject(blocked);
    await expect(connection.call(healthMethods.Check, { service: '' })).rejects.toMatchObject(blocked);
  });

  test('cancels no stream while the users are temporarily unavailable', async () => {
    const people = createTestUsers();
    const token = people.tokenFor({ name: 'bob', role: 'viewer' });
    let areUsersLoaded = true;
    const recognise: AuthenticateCaller = (credentials) => {
      if (areUsersLoaded) return people.admission.recognise(credentials);
      throw new CoveyError('unavailable', 'Nobody is known yet');
    };
    const handlers = { Cluster: { Watch: endless, Apps: apps } };
    const { port } = await start(handlers, { ...people.admission, recognise });
    const streams = [connectWithToken(port, token), client(port, alice)].map((each) =>
      each.stream(clusterMethods.Watch, {}),
    );
    for (const stream of streams) await stream.next();
    areUsersLoaded = false;
    people.revoke('nobody');
    // The error is `unavailable`, so that the client tries another peer.
    const unknown = { code: 'unavailable', message: 'Nobody is known yet' };
    await expect(connectWithToken(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject(unknown);
    expect(await responseHeadersOf(await rawSession(port), APPS)).toMatchObject(REJECTED);
    areUsersLoaded = true;
    people.revoke('bob');
    const [bobs, alices] = streams.map((stream) => stream.next());
    await expect(bobs).rejects.toMatchObject({ message: expect.stringContaining('is good no more') });
    people.revoke('alice');
    await expect(alices).rejects.toMatchObject({ message: 'alice is blocked' });
  });

  test("cancels a running call if the caller's role has changed", async () => {
    const { port, people, token } = await startWithToken({ Cluster: { Watch: endless, Apps: apps } });
    const connection = connectWithToken(port, token);
    const stream = connection.stream(clusterMethods.Watch, {});
    await stream.next();
    people.change('bob', { name: 'bob', role: 'monitor' });
    await expect(stream.next()).rejects.toMatchObject({
      code: 'denied',
      message: 'The permissions of bob changed during the call.',
    });
    expect((await connection.call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'bob' }]);
  });
});

test('repeated rejections of one address are logged only once', async () => {
  const warn = vi.fn();
  const logger = { info: vi.fn(), warn } as unknown as Logger;
  const { port } = await startWithToken({ Cluster: { Apps: apps } }, { logger });
  for (const headers of [{}, bearerHeader('wrong'), {}])
    await responseHeadersOf(await rawSession(port), APPS, headers);
  const fields = { why: 'The request has no token.', code: 'denied', from: '127.0.0.1' };
  expect(warn.mock.calls).toEqual([[fields, 'Rejected a gRPC call']]);
});

test('the gate fails at startup if it cannot intercept the streams of grpc-js', () => {
  const wrong = () => installAuthGate(new Server(), { plaintext: false, warn: () => undefined });
  expect(wrong).toThrow('This version of grpc-js is not supported');
});
