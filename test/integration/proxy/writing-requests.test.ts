// Caddy reports finished writes to the peer, and asks it about the responses of an app with durable writes.
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import { serveDurableWrites } from '../../../src/handlers/volumes/rounds/durable-server.ts';
import { followWriteLog } from '../../../src/handlers/volumes/rounds/write-log-reader.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { writeLogPath } from '../../../src/proxy/caddy/write-log.ts';
import { durableWritesSocket } from '../../../src/render/durable.ts';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { fastcgiUpstream, httpUpstream, listening } from './upstream.ts';

interface Question {
  text: string;
  signal: AbortSignal;
  answer(isAllowed: boolean): void;
}

const cleanup = new AsyncDisposableStack();
const written: string[] = [];
const questions: Question[] = [];
const streams: ServerResponse[] = [];
let node: Node;
let server: { close(): Promise<void> };

async function startServer(): Promise<void> {
  const ask = (id: string, question: string, signal: AbortSignal) =>
    new Promise<boolean>((answer) => questions.push({ text: `${question} ${id}`, signal, answer }));
  server = await serveDurableWrites(ask, durableWritesSocket(node.run), createLogger({ level: 'silent' }));
}

function open(method: string, url: string, body = '', signal = AbortSignal.timeout(30_000)) {
  const { host, pathname, search } = new URL(`http://${url}`);
  const options = {
    host: node.address,
    method,
    path: pathname + search,
    headers: { host },
    agent: false,
    signal,
  };
  return once(request(options).end(body), 'response').then(([response]) => response as IncomingMessage);
}

async function send(method: string, url: string, body = '') {
  const response = await open(method, url, body);
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

async function nextQuestion(): Promise<Question> {
  await vi.waitFor(() => expect(questions).not.toEqual([]), 10_000);
  return questions.shift() as Question;
}

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-writes-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  node = cleanup.adopt(await startNode(), (each) => each.dispose());
  const streaming = createServer((_, response) => {
    response.write('first ');
    streams.push(response);
  });
  const [app, php, stream] = (
    await Promise.all([httpUpstream('app'), fastcgiUpstream(), listening(streaming)])
  ).map((upstream) => cleanup.adopt(upstream, (each) => each.close()).address);
  const durable = (fields = {}) => ({
    settings: {},
    volumes: ['data'],
    protection_goal: {
      replica: true,
      failover: true,
      durable: { strict: false, paths: [], except: [], ...fields },
    },
  });
  const replaced =
    '@failed status 500\nreplace_status @failed 201\n@gone status 404\nhandle_response @gone {\nrespond replaced\n}';
  const apps: Record<string, [lines: string, fields: object]> = {
    old: [`reverse_proxy ${app}`, {}],
    blog: [`reverse_proxy ${app}`, { settings: {} }],
    logged: [`log {\nformat console\n}\nreverse_proxy ${app}`, { settings: {} }],
    bare: [`log\nreverse_proxy ${app}`, { settings: {} }],
    hosted: [`log own {\nhostnames hosted.test\n}\nreverse_proxy ${app}`, { settings: {} }],
    named: [
      `log own {\nno_hostname\n}\nhandle /a {\nlog_name own\n}\nreverse_proxy ${app}`,
      { settings: {} },
    ],
    unnamed: [`log own {\nno_hostname\n}\nreverse_proxy ${app}`, { settings: {} }],
    skipped: [`log_skip /a\nreverse_proxy ${app}`, { settings: {} }],
    shop: [`reverse_proxy ${app}`, durable({ paths: ['/un.subscribe'], except: ['/search'] })],
    bank: [`reverse_proxy ${app}`, durable({ strict: true })],
    php: [`reverse_proxy ${php} {\ntransport fastcgi\n}`, durable()],
    custom: [`reverse_proxy ${app} ${app} {\n${replaced}\n}`, durable()],
    stream: [`reverse_proxy ${stream}`, durable()],
  };
  const entries = Object.entries(apps).map(([name, [lines, fields]]) => {
    const url = `http://${name}.test`;
    const source = { repo_url: `https://git.example.com/${name}`, branch: 'master' };
    const routes = { domains: [`${name}.test`], urls: url, caddyfile: `${url} {\n${lines}\n}` };
    const record = { ...source, ...routes, master: 'n1', ip: node.address, ...fields };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 1 };
  });
  const view = viewOf({
    apps: entries,
    members: [{ name: 'n1', address: node.address }],
    maintenance: [],
    holds: [],
  });
  expect(await nodeApplier('n1', node, state).apply(view, AbortSignal.timeout(120_000))).toEqual([]);
  await startServer();
  cleanup.defer(() => server.close());
  const stop = new AbortController();
  const following = followWriteLog(writeLogPath(node.run), (id) => written.push(id), stop.signal);
  cleanup.defer(() => {
    stop.abort();
    return following;
  });
  await vi.waitFor(async () => expect((await send('GET', 'shop.test/')).status).toBe(200), 30_000);
});
afterAll(() => cleanup.disposeAsync());
beforeEach(() => expect(questions).toEqual([]));

