import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createTlsServer, request } from 'node:https';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { publish, routeApp } from '../../support/routed-app.ts';
import { createCertificates } from '../peer/support.ts';
import { type Node, startNode } from './support.ts';
import { listening, type Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
let node: Node;
let upstreams: Upstream[] = [];

/** Responds with the request. The path /old redirects to another page of the same site. */
const echo: RequestListener = async (incoming, response) => {
  const { method, url, headers, socket } = incoming;
  if (url === '/old') {
    response.writeHead(302, { location: `https://${headers.host}/new`, 'x-app': 'once' }).end('moved');
    return;
  }
  const sni = (socket as TLSSocket).servername;
  response.end(JSON.stringify({ method, url, host: headers.host, sni, body: await text(incoming) }));
};

const redirectToHttps: RequestListener = ({ headers, url }, response) => {
  response.writeHead(301, { location: `https://${headers.host}${url}` }).end();
};

async function visit(host: string, path: string, body?: string) {
  const options = { host: '127.0.0.1', port: await node.port(443), servername: host, path, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    request({ ...options, method, headers: { host }, rejectUnauthorized: false }, resolve)
      .on('error', reject)
      .end(body);
  });
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

beforeAll(async () => {
  node = await startNode();
  const certificates = await createCertificates();
  const { cert, key } = await certificates.of('stranger');
  await certificates.remove();
  const servers = [createServer(echo), createServer(redirectToHttps), createTlsServer({ cert, key }, echo)];
  upstreams = await Promise.all(servers.map(listening));
  const [plain, redirecting, tls] = upstreams.map(({ address }) => address.split(':')[1]);
  const gateway = upstreams[0]?.address.split(':')[0] ?? '';
  const services = {
    redirecting: publish(`80:${redirecting}`, `443:${tls}`),
    // The HTTPS port is not configured: it speaks plain HTTP, so any use of it fails.
    plain: publish(`80:${plain}`, `443:${redirecting}`),
    secure: publish(`443:${tls}`),
    api: publish(`8000:${plain}`),
  };
  const domains = Object.keys(services).map(
    (name) => `${name}.example.com${name === 'api' ? '/api' : ''}=${name}`,
  );
  const { release, problems } = routeApp(services, { domains });
  expect(problems).toEqual([]);
  const caddyfile = release?.caddyfile.replace(/shop-\w+-1/g, gateway) ?? '';
  const hosts = release?.domains ?? [];
  const config = renderHaproxy({ node: 'n1', members: [{ name: 'n1', address: '192.0.2.7' }], apps: [] });
  await node.haproxy.apply({ config, map: new Map(hosts.map((host) => [host, 'node-n1'])) }, signal);
  const apps = [{ name: 'shop', master: 'n1', maintenance: false, caddyfile }];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  // Caddy issues the certificates in the background.
  for (const host of hosts) await vi.waitFor(() => visit(host, '/'), { timeout: 60_000 });
}, 180_000);

afterAll(async () => {
  for (const upstream of upstreams) upstream.close();
  await node?.dispose();
});

it.each([
  ['redirects HTTP to HTTPS', 'redirecting.example.com', true],
  ['publishes port 443 without serving it', 'plain.example.com', false],
  ['publishes only port 443', 'secure.example.com', true],
])('serves reads and writes of a container that %s', async (_, host, isTls) => {
  for (const body of [undefined, 'x'.repeat(200_000)]) {
    const response = await visit(host, '/a%20b/c?d=1&e=%2F', body);
    expect(response.status).toBe(200);
    expect(JSON.parse(response.body)).toEqual({
      method: body === undefined ? 'GET' : 'POST',
      url: '/a%20b/c?d=1&e=%2F',
      host,
      body: body ?? '',
      ...(isTls && { sni: host }),
    });
  }
});

it.each(['plain.example.com', 'redirecting.example.com'])(
  "passes an app's own redirect on %s to the client unchanged",
  async (host) => {
    expect(await visit(host, '/old')).toMatchObject({
      status: 302,
      headers: { location: `https://${host}/new`, 'x-app': 'once' },
      body: 'moved',
    });
  },
);

it('sends a path and its subpaths to the service with the prefix, but not a longer word', async () => {
  for (const url of ['/api', '/api/', '/api/users?page=2'])
    expect(JSON.parse((await visit('api.example.com', url)).body)).toMatchObject({ url });
  expect((await visit('api.example.com', '/apiary')).body).not.toContain('/apiary');
});
