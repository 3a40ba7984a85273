import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { Server } from '@grpc/grpc-js';
import { describe, expect, test, vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { Logger } from '../../../src/lib/logger.ts';
import { guard } from '../../../src/rpc/gate.ts';
import type { CallContext, Recognise } from '../../../src/rpc/handler.ts';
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
import { answerOf, createPeople, holder, rawSession, startWithToken } from './tokens.ts';

useCertificates();

const APPS = clusterMethods.Apps.path;
const GOOD = { 'grpc-status': '0' };
const REFUSED = { ':status': 200, 'grpc-status': '16', 'covey-code': 'denied' };
const bearing = (token: string) => ({ authorization: `Bearer ${token}` });

/** Says once, and then nothing until the caller is gone. */
async function* endless(_: unknown, { signal, caller }: CallContext) {
  yield { app: caller.name };
  await once(signal, 'abort');
  throw signal.reason;
}

describe('a token', () => {
  test('lets in for gRPC, as whom it is recognised', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps }, Peer: { Hello: hello } });
    const connection = holder(port, token);
    expect((await connection.call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'bob' }]);
    expect(await connection.call(healthMethods.Check, { service: '' })).toEqual({ status: 'SERVING' });
    await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({
      code: 'denied',
      message: 'bob (viewer) may not call /covey.v1.Peer/Hello.',
    });
  });

  test('goes with streams in both directions', async () => {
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
    const connection = holder(port, token);
    expect(await Array.fromAsync(connection.stream(clusterMethods.Watch, {}))).toMatchObject([
      { app: 'bob' },
    ]);
    const asked = async function* () {
      yield {};
    };
    const [answer] = await Array.fromAsync(connection.exchange(clusterMethods.Exec, asked));
    expect(String(answer?.stdout)).toBe('bob');
  });

  test('counts more than the certificate beside it', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const both = client(port, { ...alice, token } as typeof alice);
    expect((await both.call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'bob' }]);
    const session = await rawSession(port, keys(alice));
    expect(await answerOf(session, APPS, bearing('wrong'))).toMatchObject(REFUSED);
    expect(await answerOf(session, APPS, { authorization: 'Basic YTpi' })).toMatchObject(GOOD);
  });

  test('is needed for each call, whatever came before on the connection', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const session = await rawSession(port);
    expect(await answerOf(session, APPS, bearing(token))).toMatchObject(GOOD);
    expect(await answerOf(session, '/grpc.health.v1.Health/Check')).toMatchObject(REFUSED);
    expect(await answerOf(session, APPS, { 'covey-visit': '1' })).toMatchObject(REFUSED);
  });

  test.each([
    ['mangled', (token: string) => token.slice(0, -1)],
    ['of nobody', () => createPeople().tokenFor({ name: 'eve', role: 'admin' })],
    ['empty', () => ''],
  ])('that is %s is refused', async (_, made) => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    await expect(holder(port, made(token)).call(clusterMethods.Apps, {})).rejects.toMatchObject({
      code: 'denied',
      message:
        'Authentication failed: the request has neither a certificate of the cluster nor a valid token.',
      hint: expect.stringContaining('covey login'),
    });
    const stream = holder(port, made(token)).stream(clusterMethods.Watch, {});
    await expect(stream.next()).rejects.toMatchObject({ code: 'denied' });
    const silent = async function* (ended: AbortSignal) {
      await once(ended, 'abort');
      yield {};
    };
    const both = holder(port, made(token)).exchange(clusterMethods.Exec, silent);
    await expect(both.next()).rejects.toMatchObject({ code: 'denied' });
  });

  test('is of no use where none is known: all is as without tokens', async () => {
    const people = createPeople();
    const { port } = await start({ Cluster: { Apps: apps } }, people.admission);
    const bare = connectTls({ port, host: '127.0.0.1', ca: node1.ca, ALPNProtocols: ['h2'] }).resume();
    await expect(once(bare, 'close')).rejects.toThrow(/certificate required/i);
    const session = await rawSession(port, keys(alice));
    expect(await answerOf(session, APPS, bearing('whatever'))).toMatchObject(GOOD);
    const token = people.tokenFor({ name: 'bob', role: 'viewer' });
    expect((await holder(port, token).call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'bob' }]);
  });
});