it('reports the writes of apps with settings, and no read', async () => {
  for (const method of ['GET', 'HEAD', 'OPTIONS']) await send(method, 'shop.test/');
  await send('POST', 'old.test/');
  await send('DELETE', 'logged.test/');
  await send('POST', 'bare.test/');
  await send('POST', 'blog.test/');
  await vi.waitFor(() => expect(written).toEqual(['logged', 'bare', 'blog'].map(holdId)), 10_000);
});

it("reports the writes that a site's own logs select or skip, and no read", async () => {
  const urls = ['hosted.test/', 'unnamed.test/', 'named.test/a', 'skipped.test/a'];
  written.length = 0;
  for (const method of ['GET', 'POST']) for (const url of urls) await send(method, url);
  await vi.waitFor(
    () => expect(written).toEqual(['hosted', 'unnamed', 'named', 'skipped'].map(holdId)),
    10_000,
  );
});

describe('the response to a durable write', () => {
  it.each([
    ['POST', 'shop.test/?status=302&location=/next', { status: 302, headers: { location: '/next' } }],
    ['PUT', 'shop.test/searches', { status: 200, body: expect.stringContaining('"method":"PUT"') }],
    ['GET', 'shop.test/un.subscribe/me', { status: 200 }],
    ['POST', 'php.test/', { status: 200, body: expect.stringContaining('"REQUEST_METHOD":"POST"') }],
    ['POST', 'custom.test/', { status: 200, body: expect.stringContaining('"by":"app"') }],
    ['POST', 'custom.test/?status=500', { status: 201, body: expect.stringContaining('"by":"app"') }],
    ['POST', 'custom.test/?status=404', { status: 200, body: 'replaced' }],
  ])('%s %s is sent only if the peer confirms it', async (method, url, expected) => {
    const body = method === 'GET' ? '' : 'x'.repeat(200_000);
    for (const isConfirmed of [true, false]) {
      const response = send(method, url, body);
      const question = await nextQuestion();
      expect(question.text).toBe(`confirm ${holdId(url.replace(/\.test.*/, ''))}`);
      question.answer(isConfirmed);
      const refused = { status: 503, body: expect.stringContaining('may or may not') };
      expect(await response).toMatchObject(isConfirmed ? expected : refused);
      if (!isConfirmed) expect((await response).headers.location).toBeUndefined();
    }
  });

  it.each([
    ['GET', 'shop.test/'],
    ['GET', 'shop.test/unxsubscribe'],
    ['POST', 'shop.test/search?q=a'],
    ['POST', 'blog.test/'],
    ['GET', 'bank.test/'],
  ])('%s %s is not held', async (method, url) => {
    expect((await send(method, url)).status).toBe(200);
  });

  it('is not held if it is a client error', async () => {
    expect((await send('POST', 'shop.test/?status=404')).status).toBe(404);
  });

  it('is streamed after the confirmation', async () => {
    const opening = open('POST', 'stream.test/');
    (await nextQuestion()).answer(true);
    const response = await opening;
    expect(String(await once(response, 'data'))).toBe('first ');
    const rest = text(response);
    streams.shift()?.end('second');
    expect(await rest).toBe('second');
  });

  it('waits for a peer that restarts', async () => {
    const response = send('POST', 'shop.test/', 'a');
    await nextQuestion();
    await server.close();
    await startServer();
    (await nextQuestion()).answer(true);
    expect((await response).status).toBe(200);
  });

  it('stops waiting if the client disconnects', async () => {
    const client = new AbortController();
    const response = open('POST', 'shop.test/', 'a', client.signal);
    const { signal } = await nextQuestion();
    client.abort();
    await expect(response).rejects.toThrow(/abort/);
    await vi.waitFor(() => expect(signal.aborted).toBe(true), 10_000);
  });
});

it('lets a write reach an app in strict mode only if the peer admits it, and with its body', async () => {
  const rejected = send('POST', 'bank.test/', 'abc');
  (await nextQuestion()).answer(false);
  expect(await rejected).toMatchObject({ status: 503, body: expect.stringContaining('Nothing was changed') });
  const admitted = send('POST', 'bank.test/', 'abc');
  for (const expected of ['admit', 'confirm']) {
    const question = await nextQuestion();
    expect(question.text).toBe(`${expected} ${holdId('bank')}`);
    question.answer(true);
  }
  expect(JSON.parse((await admitted).body)).toMatchObject({
    method: 'POST',
    headers: { 'content-length': '3' },
  });
});
