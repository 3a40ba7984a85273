// A trusted proxy terminates TLS and forwards to port 80. No public site has a certificate.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hashSitePassword } from '../../../src/app/rules/passwords.ts';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { createSiteAccessCheck } from '../../../src/handlers/routes/site-protection/access-check.ts';
import { serveSiteAccess } from '../../../src/handlers/routes/site-protection/access-server.ts';
import { createSiteSigner } from '../../../src/handlers/routes/site-protection/signing.ts';
import { createSiteProbe } from '../../../src/handlers/sites/probe.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { siteAccessSocket } from '../../../src/proxy/caddy/access-subrequest.ts';
import { type OrderGate, openOrderGate } from '../../../src/proxy/certificates/order-gate.ts';
import { createSelfSignedCertificate } from '../../../src/proxy/certificates/self-signed.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { dockerGateway } from '../../support/gateway.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { upgrade, type VisitOptions, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { CLIENT, OFFLOADED, WITHOUT_CERTIFICATES } from './offloading-proxy.ts';
import { type Node, startNode } from './support.ts';
import { fastcgiUpstream, httpUpstream, type UpstreamRequest } from './upstream.ts';

const NODES = ['n1', 'n2'] as const;
type NodeName = (typeof NODES)[number];

const PASSWORD = 'correct horse battery';
const logger = createLogger({ level: 'silent' });
const signer = createSiteSigner('key');
const cleanup = new AsyncDisposableStack();
const appliers: Applier[] = [];
let nodes: Record<NodeName, Node>;
let view: ClusterView | undefined;
let apps: Record<string, TestApp>;
let index = 0;
/** Two addresses of this machine. Requests come from the first unless they name the second. */
let proxy: string;
let otherAddress: string;
let trusted: string[];

/** `sites` maps the addresses of each site to its directives. */
type TestApp = { sites: Record<string, string>; master?: NodeName; fields?: object };

async function createApps(): Promise<Record<string, TestApp>> {
  const web = cleanup.adopt(await httpUpstream('web'), (each) => each.close());
  const php = cleanup.adopt(await fastcgiUpstream(), (each) => each.close());
  const toWeb = `reverse_proxy ${web.address}`;
  const ca = (await createSelfSignedCertificate('ca.test')).certificate.replace(/-----.*?-----|\s/g, '');
  const protection = [
    { site: 'password.test', id: 'a1', password_hash: await hashSitePassword(PASSWORD) },
    { site: 'sign-in.test', id: 'b2' },
  ];
  const trustPool = `trust_pool inline {\ntrust_der ${ca}\n}`;
  return {
    shop: { sites: { 'https://shop.test': toWeb }, fields: { settings: {} } },
    written: {
      sites: {
        'http://both.test': 'redir https://{host}{uri} 301',
        'https://both.test':
          '@plain protocol http\nredir @plain https://{host}{uri}\nrespond "{scheme} {client_ip}"',
        'http://plain.test': toWeb,
        'https://php.test': `reverse_proxy ${php.address} {\ntransport fastcgi\n}`,
        'https://path.test/app': 'respond app',
        'https://mutual.test': `tls internal {\nclient_auth {\n${trustPool}\n}\n}\nrespond secret`,
      },
    },
    wild: { sites: { 'https://*.wild.test': 'respond wildcard' } },
    exact: { sites: { 'http://exact.wild.test': 'respond exact' } },
    private: { sites: { 'https://password.test, https://sign-in.test': toWeb }, fields: { protection } },
    front: { sites: { 'https://shared.test': 'respond front' }, fields: { settings: {} } },
    api: { sites: { 'https://shared.test/api': toWeb }, master: 'n2', fields: { settings: {} } },
  };
}

async function apply(inMaintenance: readonly string[] = []): Promise<void> {
  index += 1;
  const records = Object.entries(apps).map(([name, { sites, master = 'n1', fields }]) => {
    const urls = Object.keys(sites).flatMap((addresses) => addresses.split(', '));
    const blocks = Object.entries(sites).map(([addresses, lines]) => `${addresses} {\n${lines}\n}`);
    const record = {
      repo_url: `https://git.example.com/${name}`,
      branch: 'master',
      master,
      ip: nodes[master].address,
      domains: [...new Set(urls.map((url) => url.replace(/^\w+:\/\/|\/.*/g, '')))],
      urls: urls.join(),
      caddyfile: `# caddy v2\n${blocks.join('\n')}`,
      ...fields,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: index };
  });
  const next = viewOf({
    apps: records,
    members: NODES.map((name) => ({ name, address: nodes[name].address })),
    maintenance: inMaintenance.map((name) => `maintenance/${name}`),
  });
  view = next;
  const results = await Promise.all(appliers.map((each) => each.apply(next, AbortSignal.timeout(120_000))));
  expect(results.flat()).toEqual([]);
  for (const node of Object.values(nodes)) await node.caddy.idle();
}

/** Sends a request for `HOST/PATH` to port 80, by default as the proxy does for an HTTPS client. */
function visit(node: NodeName, url: string, { headers = {}, ...options }: VisitOptions = {}) {
  const [, host = '', path] = /^([^/]+)(.*)$/.exec(url) ?? [];
  const request = { ...options, path: path || '/', headers: { ...OFFLOADED, ...headers } };
  return visitAt(nodes[node].address, 'http', host, request);
}

async function received(...request: Parameters<typeof visit>): Promise<UpstreamRequest['headers']> {
  const { status, body } = await visit(...request);
  expect(status).toBe(200);
  return JSON.parse(body).headers;
}

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-offloaded-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  proxy = await dockerGateway();
  trusted = [proxy];
  const start = async (orders?: OrderGate) =>
    cleanup.adopt(await startNode({ trusted: () => trusted, orders }), (node) => node.dispose());
  // The hosts of n1 are waiting for DNS. The orders of n2 fail.
  const gate = await openOrderGate({
    paths: { state, run: state },
    arrivalId: 'n1',
    storage: {
      isAccessible: async () => true,
      acmeDirectories: async () => [],
      certificatesNamed: async () => [],
    },
    acme: () => WITHOUT_CERTIFICATES.acme ?? {},
    previewHosts: () => [],
    hasWildcardCertificate: async () => false,
    reload: () => undefined,
    logger,
  });
  const [n1, n2] = await Promise.all([start(gate), start()]);
  nodes = { n1, n2 };
  const other = Object.values(networkInterfaces())
    .flatMap((found) => found ?? [])
    .find(({ family, internal, address }) => family === 'IPv4' && !internal && address !== proxy);
  if (other === undefined) throw new Error('This machine has only one address.');
  otherAddress = other.address;
  apps = await createApps();
  const viewer = () => ({ name: 'anna', user: 'anna', role: 'viewer', tokenId: 'id' }) as const;
  const check = createSiteAccessCheck({
    addressLists: () => new Map(),
    checkProofKey: () => 'key',
    view: () => view,
    loadSigner: async () => signer,
    authenticateToken: viewer,
    authenticateTokenId: viewer,
    onSignedIn: () => undefined,
    webUi: () => 'https://covey.test',
  });
  cleanup.adopt(await serveSiteAccess(check, siteAccessSocket(n1.run), logger), (each) => each.close());
  const haproxySettings = { ...haproxyDefaults, proof: NODE_SECRET, trusted };
  for (const name of NODES)
    appliers.push(nodeApplier(name, nodes[name], state, { haproxySettings, settings: WITHOUT_CERTIFICATES }));
  await apply();
});
afterAll(() => cleanup.disposeAsync());

