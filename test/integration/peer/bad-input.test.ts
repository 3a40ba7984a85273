import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { promisify } from 'node:util';
import { encode } from 'dns-packet';
import { Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import { WEBHOOK_PATH_PREFIX } from '../../../src/handlers/follow/follow.ts';
import { createGitWebhookHandler } from '../../../src/handlers/follow/git-webhooks.ts';
import { evaluateReadiness, serveMonitoring } from '../../../src/handlers/metrics/server.ts';
import { createWebUiServer } from '../../../src/peer/web-server.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import { serveContainerDns } from '../../../src/proxy/haproxy/dns.ts';
import { HOLD_RELEASED_STATUS } from '../../../src/render/haproxy/hold.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import { acceptStreams, imageProtocol, releaseProtocol, volumeProtocol } from '../../../src/rpc/streams.ts';
import { frameHeader, frameType, messageFrame, pingFrame } from '../../../src/volumes/transfer/frames.ts';
import { createTransferLink } from '../../../src/volumes/transfer/link.ts';
import {
  badInputs,
  clientHello,
  type Dial,
  dialLoopback,
  http2Request,
  httpRequest,
  sendAll,
} from '../../support/bad-input.ts';
import { fakeKv } from '../../support/fake-kv.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { createTestUsers } from '../rpc/tokens.ts';
import {
  alice,
  apps,
  cleanup,
  client,
  keys,
  node1,
  node2,
  start,
  useCertificates,
} from './server-clients.ts';
import { logger } from './support.ts';

// The listeners run in this process, so an exception that would crash a peer fails the test run.
useCertificates();

const LOOPBACK = { host: '127.0.0.1', port: 0 };
const HOST = 'Host: localhost';
const signal = AbortSignal.timeout(600_000);

async function sendBadInput(dial: Dial, valid: readonly Buffer[], count = 120): Promise<void> {
  const inputs = await badInputs(valid, count);
  expect(await sendAll(dial, inputs)).toBe(inputs.length);
}

describe("the peer's port keeps serving after bad input", () => {
  async function startPeerPort(tokensEnabled: boolean) {
    const users = createTestUsers();
    const token = tokensEnabled ? users.tokenFor({ name: 'bob', role: 'viewer' }) : '';
    const access = { ...users.admission, onRightsChanged: () => undefined };
    const handleGitWebhook = createGitWebhookHandler({
      kv: fakeKv(),
      vault: { derive: () => Promise.reject(new Error('No app has a webhook.')) },
      follows: { get: () => new Map() },
      view: () => undefined,
      logger,
      signal,
    });
    const listens = () => ({ host: '127.0.0.1', port });
    const pages = createWebUiServer({
      node: 'node1',
      ca: () => node1.ca,
      access,
      logger,
      handleGitWebhook,
      listens,
    });
    cleanup.add(() => pages.close());
    // All three kinds of transfer read their messages through a link.
    const transfers = acceptStreams({
      name: 'transfer',
      logger,
      handle: async (socket, caller, closing) => {
        const link = createTransferLink(socket, { other: caller.name, signal: closing });
        await link.receive('release').finally(() => socket.destroy());
      },
    });
    cleanup.add(() => transfers.close());
    const protocols = Object.fromEntries(
      [volumeProtocol, imageProtocol, releaseProtocol].map((name) => [name, transfers.protocol]),
    );
    const server = await start(
      { Cluster: { Apps: apps } },
      { ...access, onBrowser: pages.accept, protocols },
    );
    const port: number = server.port;
    const dialTls =
      (protocol: string, identity: object = {}): Dial =>
      (onReady) =>
        connectTls(
          { host: '127.0.0.1', port, ca: node1.ca, ALPNProtocols: [protocol], ...identity },
          onReady,
        );
    const expectStillServing = async () => {
      const reply = await client(port, alice).call(clusterMethods.Apps, {}, { signal });
      expect(reply.apps).toMatchObject([{ name: 'alice' }]);
      const webRequest = request({
        host: '127.0.0.1',
        port,
        path: '/api/Apps',
        agent: false,
        ...keys(alice),
      });
      const [response] = await once(webRequest.end(), 'response');
      expect(response.resume().statusCode).toBe(405);
    };
    return { port, token, dialTls, expectStillServing };
  }

  it.each([false, true])('before the TLS handshake (tokens enabled: %s)', async (tokensEnabled) => {
    const { port, expectStillServing } = await startPeerPort(tokensEnabled);
    await sendBadInput(dialLoopback(port), [await clientHello('node1'), httpRequest('GET /', [HOST])]);
    await expectStillServing();
  });

  it.each(['no credentials', 'a token', 'a certificate'])('in gRPC calls with %s', async (credentials) => {
    const { token, dialTls, expectStillServing } = await startPeerPort(true);
    const call = (path: string) =>
      http2Request(
        {
          ':authority': 'node1',
          ':path': path,
          'content-type': 'application/grpc',
          'grpc-timeout': '5S',
          ...(credentials === 'a token' && { authorization: `Bearer ${token}` }),
        },
        Buffer.of(0, 0, 0, 0, 3, 0x0a, 1, 0x78),
      );
    const paths = [
      '/covey.v1.Cluster/Apps',
      '/covey.v1.Cluster/Deploy',
      '/grpc.health.v1.Health/Watch',
      '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    ];
    await sendBadInput(dialTls('h2', credentials === 'a certificate' ? keys(node2) : {}), paths.map(call));
    await expectStillServing();
  });

  it('in requests for the web UI and webhooks', async () => {
    const { token, dialTls, expectStillServing } = await startPeerPort(true);
    await sendBadInput(dialTls('http/1.1'), [
      httpRequest('GET /main.js', [HOST, 'Accept-Encoding: gzip']),
      httpRequest('GET //[', [HOST, 'Connection: Upgrade', 'Upgrade: websocket']),
      httpRequest('POST /api/Apps', [HOST, `X-Covey-Key: ${token}`], '{"a":[1,{"b":null}]}'),
      httpRequest('POST /api/begin', [HOST, `X-Covey-Key: ${token}`], '{"method":"Deploy","request":{}}'),
      httpRequest(`POST ${WEBHOOK_PATH_PREFIX}shop%E0`, [HOST, 'X-Gitlab-Token: wrong'], '{}'),
      httpRequest(
        `POST ${WEBHOOK_PATH_PREFIX}shop`,
        [HOST, 'X-Hub-Signature-256: sha256=00'],
        '{"ref":"main"}',
      ),
    ]);
    await expectStillServing();
  });

  it.each(['no certificate', 'a certificate'])('in transfers with %s', async (credentials) => {
    const { dialTls, expectStillServing } = await startPeerPort(true);
    const message = messageFrame({ type: 'release', app: 'shop', folder: 'shop@1' });
    const data = (type: number) => Buffer.concat([frameHeader(type, 4), Buffer.from('data')]);
    const valid = [Buffer.concat([pingFrame(), message]), data(frameType.data), data(frameType.packed)];
    for (const protocol of [volumeProtocol, imageProtocol, releaseProtocol])
      await sendBadInput(dialTls(protocol, credentials === 'a certificate' ? keys(node2) : {}), valid, 40);
    await expectStillServing();
  });
});

it('the metrics port keeps serving after bad input', async () => {
  const ready = { isServing: true, hasRecords: true, hasApplied: true, isConsulReachable: true };
  const { port = 0, close } = await serveMonitoring({
    config: { metrics: { enabled: true, ...LOOPBACK }, insecure: false },
    tls: node1,
    registry: new Registry(),
    checks: () => evaluateReadiness({ ...ready, now: 0, behindSince: undefined }),
    logger,
  });
  cleanup.add(close);
  const valid = ['GET /metrics', 'HEAD /readyz?x=%', 'CONNECT a:1'].map((line) => httpRequest(line, [HOST]));
  await sendBadInput(dialLoopback(port), valid);
  expect((await fetch(`http://127.0.0.1:${port}/readyz`)).status).toBe(200);
});

it('the port for held requests keeps serving after bad input', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bad-input-'));
  cleanup.add(() => rm(directory, { recursive: true }));
  const diversions = createDiversions(directory, IDLE_APP_LIMITS);
  await diversions.set([]);
  const { port, close } = await serveHoldSubrequests(diversions, LOOPBACK);
  cleanup.add(close);
  await sendBadInput(dialLoopback(port), [httpRequest('HEAD /ca978112ca1b?x', [HOST])]);
  expect((await fetch(`http://127.0.0.1:${port}/ca978112ca1b`, { method: 'HEAD' })).status).toBe(
    HOLD_RELEASED_STATUS,
  );
});

it('the DNS port keeps serving after bad input', async () => {
  const { port, close } = await serveContainerDns(LOOPBACK, () => ['192.0.2.1']);
  cleanup.add(close);
  const socket = createSocket('udp4');
  cleanup.add(() => socket.close());
  const send = promisify<Buffer, number, string, unknown>(socket.send.bind(socket));
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${port}`]);
  const query = (name: string) => encode({ type: 'query', id: 1, questions: [{ type: 'A', name }] });
  // Decoding turns each byte that is not UTF-8 into three, so this name outgrows the DNS limits.
  const longest = query(Array(4).fill('a'.repeat(61)).join('.'));
  const notUtf8 = Buffer.from(longest.map((byte) => (byte === 0x61 ? 0xff : byte)));
  const inputs = await badInputs([query('shop-web-1'), query('.'), longest, notUtf8], 600, 30_000);
  for (const [index, input] of inputs.entries()) {
    await send(input, port, '127.0.0.1');
    // Waiting for a response also keeps the receive buffer from overflowing.
    if (index % 10 === 0) expect(await resolver.resolve4('shop-web-1')).toEqual(['192.0.2.1']);
  }
  expect(await resolver.resolve4('shop-web-1')).toEqual(['192.0.2.1']);
});