describe('a stranger', () => {
  const methods = [clusterMethods, peerMethods].flatMap((all) => Object.values(all).map(({ path }) => path));
  const paths = [
    ...methods,
    ...['Check', 'Watch', 'List', 'Nope'].map((name) => `/grpc.health.v1.Health/${name}`),
    ...['v1', 'v1alpha'].map((each) => `/grpc.reflection.${each}.ServerReflection/ServerReflectionInfo`),
    ...['/covey.v1.Cluster/Nope', '/', '/metrics'],
  ];

  test('gets the same answer for whatever he calls', async () => {
    const { port } = await startWithToken({}, { patience: { refusals: 1_000 } });
    const session = await rawSession(port);
    const answers = new Map<string, string[]>();
    for (const path of paths) {
      for (const headers of [{}, bearing('wrong'), { 'content-type': 'text/html' }]) {
        const { date: _, ...answer } = await answerOf(session, path, headers);
        expect(answer).toMatchObject(REFUSED);
        answers.set(JSON.stringify(answer), [...(answers.get(JSON.stringify(answer)) ?? []), path]);
      }
    }
    expect([...answers.values()].map(({ length }) => length)).toEqual([3 * paths.length]);
    expect(paths.length).toBeGreaterThan(30);
  });

  test('has no other protocol than gRPC, also when he comes again', async () => {
    const taken = vi.fn((socket: TLSSocket) => socket.destroy());
    const { port } = await startWithToken({}, { protocols: { raw: taken } });
    const open = async (protocol: string, session?: Buffer) => {
      const socket = connectTls({
        port,
        host: '127.0.0.1',
        ca: node1.ca,
        ALPNProtocols: [protocol],
        ...(session && { session }),
      });
      socket.on('error', () => undefined); // the server cuts it off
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
    expect(taken).not.toHaveBeenCalled();
    const session = await rawSession(port, { session: await ticket });
    expect((session.socket as TLSSocket).isSessionReused()).toBe(true);
    expect(await answerOf(session, '/grpc.health.v1.Health/Check')).toMatchObject(REFUSED);
  });

  test('with a certificate of another authority is cut off, whatever token he has', async () => {
    const others = await createCertificates();
    cleanup.add(others.remove);
    const { cert, key } = await others.of('alice', 'operator');
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const wrong = client(port, { ...alice, cert, key, token } as typeof alice);
    await expect(wrong.call(clusterMethods.Apps, {})).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('who stays silent is cut off, and who has shown a token is not', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } }, { patience: { silence: 500 } });
    const [known, silent] = [await rawSession(port), await rawSession(port)];
    expect(await answerOf(known, APPS, bearing(token))).toMatchObject(GOOD);
    const later = await rawSession(port);
    await Promise.all([once(silent, 'close'), once(later, 'close')]);
    expect(await answerOf(known, APPS, bearing(token))).toMatchObject(GOOD);
  });

  test('makes room for others when there are too many', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } }, { patience: { strangers: 2 } });
    const [first, second] = [await rawSession(port), await rawSession(port)];
    const gone = once(first, 'close');
    const third = await rawSession(port);
    await gone;
    for (const each of [second, third])
      expect(await answerOf(each, APPS, bearing(token))).toMatchObject(GOOD);
    // These are known now, and take no room.
    const more = [await rawSession(port), await rawSession(port)];
    for (const each of [second, third, ...more])
      expect(await answerOf(each, APPS, bearing(token))).toMatchObject(GOOD);
  });

  test('does no harm by calls that he takes back in the same breath', async () => {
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
    expect(await answerOf(await rawSession(port), APPS, bearing(token))).toMatchObject(GOOD);
  });

  const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
  test.each([
    ['HTTP/1.1', 'GET / HTTP/1.1\r\nhost: a\r\n\r\n'],
    ['a frame that is none', `${preface}${'\xff'.repeat(64)}`],
    ['half a frame', `${preface}\0\0\x09`],
  ])('does no harm by %s', async (_, bytes) => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } }, { patience: { silence: 300 } });
    const socket = connectTls({ port, host: '127.0.0.1', ca: node1.ca, ALPNProtocols: ['h2'] });
    socket.on('error', () => undefined); // the server may cut it off in any way
    await once(socket, 'secureConnect');
    socket.write(Buffer.from(bytes, 'latin1'));
    await once(socket.resume(), 'close');
    expect(await answerOf(await rawSession(port), APPS, bearing(token))).toMatchObject(GOOD);
  });

  test('is cut off after five bad tokens', async () => {
    const { port, token } = await startWithToken({ Cluster: { Apps: apps } });
    const session = await rawSession(port);
    const gone = once(session, 'close');
    for (let tried = 0; tried < 5; tried++)
      expect(await answerOf(session, APPS, bearing(`wrong${tried}`))).toMatchObject(REFUSED);
    await gone;
    expect(await answerOf(await rawSession(port), APPS, bearing(token))).toMatchObject(GOOD);
  });

  test('can not fill the memory by headers', async () => {
    const recognise = vi.fn(() => alice);
    const { port } = await startWithToken({ Cluster: { Apps: apps } }, { recognise });
    const session = await rawSession(port, { maxSendHeaderBlockLength: 1_000_000 });
    const refused = once(session, 'goaway');
    await answerOf(session, APPS, bearing('x'.repeat(200_000))).catch(() => undefined); // seen below
    // Node reads no header of more than 64 KiB.
    expect((await refused)[0]).toBe(constants.NGHTTP2_COMPRESSION_ERROR);
    expect(recognise).not.toHaveBeenCalled();
  });
});

