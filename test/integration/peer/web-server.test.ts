import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { json, text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { pino } from 'pino';
import { beforeEach, expect, test } from 'vitest';
import { createWebUiServer } from '../../../src/peer/web-server.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { UNAUTHENTICATED_LIMITS } from '../../../src/rpc/unauthenticated.ts';
import { createTestUsers } from '../rpc/tokens.ts';
import { apps, cleanup, node1, start, useCertificates } from './server-clients.ts';

useCertificates();

/** Starts a peer with one user. `ask` sends a request as a browser that trusts the peer's CA. */
async function startPeer(Cluster: Partial<RpcHandlers['Cluster']>, limits = UNAUTHENTICATED_LIMITS) {
  const users = createTestUsers();
  const token = users.tokenFor({ name: 'bob', role: 'viewer' });
  const listeners: (() => void)[] = [];
  users.admission.onRightsChanged(() => {
    for (const each of listeners) each();
  });
  const access = {
    ...users.admission,
    onRightsChanged: (each: () => void) => void listeners.push(each),
  };
  const pages = createWebUiServer({
    node: 'node1',
    ca: () => node1.ca,
    access,
    limits,
    logger: pino({ level: 'silent' }),
    handleGitWebhook: (_, response) => response.writeHead(404).end(),
    listens: () => ({ host: '127.0.0.1', port: server.port }),
  });
  cleanup.add(() => pages.close());
  const server = await start({ Cluster }, { ...access, onBrowser: pages.accept });
  const agent = new Agent({ ca: node1.ca, keepAlive: true });
  cleanup.add(() => agent.destroy());
  const send = async (path: string, key?: string, method = 'POST') => {
    const headers = { 'content-length': 2, ...(key !== undefined && { 'x-covey-key': key }) };
    const outgoing = request({ port: server.port, path, method, headers, agent });
    outgoing.end('{}');
    const [response] = await once(outgoing, 'response');
    return response;
  };
  return { ...server, people: users, token, ask: send };
}

let peer: Awaited<ReturnType<typeof startPeer>>;
beforeEach(async () => {
  peer = await startPeer({ Apps: apps });
});

test("serves the web UI on the gRPC port and runs its API calls as the token's user", async () => {
  const { ask: send, token } = peer;
  expect(await text(await send('/', undefined, 'GET'))).toContain('<title>covey</title>');
  expect(await json(await send('/api/Apps', token))).toMatchObject({ reply: { apps: [{ name: 'bob' }] } });
  for (const wrong of [undefined, '', 'x', `${token}0`]) {
    const rejected = await send('/api/Apps', wrong);
    expect(rejected.statusCode).toBe(401);
    expect(await json(rejected)).toMatchObject({
      error: { message: expect.stringContaining('is not a covey token') },
    });
  }
});

test('rejects a deploy token', async () => {
  const deployScope = { app: 'shop', appCreatedAt: 1, since: 2 };
  const response = await peer.ask(
    '/api/Apps',
    peer.people.tokenFor({ name: 'ci', role: 'admin', deployScope }),
  );
  expect(response.statusCode).toBe(401);
  expect(await json(response)).toMatchObject({
    error: { message: expect.stringContaining('may not use the web UI') },
  });
});

test('rate-limits a client that tries many invalid tokens, but still accepts a valid one', async () => {
  const { ask: send, token } = peer;
  expect((await send('/api/Apps', token)).statusCode).toBe(200);
  // An open page sends its expired token with every request, so a repeated token is counted once.
  for (let time = 0; time < 20; time += 1) expect((await send('/api/Apps', 'same')).statusCode).toBe(401);
  for (let attempt = 1; attempt < 10; attempt += 1)
    expect((await send('/api/Apps', `wrong${attempt}`)).statusCode).toBe(401);
  const rejected = await send('/api/Apps', 'wrong10');
  expect(rejected.statusCode).toBe(429);
  expect(await json(rejected)).toMatchObject({
    error: { message: 'Too many invalid tokens from 127.0.0.1.', hint: 'Try again in a minute.' },
  });
  expect((await send('/api/Apps', token)).statusCode).toBe(200);
});

test('sends keepalive newlines while a call is pending', async () => {
  const release = Promise.withResolvers<void>();
  const { ask: send, token } = await startPeer({
    Apps: async () => {
      await release.promise;
      return { apps: [] };
    },
  });
  const pendingResponse = await send('/api/Apps', token);
  const [first] = await once(pendingResponse, 'data');
  expect(String(first)).toBe('\n');
  release.resolve();
  expect(await json(pendingResponse)).toMatchObject({ reply: { apps: [] } });
}, 30_000);

test('returns binary file contents unchanged, as base64', async () => {
  const data = Buffer.from([0, 27, 91, 255]);
  const { ask: send, token } = await startPeer({
    async *Files() {
      yield { entry: { name: 'uploads', kind: 'FOLDER' } };
      yield { data };
    },
  });
  const lines = (await text(await send('/api/Files', token))).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).reply)).toMatchObject([
    { entry: { name: 'uploads', kind: 'FOLDER' } },
    { data: data.toString('base64') },
  ]);
});

test('negotiates HTTP/1.1 for the web UI if the client offers it, and HTTP/2 for gRPC otherwise', async () => {
  const negotiate = async (ALPNProtocols: string[]) => {
    const socket = connectTls({ port: peer.port, ca: node1.ca, ALPNProtocols });
    await once(socket, 'secureConnect');
    socket.destroy();
    return socket.alpnProtocol;
  };
  expect(await negotiate(['h2', 'http/1.1'])).toBe('http/1.1');
  expect(await negotiate(['h2'])).toBe('h2');
});

test('closes a live stream when its token is revoked', async () => {
  const { ask: send, token, people: users } = peer;
  const live = await send('/api/live', token);
  await once(live, 'data');
  users.revoke('bob');
  await text(live);
  expect((await send('/api/live', token)).statusCode).toBe(401);
});

test('closes an unauthenticated connection after the timeout, but not an authenticated one', async () => {
  const { ask: send, token, port } = await startPeer({ Apps: apps }, { timeoutMs: 500, maxConnections: 100 });
  const live = await send('/api/live', token);
  const unauthenticated = connectTls({ port, ca: node1.ca, ALPNProtocols: ['http/1.1'] });
  await once(unauthenticated, 'secureConnect');
  await once(unauthenticated.resume(), 'close');
  expect(live.socket.destroyed).toBe(false);
  live.destroy();
});
