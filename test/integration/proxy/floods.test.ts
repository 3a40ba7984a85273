// Blocks, rate limits, the queue and the request log, through real HAProxy and Caddy.
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { createRequestFinder } from '../../../src/handlers/logs/entries.ts';
import { serveTrafficGate } from '../../../src/handlers/traffic/gate.ts';
import { formatBlock } from '../../../src/lib/blocks.ts';
import { trafficSocket } from '../../../src/render/traffic.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, listening } from './upstream.ts';

const cleanup = new AsyncDisposableStack();
const [BOT, VISITOR, FORMER_BOT] = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
/** The requests that the slow app has received and not finished. */
const held: { path: string; response: ServerResponse }[] = [];
let node: Node;
let view: ClusterView;
let gate: { close(): Promise<void> };

async function startGate(): Promise<void> {
  gate = await serveTrafficGate(() => view, trafficSocket(node.run));
}

async function send(
  client: string,
  url: string,
  { body = '', headers = {}, signal = AbortSignal.timeout(30_000) } = {},
) {
  const [host = '', path = ''] = url.split(/(?=\/)(.*)/);
  const method = body ? 'POST' : 'GET';
  const options = {
    host: node.address,
    method,
    path,
    headers: { host, 'x-forwarded-for': client, ...headers },
  };
  const [response] = (await once(request({ ...options, agent: false, signal }).end(body), 'response')) as [
    IncomingMessage,
  ];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

const statusOf = async (client: string, url: string) => (await send(client, url)).status;
const untilHeld = (...paths: string[]) =>
  vi.waitFor(() => expect(held.map(({ path }) => path)).toEqual(paths), 4_000);
const finishFirst = () => held.shift()?.response.end('done');

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-floods-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  // The tests play a CDN, so that their requests can come from several clients.
  const trusted = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];
  node = cleanup.adopt(await startNode({ trusted: () => trusted }), (each) => each.dispose());
  const holding = createServer(({ url = '' }, response) => held.push({ path: url, response }));
  const [app, slow] = (await Promise.all([httpUpstream('app'), listening(holding)])).map(
    (upstream) => cleanup.adopt(upstream, (each) => each.close()).address,
  );
  const blocks = [
    formatBlock({ client: BOT, until: Date.now() + 3_600_000 }),
    formatBlock({ client: FORMER_BOT, until: Date.now() - 1_000 }),
  ];
  const apps: Record<string, [upstream: string | undefined, fields: object]> = {
    open: [app, {}],
    blocking: [app, { blocks }],
    // The ID of this name looks like a number.
    login: [app, { rate_limits: { '/wp-login.php': '2/h' } }],
    capped: [app, { concurrency: 1 }],
    slow: [slow, { concurrency: 1 }],
  };
  const entries = Object.entries(apps).map(([name, [upstream, fields]]) => {
    const url = `http://${name}.test`;
    const source = { repo_url: `https://git.example.com/${name}`, branch: 'master', settings: {} };
    const caddyfile = `${url} {\nerror /error 418\nreverse_proxy ${upstream}\n}`;
    const record = {
      ...source,
      domains: [`${name}.test`],
      urls: url,
      caddyfile,
      master: 'n1',
      ip: node.address,
      ...fields,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 1 };
  });
  view = viewOf({
    apps: entries,
    members: [{ name: 'n1', address: node.address }],
    maintenance: [],
    holds: [],
  });
  const applier = nodeApplier('n1', node, state);
  applier.reconfigure({ acme: {}, trusted, proxyProtocol: [] });
  expect(await applier.apply(view, AbortSignal.timeout(120_000))).toEqual([]);
  await startGate();
  cleanup.defer(() => gate.close());
  await vi.waitFor(async () => expect(await statusOf(VISITOR, 'open.test/')).toBe(200), 30_000);
});
afterAll(() => cleanup.disposeAsync());

it('blocks a client from one app until the end of its block', async () => {
  expect(await statusOf(BOT, 'blocking.test/')).toBe(403);
  expect(await statusOf(BOT, 'open.test/')).toBe(200);
  expect(await statusOf(VISITOR, 'blocking.test/')).toBe(200);
  expect(await statusOf(FORMER_BOT, 'blocking.test/')).toBe(200);
});

