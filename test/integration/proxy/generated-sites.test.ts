import { createServer, get, type IncomingMessage, type RequestListener } from 'node:http';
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
  const prefix = headers['x-forwarded-prefix'];
  response.end(JSON.stringify({ method, url, host: headers.host, sni, prefix, body: await text(incoming) }));
};

const redirectToHttps: RequestListener = ({ headers, url }, response) => {
  response.writeHead(301, { location: `https://${headers.host}${url}` }).end();
};

/** The bcrypt hash of `hiccup`, escaped as in a compose file. */
const HASH = '$$2a$$14$$Zkx19XLiW6VYouLHR5NmfOFU0z2GTNmpkT/5qqR7hx4IjWJPDhjvG';

/** Returns services with labels for other proxies. Each one's host is its name. */
function labelledServices(plain: string, tls: string): Record<string, object> {
  const traefik = (name: string, labels: Record<string, string>, port = plain) => ({
    labels: Object.fromEntries(
      Object.entries({
        [`routers.${name}.rule`]: `Host(\`${name}.example.com\`)`,
        [`services.${name}.loadbalancer.server.port`]: port,
        ...labels,
      }).map(([label, value]) => [`traefik.http.${label}`, value]),
    ),
  });
  return {
    office: traefik('office', {
      'routers.office.middlewares': 'office',
      'middlewares.office.ipallowlist.sourcerange': '192.0.2.0/24, 2001:db8::/32',
    }),
    panel: traefik('panel', {
      'routers.admin.rule': 'Host(`panel.example.com`) && PathPrefix(`/admin`)',
      'routers.admin.middlewares': 'anyone,staff,cut',
      'middlewares.anyone.ipallowlist.sourcerange': '0.0.0.0/0,::/0',
      'middlewares.staff.basicauth.users': `bob:${HASH}`,
      'middlewares.cut.stripprefix.prefixes': '/admin',
    }),
    hooks: traefik('hooks', {
      'routers.hooks.middlewares': 'office',
      'routers.open.rule': 'Host(`hooks.example.com`) && PathPrefix(`/v1.hook`)',
    }),
    tls: traefik('tls', { 'services.tls.loadbalancer.server.scheme': 'https' }, tls),
    stats: {
      labels: {
        caddy: 'stats.example.com',
        'caddy.basic_auth.bob': HASH,
        'caddy.reverse_proxy': `{{upstreams ${plain}}}`,
      },
    },
  };
}

async function visit(host: string, path: string, body?: string, headers: Record<string, string> = {}) {
  const options = { host: '127.0.0.1', port: await node.port(443), servername: host, path, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    request({ ...options, method, headers: { host, ...headers }, rejectUnauthorized: false }, resolve)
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
  const labelled = labelledServices(plain ?? '', tls ?? '');
  domains.push(...Object.keys(labelled).map((name) => `${name}.example.com=${name}`));
  const { release, problems, summary } = routeApp({ ...services, ...labelled }, { domains });
  expect(problems).toEqual([]);
  expect(summary.problems.filter((problem) => problem.includes('label'))).toEqual([]);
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

it.each([
  ['office.example.com', '/', 403],
  ['stats.example.com', '/', 401],
  ['panel.example.com', '/', 200],
  ['panel.example.com', '/admin/users', 401],
  ['panel.example.com', '/ADMIN', 401],
  ['panel.example.com', '//%61dmin', 401],
  ['panel.example.com', '/admin/%2e%2e/users', 400],
  ['hooks.example.com', '/v1.hook/push', 200],
  ['hooks.example.com', '/v1xhook', 403],
  ['hooks.example.com', '/V1.HOOK', 403],
  ['hooks.example.com', '/private/../v1.hook', 400],
  ['tls.example.com', '/', 200],
])('applies the proxy labels of %s to %s, with status %d', async (host, path, status) => {
  expect(await visit(host, path, undefined, { 'x-forwarded-for': '192.0.2.1' })).toMatchObject({ status });
});

it("accepts a label's password, and then strips the prefix", async () => {
  const authorization = `Basic ${btoa('bob:hiccup')}`;
  const { body } = await visit('panel.example.com', '/admin/users?page=2', undefined, { authorization });
  expect(JSON.parse(body)).toMatchObject({ url: '/users?page=2', prefix: '/admin' });
  expect(await visit('stats.example.com', '/', undefined, { authorization })).toMatchObject({ status: 200 });
}, 60_000);

it.each(['.', '.:443'])('treats a host that ends with %j like the host without the dot', async (end) => {
  const { body } = await visit('plain.example.com', '/', undefined, { host: `plain.example.com${end}` });
  expect(JSON.parse(body)).toMatchObject({ host: `plain.example.com${end.slice(1)}` });
  const host = `office.example.com${end}`;
  expect(await visit('office.example.com', '/', undefined, { host })).toMatchObject({ status: 403 });
});

it('redirects plain HTTP for a host with a final dot', async () => {
  const options = { host: '127.0.0.1', port: await node.port(80), headers: { host: 'plain.example.com.' } };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ ...options, agent: false }, resolve).on('error', reject);
  });
  response.resume();
  expect(response.headers.location).toBe('https://plain.example.com/');
});