describe.each(NODES)('through %s', (node) => {
  it("a site without a certificate is served, and the app sees the client's address and https", async () => {
    await expect(visitAt(nodes[node].address, 'https', 'shop.test')).rejects.toThrow();
    const headers = { 'x-forwarded-for': `192.0.2.66, ${CLIENT}` };
    expect(await received(node, 'shop.test', { headers })).toEqual({
      host: 'shop.test',
      'accept-encoding': 'gzip',
      via: '1.1 Caddy',
      'x-forwarded-for': `${CLIENT}, ${proxy}`,
      'x-forwarded-host': 'shop.test',
      'x-forwarded-proto': 'https',
      'x-real-ip': CLIENT,
    });
  });

  it.each(['http', 'https, http', 'nohttps', ''])('X-Forwarded-Proto "%s" is redirected', async (value) => {
    const { status, headers } = await visit(node, 'shop.test/a?b', {
      headers: { 'x-forwarded-proto': value },
    });
    expect([status, headers.location]).toEqual([308, 'https://shop.test/a?b']);
  });

  it.each(['HTTPS', 'http, https'])('X-Forwarded-Proto "%s" reaches the app as https', async (value) => {
    const headers = { 'x-forwarded-proto': value };
    expect(await received(node, 'shop.test', { headers })).toMatchObject({ 'x-forwarded-proto': 'https' });
  });

  it("an untrusted client's X-Forwarded-Proto changes nothing", async () => {
    const options = { localAddress: otherAddress, headers: { 'x-forwarded-for': proxy } };
    for (const host of ['shop.test', 'password.test', 'a.wild.test'])
      expect((await visit(node, host, options)).status).toBe(308);
    expect(await received(node, 'plain.test', options)).toMatchObject({ 'x-forwarded-proto': 'http' });
  });

  it.each([
    ['both.test', 200, `https ${CLIENT}`],
    ['BOTH.test.:443', 200, `https ${CLIENT}`],
    ['path.test/app', 200, 'app'],
    ['path.test/other', 404, ''],
    ['a.wild.test', 200, 'wildcard'],
    ['exact.wild.test', 200, 'exact'],
    ['mutual.test', 421, ''],
  ])('%s responds with %i "%s"', async (url, status, body) => {
    expect(await visit(node, url)).toMatchObject({ status, body });
  });

  it('a host that has only an http:// site is served by that site', async () => {
    expect(await received(node, 'plain.test')).toMatchObject({
      'x-forwarded-proto': 'https',
      'x-real-ip': CLIENT,
    });
  });

  it('a FastCGI app sees HTTPS', async () => {
    expect(JSON.parse((await visit(node, 'php.test/index.php')).body)).toMatchObject({
      HTTPS: 'on',
      REQUEST_SCHEME: 'https',
      HTTP_X_REAL_IP: CLIENT,
    });
  });

  it('both apps of a host are served, although they run on different nodes', async () => {
    await expect.poll(async () => (await visit(node, 'shared.test')).body, { timeout: 15_000 }).toBe('front');
    await expect
      .poll(async () => (await visit(node, 'shared.test/api')).status, { timeout: 15_000 })
      .toBe(200);
    expect(await received(node, 'shared.test/api')).toMatchObject({
      'x-forwarded-for': `${CLIENT}, ${proxy}`,
      'x-forwarded-proto': 'https',
    });
  });

  it('a password starts a session with a secure cookie', async () => {
    expect((await visit(node, 'password.test')).status).toBe(401);
    const authorization = `Basic ${btoa(`covey-login:${PASSWORD}`)}`;
    const session = String(
      (await visit(node, 'password.test', { headers: { authorization } })).headers['set-cookie'],
    );
    expect(session).toMatch(/^__Host-covey-access-.*; Secure/);
    const headers = { cookie: session.replace(/;.*/, '') };
    expect(await received(node, 'password.test', { headers })).not.toHaveProperty('cookie');
  });

  it('a sign-in leads to the web UI and back to the https:// URL', async () => {
    const first = await visit(node, 'sign-in.test/page', { headers: { accept: 'text/html' } });
    const [, signed = ''] =
      /^https:\/\/covey\.test\/#\/site\/private\/(.*)$/.exec(`${first.headers.location}`) ?? [];
    const ticket = signer.open('ticket', signed);
    if (ticket === undefined) throw new Error(`No ticket in ${first.status} ${first.headers.location}.`);
    const grant = signer.sign('grant', { ...ticket, token: 'id' });
    const headers = { cookie: String(first.headers['set-cookie']).replace(/;.*/, '') };
    const back = await visit(node, `sign-in.test/page?covey-grant=${grant}`, { headers });
    expect([back.status, back.headers.location]).toEqual([302, 'https://sign-in.test/page']);
  });
});