describe('who may not go on', () => {
  test('is told so at once, in the middle of a stream, and has to come again', async () => {
    const { port, people, token } = await startWithToken({ Cluster: { Watch: endless } });
    const session = await rawSession(port);
    const health = answerOf(session, '/grpc.health.v1.Health/Watch', bearing(token));
    const others = holder(port, people.tokenFor({ name: 'carol', role: 'viewer' }));
    const [stream, other] = [holder(port, token), others].map((each) =>
      each.stream(clusterMethods.Watch, {}),
    );
    expect((await stream?.next())?.value).toMatchObject({ app: 'bob' });
    expect((await other?.next())?.value).toMatchObject({ app: 'carol' });
    const gone = once(session, 'close');
    people.forget('bob');
    await expect(stream?.next()).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/^The token \w+ is good no more$/),
    });
    await Promise.all([health, gone]);
    const next = other?.next();
    expect(
      await Promise.race([
        next,
        holder(port, people.tokenFor({ name: 'dave', role: 'viewer' })).call(healthMethods.Check, {
          service: '',
        }),
      ]),
    ).toEqual({ status: 'SERVING' });
    await expect(holder(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject({ code: 'denied' });
    people.forget('carol');
    await expect(next).rejects.toMatchObject({ code: 'denied' });
  });

  test('has a certificate that is blocked', async () => {
    const { port, people } = await startWithToken({ Cluster: { Watch: endless, Apps: apps } });
    const connection = client(port, alice);
    const stream = connection.stream(clusterMethods.Watch, {});
    expect((await stream.next()).value).toMatchObject({ app: 'alice' });
    people.forget('alice');
    const blocked = { code: 'denied', message: 'alice is blocked' };
    await expect(stream.next()).rejects.toMatchObject(blocked);
    await expect(connection.call(clusterMethods.Apps, {})).rejects.toMatchObject(blocked);
    await expect(connection.call(healthMethods.Check, { service: '' })).rejects.toMatchObject(blocked);
  });

  test('is not who is unknown for a moment only', async () => {
    const people = createPeople();
    const token = people.tokenFor({ name: 'bob', role: 'viewer' });
    let isKnown = true;
    const recognise: Recognise = (shown) => {
      if (isKnown) return people.admission.recognise(shown);
      throw new CoveyError('unavailable', 'Nobody is known yet');
    };
    const given = { Cluster: { Watch: endless, Apps: apps } };
    const { port } = await start(given, { ...people.admission, recognise });
    const streams = [holder(port, token), client(port, alice)].map((each) =>
      each.stream(clusterMethods.Watch, {}),
    );
    for (const stream of streams) await stream.next();
    isKnown = false;
    people.forget('nobody');
    // The next peer may know him.
    const unknown = { code: 'unavailable', message: 'Nobody is known yet' };
    await expect(holder(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject(unknown);
    expect(await answerOf(await rawSession(port), APPS)).toMatchObject(REFUSED);
    isKnown = true;
    people.forget('bob');
    const [bobs, alices] = streams.map((stream) => stream.next());
    await expect(bobs).rejects.toMatchObject({ message: expect.stringContaining('is good no more') });
    people.forget('alice');
    await expect(alices).rejects.toMatchObject({ message: 'alice is blocked' });
  });

  test('has another role since his call began', async () => {
    const { port, people, token } = await startWithToken({ Cluster: { Watch: endless, Apps: apps } });
    const connection = holder(port, token);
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

test('of what strangers do the log says little', async () => {
  const warn = vi.fn();
  const logger = { info: vi.fn(), warn } as unknown as Logger;
  const { port } = await startWithToken({ Cluster: { Apps: apps } }, { logger });
  for (const headers of [{}, bearing('wrong'), {}]) await answerOf(await rawSession(port), APPS, headers);
  const fields = { why: 'The request has no token.', code: 'denied', from: '127.0.0.1' };
  expect(warn.mock.calls).toEqual([[fields, 'Rejected a gRPC call']]);
});

test('a version of grpc-js that would let strangers pass is noticed at the start', () => {
  const wrong = () => guard(new Server(), { plaintext: false, warn: () => undefined });
  expect(wrong).toThrow('This version of grpc-js is not supported');
});
