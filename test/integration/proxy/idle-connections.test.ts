import { createServer, type Server, type ServerResponse } from 'node:http';
import { createServer as createHttps } from 'node:https';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { countInFlightRequests } from '../../../src/engine/actions/drain.ts';
import { CLOSING_REQUEST } from '../../../src/proxy/caddy/pools.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { createSiteCa } from '../../support/certificates.ts';
import { type Scheme, visitAt } from './direct-client.ts';
import { type Node, startNode } from './support.ts';
import { listening } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const [WEB, SECOND, OTHER] = ['shop.web-1', 'shop.web-2', 'blog.web-1'];
const [HOST, OTHER_HOST] = ['shop.example.com', 'blog.example.com'];

let node: Node;
beforeAll(async () => {
  node = await startNode({
    hosts: Object.fromEntries([WEB, SECOND, OTHER].map((name) => [name, 'host-gateway'])),
  });
  const config = renderHaproxy({ node: 'n1', members: [{ name: 'n1', address: '192.0.2.7' }], apps: [] });
  await node.haproxy.apply(
    { config, map: new Map([HOST, OTHER_HOST].map((host) => [host, 'node-n1'])) },
    signal,
  );
});
afterAll(() => node?.dispose());

/** Starts a server that responds to `/` at once, and to other paths when `finish` is called. */
async function startApp(server: Server = createServer()) {
  const connections = new Set<Socket>();
  const waiting: ServerResponse[] = [];
  const methods = new Set<string | undefined>();
  server.keepAliveTimeout = 600_000;
  server.on('connection', (socket) => connections.add(socket.on('close', () => connections.delete(socket))));
  server.on('request', ({ method, url }, response) => {
    methods.add(method);
    if (url === '/') response.end('ok');
    else waiting.push(response);
  });
  const { address, close } = await listening(server);
  onTestFinished(() => {
    close();
    server.closeAllConnections();
  });
  const finish = () => waiting.splice(0).map((response) => response.end('ok'));
  return { port: address.split(':')[1], connections, waiting, methods, finish };
}

/** Serves the shop with these directives, and a blog with a plain proxy. */
async function serve(directives: string, { hasSettings = true } = {}) {
  const blog = await startApp();
  const app = (name: string, host: string, lines: string, containers: string[]) => ({
    name,
    master: 'n1',
    maintenance: false,
    containers,
    hasSettings,
    caddyfile: `# caddy v2\nhttp://${host}, https://${host} {\n${lines}\n}`,
  });
  const apps = [
    app('shop', HOST, directives, [WEB, SECOND]),
    app('blog', OTHER_HOST, `reverse_proxy ${OTHER}:${blog.port}`, [OTHER]),
  ];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  await node.caddy.idle();
  for (const host of [HOST, OTHER_HOST])
    await expect.poll(() => statusOf('https', '/', host), { timeout: 15_000 }).toBe(200);
  return blog;
}

const statusOf = (scheme: Scheme, path: string, host = HOST) =>
  visitAt(node.address, scheme, host, { path }).then(({ status }) => status, String);

it.each<[string, (port: string | undefined) => string, boolean?]>([
  ['a plain proxy', (port) => `reverse_proxy ${WEB}:${port}`],
  ['a proxy for some paths', (port) => `route {\n@p path /*\nreverse_proxy @p ${WEB}:${port}\n}`],
  ['several containers', (port) => `reverse_proxy ${WEB}:${port} ${SECOND}:${port}`],
  ['a TLS upstream', (port) => `reverse_proxy https://${WEB}:${port}`, true],
])('closes the idle connections of %s, and no other connection', async (_, directives, isTls) => {
  const { certificate: cert, key } = await (await createSiteCa()).certificate('shop');
  const shop = await startApp(isTls ? createHttps({ cert, key }) : undefined);
  const blog = await serve(directives(shop.port));
  const burst = (['http', 'https'] as const).flatMap((scheme) =>
    ['/a', '/b', '/c', '/sync?timeout=30000'].map((path) => statusOf(scheme, path)),
  );
  await expect.poll(() => shop.waiting.length).toBe(burst.length);
  shop.finish();
  await Promise.all(burst);
  const inFlight = statusOf('https', '/slow');
  await expect.poll(() => shop.waiting.length).toBe(1);
  expect(shop.connections.size).toBeGreaterThanOrEqual(burst.length);
  expect(await statusOf('https', '/', OTHER_HOST)).toBe(200);

  await node.caddy.closeIdle([WEB, SECOND], signal);
  await expect.poll(() => shop.connections.size).toBe(1);
  shop.finish();
  expect(await inFlight).toBe(200);
  expect([...shop.methods]).toEqual(['GET']);
  expect(blog.connections.size).toBe(1);
  expect(await statusOf('http', '/')).toBe(200);
});

it('fails no POST if a stalled app closes a connection that has been idle for its 5 s', async () => {
  const server = createServer();
  const shop = await startApp(server);
  await serve(`reverse_proxy ${WEB}:${shop.port}`);
  expect(await statusOf('http', '/')).toBe(200);
  // When the app continues, it runs its expired timers before it reads the request.
  const idle = new Set(shop.connections);
  server.prependListener('request', ({ socket }) => idle.has(socket) && socket.destroy());
  await delay(5_000); // The duration of the stall.
  expect((await node.visit(HOST, '/', 'POST')).status).toBe(200);
});

it("passes a client's request with the closing method to the site", async () => {
  const shop = await startApp();
  await serve(
    `reverse_proxy ${WEB}:${shop.port}\n@closing method ${CLOSING_REQUEST.method}\nrespond @closing 418`,
  );
  expect((await node.visit(HOST, '/', CLOSING_REQUEST.method)).status).toBe(418);
});

it.each([
  [true, 3],
  [false, 7],
])(
  'a drain ignores the long polls only of an app with settings (settings: %s)',
  async (hasSettings, expected) => {
    const shop = await startApp();
    await serve(`reverse_proxy ${WEB}:${shop.port}`, { hasSettings });
    const polls = [
      '/sync?since=s1&timeout=30000',
      '/socket.io/?EIO=4&transport=polling',
      '/_changes?feed=longpoll',
      '/poll',
    ];
    const requests = [
      ...[...polls, '/report', '/sync?timeout=0'].map((path) => node.visit(HOST, path)),
      node.visit(HOST, '/sync?timeout=30000', 'POST'),
    ];
    await expect.poll(() => shop.waiting.length).toBe(requests.length);
    expect(countInFlightRequests([WEB], await node.caddy.requests(signal))).toBe(expected);
    shop.finish();
    await Promise.all(requests);
  },
);