it.each([
  ['https://shop.test/', { state: 'passed' }],
  ['https://shop.test/?status=500', { state: 'failed', cause: 'HTTP 500' }],
  ['https://mutual.test/', { state: 'unknown' }],
])('the site monitor reports %s as %o', async (url, expected) => {
  const { run, settings } = nodes.n1;
  const [caddyHttp, caddyHttps] = [
    join(settings.state, 'haproxy/caddy-http.sock'),
    join(settings.state, 'haproxy/caddy-https.sock'),
  ];
  const probe = createSiteProbe({ run, caddyHttp, caddyHttps }, () => 'key');
  expect(await probe(new URL(url), () => false, AbortSignal.timeout(15_000))).toEqual(expected);
});

it('logs a request once, with the address of the client', async () => {
  await visit('n2', 'shop.test/logged');
  const lines = async () =>
    (await nodes.n1.log('caddy')).split('\n').filter((line) => line.includes('/logged'));
  await expect.poll(lines).toEqual([expect.stringContaining(`"client_ip":"${CLIENT}"`)]);
});

it('serves the maintenance page, and keeps the WebSocket of another app open across the reload', async () => {
  const socket = await upgrade(nodes.n2.address, 'http', 'shop.test', '/', OFFLOADED);
  await writeFile(join(nodes.n1.pages, 'index.html'), 'Back soon');
  await apply(['wild']);
  for (const node of NODES)
    expect(await visit(node, 'a.wild.test')).toMatchObject({ status: 503, body: 'Back soon' });
  expect(await socket.echo('still open')).toBe('still open');
  socket.close();
});

it('does not confuse two trusted proxies on a reused connection', async () => {
  trusted = [proxy, otherAddress];
  for (const applier of appliers) applier.invalidate();
  await apply();
  for (const localAddress of [proxy, otherAddress, proxy, otherAddress])
    expect(await received('n1', 'shop.test', { localAddress })).toMatchObject({
      'x-forwarded-for': `${CLIENT}, ${localAddress}`,
    });
});