it("limits one client's requests for a path, in each of its spellings", async () => {
  expect(await statusOf(BOT, 'login.test/wp-login.php')).toBe(200);
  expect(await statusOf(BOT, 'login.test/wp-login.php?again')).toBe(200);
  for (const path of [
    '/wp-login.php',
    '/WP-Login.php/x',
    '//wp-login.php',
    '/a/../wp-login.php',
    '/%77p-login.php',
  ])
    expect(await send(BOT, `login.test${path}`), path).toMatchObject({
      status: 429,
      headers: { 'retry-after': expect.stringMatching(/^\d+$/) },
    });
  expect(await statusOf(BOT, 'login.test/')).toBe(200);
  expect(await statusOf(VISITOR, 'login.test/wp-login.php')).toBe(200);
});

describe('an app with a cap', () => {
  it('receives the request unchanged', async () => {
    const { body } = await send(VISITOR, 'capped.test/a?b=c', {
      body: 'x'.repeat(200_000),
      headers: { cookie: 'a=b' },
    });
    const received = JSON.parse(body);
    expect(received).toMatchObject({
      method: 'POST',
      url: '/a?b=c',
      headers: { cookie: 'a=b', 'content-length': '200000' },
    });
    expect(received.headers).not.toHaveProperty('covey-client');
  });

  it("responds with its own statuses and with Caddy's errors", async () => {
    expect(await statusOf(VISITOR, 'capped.test/?status=500')).toBe(500);
    expect(await statusOf(VISITOR, 'capped.test/error')).toBe(418);
  });

  it('gets the next request only when the previous one has ended, and from the client that has used it least', async () => {
    const responses = [send(BOT, 'slow.test/first')];
    await untilHeld('/first');
    responses.push(send(BOT, 'slow.test/second'), send(VISITOR, 'slow.test/visitor'));
    // The gate has received the queued requests once it has answered later ones.
    for (let round = 0; round < 10; round += 1) await statusOf(VISITOR, 'capped.test/');
    for (const path of ['/first', '/visitor', '/second']) {
      await untilHeld(path);
      finishFirst();
    }
    expect((await Promise.all(responses)).map(({ body }) => body)).toEqual(['done', 'done', 'done']);
  });

  it.each([
    ['an event stream', { headers: { accept: 'text/event-stream' } }],
    ['an upload', { body: 'x'.repeat(300_000) }],
  ])('serves others during %s', async (_, options) => {
    const responses = [send(BOT, 'slow.test/lasting', options)];
    await untilHeld('/lasting');
    responses.push(send(VISITOR, 'slow.test/page'));
    await untilHeld('/lasting', '/page');
    finishFirst();
    finishFirst();
    await Promise.all(responses);
  });

  it('frees the place of a client that has left', async () => {
    const client = new AbortController();
    const left = send(BOT, 'slow.test/left', { signal: client.signal });
    await untilHeld('/left');
    client.abort();
    await expect(left).rejects.toThrow(/abort/);
    const next = send(VISITOR, 'slow.test/next');
    await untilHeld('/left', '/next');
    finishFirst();
    finishFirst();
    await next;
  });

  it('is served while the peer is down, and finishes the requests that it had', async () => {
    const running = send(VISITOR, 'slow.test/running');
    await untilHeld('/running');
    await gate.close();
    const { status, body } = await send(VISITOR, 'capped.test/a?b', { body: 'abc' });
    expect([status, JSON.parse(body)]).toMatchObject([
      200,
      { method: 'POST', url: '/a?b', headers: { 'content-length': '3' } },
    ]);
    finishFirst();
    expect((await running).body).toBe('done');
    await startGate();
  });
});

it('logs a request under its app, and archives neither its query nor its credentials', async () => {
  await send(VISITOR, 'open.test/logged?status=404&token=secret', {
    headers: { authorization: 'Bearer hidden' },
  });
  await vi.waitFor(async () => {
    const output = (await node.log('caddy')).split('\n').map((text) => ({ time: '', flag: 'e', text }));
    const entries = createRequestFinder()(output).map(({ app, text }) => `${app}: ${text}`);
    expect(entries.join()).not.toMatch(/hidden|secret/);
    expect(entries).toContainEqual(
      expect.stringMatching(/^open: 192\.0\.2\.2 GET 404 \d+ open\.test \/logged$/),
    );
    expect(entries).toContainEqual(expect.stringMatching(/^blocking: 192\.0\.2\.1 GET 403 /));
    expect(entries).toContainEqual(expect.stringMatching(/^login: 192\.0\.2\.1 GET 429 /));
  }, 10_000);
});
