import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../../../lab/run.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import type { Scheme } from './direct-client.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';

let node: Node;
beforeAll(async () => {
  node = await startNode();
  // The site echoes parts of the request, and copies X-Wanted into a response header of the same
  // size.
  const caddyfile = `http://${HOST}, https://${HOST} {
\theader X-Long {header.x-wanted}
\trespond "{uri} {header.cookie} {header.x-299}"
}`;
  const app = { name: 'foo', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } }), signal);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  // Caddy issues the certificate in the background, and `until` retries.
  const tryHttps = () => send('https', {}).catch(() => undefined);
  await until(tryHttps, {
    timeout: 20_000,
    every: 100,
    describe: () => 'HTTPS is not available',
  });
});
afterAll(() => node.dispose());

interface RequestOptions {
  path?: string;
  headers?: Record<string, string>;
}

function send(scheme: Scheme, { path = '/', headers = {} }: RequestOptions) {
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
  const outgoing = (scheme === 'http' ? requestHttp : requestHttps)(options, (response) => {
    const long = String(response.headers['x-long'] ?? '').length;
    let body = '';
    response.setEncoding('utf8');
    response.on('data', (chunk: string) => {
      body += chunk;
    });
    response.on('error', reject);
    response.on('end', () => resolve({ status: response.statusCode ?? 0, body, long }));
  });
  outgoing.on('error', reject);
  outgoing.end();
  return promise;
}

const manyHeaders = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`x-${index}`, `${index}`]));

describe.each(['http', 'https'] as const)('large headers over %s', (scheme) => {
  it.each([20, 60])('cookies of %d KB arrive complete', async (size) => {
    const cookie = `a=${'c'.repeat(size * 1_000)}`;
    const { status, body } = await send(scheme, { headers: { cookie } });
    expect({ status, is: body === `/ ${cookie} ` }).toEqual({ status: 200, is: true });
  });

  it.each([17, 60])('a URL of %d KB arrives complete', async (size) => {
    const path = `/?q=${'u'.repeat(size * 1_000)}`;
    const { status, body } = await send(scheme, { path });
    expect({ status, is: body === `${path}  ` }).toEqual({ status: 200, is: true });
  });

  it.each([17, 60])('a response with %d KB of headers arrives complete', async (size) => {
    const value = 'w'.repeat(size * 1_000);
    expect(await send(scheme, { headers: { 'x-wanted': value } })).toMatchObject({
      status: 200,
      long: value.length,
    });
  });

  it('all 300 headers of a request arrive', async () => {
    expect(await send(scheme, { headers: manyHeaders })).toMatchObject({ status: 200, body: '/  299' });
  });
});
