import { once } from 'node:events';
import { createServer, get, type ServerResponse } from 'node:http';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { dockerGateway } from '../../support/gateway.ts';
import { createCertificates } from '../peer/support.ts';
import { visitAt } from './direct-client.ts';
import { type Node, startNode } from './support.ts';
import { httpsUpstream, httpUpstream, listening, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(900_000);
const host = 'a.example.com';
let node: Node;
let web: Upstream;
let secure: Upstream;
beforeAll(async () => {
  node = await startNode();
  const certificates = await createCertificates();
  const { cert, key } = await certificates.of('stranger');
  await certificates.remove();
  [web, secure] = await Promise.all([httpUpstream('web'), httpsUpstream('secure', { cert, key })]);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[host, 'node-n1']]) }, signal);
}, 120_000);
afterAll(async () => {
  for (const upstream of [web, secure]) upstream?.close();
  await node?.dispose();
});

/** Loads a version 2 site with these lines. */
async function serve(...lines: string[]): Promise<void> {
  const caddyfile = `http://${host} {\n${lines.join('\n')}\n}`;
  const app = { name: 'foo_master.ddb14', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } }), signal);
}
const visit = (path: string, headers: Record<string, string> = {}) => node.visit(host, path, 'GET', headers);

it("compresses an upstream's response for clients that accept compression", async () => {
  await serve(`reverse_proxy ${web.address}`);
  const path = `/?content-type=text/plain&x=${'x'.repeat(2_000)}`;
  expect((await visit(path, { 'accept-encoding': 'gzip' })).headers['content-encoding']).toBe('gzip');
  expect((await visit(path, { 'accept-encoding': 'zstd' })).headers['content-encoding']).toBe('zstd');
  expect((await visit(path)).headers).not.toHaveProperty('content-encoding');
});

it.each([
  ['the default compression', []],
  ["the app's own encode", ['encode gzip']],
  ['encode with a matcher', ['encode /events gzip']],
])('sends the headers of an idle event stream immediately with %s', async (_, lines) => {
  const events = await listening(
    createServer((_, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8' }).flushHeaders();
    }),
  );
  onTestFinished(() => events.close());
  await serve(...lines, `reverse_proxy ${events.address}`);
  for (const accept of ['text/event-stream', 'application/json, text/event-stream']) {
    const headers = { host, accept, 'accept-encoding': 'gzip, zstd' };
    const request = get({ host: '127.0.0.1', port: await node.port(80), path: '/events', headers });
    request.on('error', () => undefined); // The test destroys the stream.
    const head = once(request, 'response', { signal: AbortSignal.timeout(10_000) });
    const [response] = await head.finally(() => request.destroy());
    expect(response.statusCode).toBe(200);
  }
});

it.each([
  [64, 'by default', []],
  [128, 'with `keepalive off`', ['transport http {', 'keepalive off', '}']],
])('opens %i upstream connections for two bursts of 64 requests %s', async (expected, _, lines) => {
  const burstSize = 64;
  const waiting: ServerResponse[] = [];
  let connections = 0;
  const server = createServer({ keepAliveTimeout: 0 }, (_, response) => {
    if (waiting.push(response) === burstSize) for (const each of waiting.splice(0)) each.end('ok');
  });
  const app = await listening(server.on('connection', () => connections++));
  onTestFinished(() => app.close());
  await serve(`reverse_proxy ${app.address} {`, ...lines, '}');
  const burst = () => Promise.all(Array.from({ length: burstSize }, () => visit('/')));
  await burst();
  await burst();
  expect(connections).toBe(expected);
});

/** Accepts no connection for 5 s after it gets a message. */
const BUSY_APP = `
const { parentPort } = require('node:worker_threads');
const server = require('node:http').createServer((_, response) => response.end('ok'));
server.listen({ port: 0, host: '0.0.0.0', backlog: 4 }, () => parentPort.postMessage(server.address().port));
parentPort.once('message', () => {
  parentPort.postMessage('busy');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000);
});`;

it("serves a burst that overflows the app's listen backlog", async () => {
  const app = new Worker(BUSY_APP, { eval: true });
  onTestFinished(async () => void (await app.terminate()));
  const [port] = await once(app, 'message');
  await serve(`reverse_proxy ${await dockerGateway()}:${port}`);
  app.postMessage('stall');
  await once(app, 'message');
  const burst = Array.from({ length: 12 }, () => visitAt(node.address, 'http', host, { timeoutMs: 60_000 }));
  expect(new Set((await Promise.all(burst)).map(({ status }) => status))).toEqual(new Set([200]));
});

it("does not verify an upstream's certificate unless the app configures TLS itself", async () => {
  await serve(`reverse_proxy https://${secure.address}`);
  expect((await visit('/')).body).toBe('secure');
  const checked = ['transport http {', 'tls', 'tls_server_name stranger', '}'];
  await serve(`reverse_proxy https://${secure.address} {`, ...checked, '}');
  expect((await visit('/')).status).toBe(502);
});

it.each([
  ['no log', [], 'http.log.access.foo_master.ddb14"'],
  ['a named log', ['log mine {', 'output stderr', '}'], 'http.log.access.foo_master.ddb14/mine"'],
  ['an unnamed log', ['log {', 'output stderr', '}'], 'http.log.access.foo_master.ddb14/(1)"'],
])('writes an access log that names the host if the app has %s', async (_, lines, logger) => {
  await serve(...lines, 'respond ok');
  const path = `/seen-${Math.random()}`;
  await visit(path);
  const line = async () => (await node.log('caddy')).split('\n').find((one) => one.includes(path));
  await expect.poll(line, { timeout: 10_000 }).toContain(`"host":"${host}"`);
  expect(await line()).toContain(logger);
});
