import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../../../lab/run.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import type { Scheme } from './direct-visitor.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';

let node: Node;
beforeAll(async () => {
  node = await startNode();
  // It says what it was asked, and answers with a head as long as the visitor wants.
  const caddyfile = `http://${HOST}, https://${HOST} {
\theader X-Long {header.x-wanted}
\trespond "{uri} {header.cookie} {header.x-299}"
}`;
  const app = { name: 'foo', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } }), signal);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  const answered = () => ask('https', {}).catch(() => undefined); // its certificate is made in the background: it is asked again
  await until(answered, {
    timeout: 20_000,
    every: 100,
    describe: () => 'there is no HTTPS',
  });
});
afterAll(() => node.dispose());

interface Asked {
  path?: string;
  headers?: Record<string, string>;
}

function ask(scheme: Scheme, { path = '/', headers = {} }: Asked) {
  const { promise, resolve, reject } = Promise.withResolvers<{
    status?: number;
    body: string;
    long: number;
  }>();
  const options = {
    host: node.address,
    path,
    headers: { host: HOST, ...headers },
    agent: false,
    servername: HOST,
    rejectUnauthorized: false,
    maxHeaderSize: 1_000_000,
    signal: AbortSignal.timeout(10_000),
  };
  const asked = (scheme === 'http' ? requestHttp : requestHttps)(options, (response) => {
    const long = String(response.headers['x-long'] ?? '').length;
    let body = '';
    response.setEncoding('utf8');
    response.on('data', (chunk: string) => {
      body += chunk;
    });
    response.on('error', reject);
    response.on('end', () => resolve({ status: response.statusCode ?? 0, body, long }));
  });
  asked.on('error', reject);
  asked.end();
  return promise;
}

const many = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`x-${index}`, `${index}`]));

describe.each(['http', 'https'] as const)('over %s', (scheme) => {
  it.each([20, 60])('cookies of %d KB arrive whole', async (size) => {
    const cookie = `a=${'c'.repeat(size * 1_000)}`;
    const { status, body } = await ask(scheme, { headers: { cookie } });
    expect({ status, is: body === `/ ${cookie} ` }).toEqual({ status: 200, is: true });
  });

  it.each([17, 60])('a URL of %d KB arrives whole', async (size) => {
    const path = `/?q=${'u'.repeat(size * 1_000)}`;
    const { status, body } = await ask(scheme, { path });
    expect({ status, is: body === `${path}  ` }).toEqual({ status: 200, is: true });
  });

  it.each([17, 60])('an answer with %d KB of headers comes back whole', async (size) => {
    const wanted = 'w'.repeat(size * 1_000);
    expect(await ask(scheme, { headers: { 'x-wanted': wanted } })).toMatchObject({
      status: 200,
      long: wanted.length,
    });
  });

  it('300 headers arrive, the last one too', async () => {
    expect(await ask(scheme, { headers: many })).toMatchObject({ status: 200, body: '/  299' });
  });
});
