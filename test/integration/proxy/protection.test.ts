import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { hashSitePassword } from '../../../src/app/rules/passwords.ts';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { createSiteAccessCheck } from '../../../src/handlers/routes/site-protection/access-check.ts';
import { serveSiteAccess } from '../../../src/handlers/routes/site-protection/access-server.ts';
import { createSiteSigner } from '../../../src/handlers/routes/site-protection/signing.ts';
import { createSiteProbe } from '../../../src/handlers/sites/probe.ts';
import { CHECK_PROOF_HEADER, checkedAddressOf, checkProofFor } from '../../../src/lib/check-proof.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { siteAccessSocket } from '../../../src/proxy/caddy/access-subrequest.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { dockerGateway } from '../../support/gateway.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { type Scheme, upgrade, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, listening, type Upstream, type UpstreamRequest } from './upstream.ts';

const NODES = ['n1', 'n2'] as const;
type NodeName = (typeof NODES)[number];

const PASSWORD = 'correct horse battery';
const TOKEN = `covey_${'a'.repeat(12)}_${'b'.repeat(64)}`;
const basic = (secret: string, user = 'covey-login') => ({
  authorization: `Basic ${btoa(`${user}:${secret}`)}`,
});

const cleanup = new AsyncDisposableStack();
const appliers: Applier[] = [];
const accessServers = new Map<NodeName, { close(): Promise<void> }>();
let nodes: Record<NodeName, Node>;
let upstream: Upstream;
let view: ClusterView | undefined;
let hash: string;
let index = 0;
let heldCount = 0;

function authenticate(isValid: boolean) {
  if (!isValid) throw new CoveyError('denied', 'The token is not valid.');
  return { name: 'anna', user: 'anna', role: 'viewer', tokenId: 'id' } as const;
}

async function startAccessServer(name: NodeName): Promise<void> {
  const check = createSiteAccessCheck({
    addressLists: () => new Map(),
    checkProofKey: () => 'key',
    view: () => view,
    loadSigner: async () => createSiteSigner('key'),
    authenticateToken: (token) => authenticate(token === TOKEN),
    authenticateTokenId: (id) => authenticate(id === 'id'),
    onSignedIn: () => undefined,
    webUi: () => undefined,
    isOwnCall: async () => false,
  });
  const logger = createLogger({ level: 'silent' });
  accessServers.set(name, await serveSiteAccess(check, siteAccessSocket(nodes[name].run), logger));
}

/** `lines` are further directives of the app's site. */
type TestApp = {
  master?: NodeName;
  urls: string[];
  protection?: object[];
  lines?: string;
  fields?: object;
  isInMaintenance?: boolean;
};

const withPassword = (site: string) => ({ site, id: 'a1', password_hash: hash });

const baseApps = (): Record<string, TestApp> => ({
  shop: {
    urls: ['http://shop.test', 'https://shop.test', 'https://www.shop.test', 'http://plain.test'],
    protection: [withPassword('*')],
    lines:
      'respond /static secret\n\t@host host shop.test\n\thandle /host {\n\t\trespond @host 418\n\t}\n\thandle_errors {\n\t\trespond "error page" 500\n\t}',
    fields: {
      check_urls: [
        'https://shop.test/?status=302&location=/secret',
        'https://shop.test/?status=500',
        'https://shop.test/host',
      ],
    },
  },
  wild: {
    urls: ['https://*.wild.test', 'https://open.test'],
    protection: [{ site: '*.wild.test', id: 'b2' }, withPassword('open.test/admin')],
  },
  front: { urls: ['https://shared.test'] },
  only: { urls: ['https://only.test/v1', 'https://only.test/v1/*'] },
  api: {
    master: 'n2',
    urls: ['https://shared.test/api', 'https://shared.test/api/*'],
    protection: [{ site: 'shared.test', id: 'c3' }],
    fields: { settings: {} },
  },
});

/** Applies the apps on both nodes, and returns the names of those in quarantine. */
async function apply(changes: Record<string, TestApp> = {}, hold?: HoldState): Promise<string[]> {
  index += 1;
  const apps = Object.entries({ ...baseApps(), ...changes }).map(([name, app]) => {
    const { master = 'n1', urls, protection, lines = '', fields } = app;
    const record = {
      repo_url: `https://git.example.com/${name}`,
      branch: 'master',
      master,
      ip: nodes[master].address,
      domains: [...new Set(urls.map((url) => url.replace(/^\w+:\/\/|\/.*/g, '')))],
      urls: urls.join(),
      caddyfile: `${urls.join(', ')} {\n\t${lines}\n\treverse_proxy ${upstream.address}\n}`,
      protection,
      ...fields,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: index };
  });
  const holdValue = hold && formatHold({ from: 'n1', node: 'n1', state: hold, operation: 'r' });
  const next = viewOf({
    apps,
    members: NODES.map((name) => ({ name, address: nodes[name].address })),
    maintenance: Object.keys(changes)
      .filter((name) => changes[name]?.isInMaintenance)
      .map((name) => `maintenance/${name}`),
    holds: holdValue ? [{ key: 'covey/hold/shop', value: holdValue, modifyIndex: index }] : [],
  });
  view = next;
  const results = await Promise.all(appliers.map((each) => each.apply(next, AbortSignal.timeout(120_000))));
  for (const node of Object.values(nodes)) await node.caddy.idle();
  return results.flat().map(({ app }) => app);
}

/** Requests a URL through the second node. The host and the path are sent as they are spelled. */
function visit(url: string, headers: object = {}) {
  const [, scheme, host = '', path] = /^(\w+):\/\/([^/]+)(.*)$/.exec(url) ?? [];
  return visitAt(nodes.n2.address, scheme as Scheme, host, { path: path || '/', headers, timeoutMs: 30_000 });
}

const statusOf = (url: string, headers?: object) => visit(url, headers).then(({ status }) => status, String);

/** Returns the headers that the app has received. */
async function received(url: string, headers: object): Promise<UpstreamRequest['headers']> {
  const { status, body } = await visit(url, headers);
  expect(status).toBe(200);
  return JSON.parse(body).headers;
}

async function sessionOf(url: string, secret: string): Promise<string> {
  const { headers } = await visit(url, basic(secret));
  return String(headers['set-cookie']).replace(/;.*/, '');
}

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-protection-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  const start = async () => cleanup.adopt(await startNode(), (node) => node.dispose());
  const [n1, n2] = await Promise.all([start(), start()]);
  nodes = { n1, n2 };
  upstream = cleanup.adopt(await httpUpstream('app'), (each) => each.close());
  hash = await hashSitePassword(PASSWORD);
  const host = await dockerGateway();
  for (const name of NODES) {
    const diversions = createDiversions(nodes[name].run, IDLE_APP_LIMITS);
    const register: typeof diversions.register = (id, release) => {
      heldCount += 1;
      return diversions.register(id, release);
    };
    const server = cleanup.adopt(await serveHoldSubrequests({ register }, { host, port: 0 }), (each) =>
      each.close(),
    );
    const haproxySettings = { ...haproxyDefaults, proof: NODE_SECRET, questions: `${host}:${server.port}` };
    appliers.push(nodeApplier(name, nodes[name], state, { haproxySettings, diversions }));
    await startAccessServer(name);
    cleanup.defer(() => accessServers.get(name)?.close());
  }
  expect(await apply()).toEqual([]);
  const urls = ['shop.test', 'www.shop.test', 'a.wild.test', 'open.test/admin', 'shared.test/api'];
  const statuses = () => Promise.all(urls.map((url) => statusOf(`https://${url}`)));
  await vi.waitFor(async () => expect(await statuses()).toEqual(urls.map(() => 401)), 60_000);
});
afterAll(() => cleanup.disposeAsync());

it.each([
  ['https://SHOP.test:443/', 401],
  ['https://shop.test/static', 401],
  ['https://shop.test/.well-known/acme-challenge/../../x', 401],
  ['http://plain.test/', 403],
  ['http://shop.test/', 308],
  ['https://Any.Wild.test/', 401],
  ['https://open.test/', 200],
  ['https://open.test/blog/admin', 200],
  ['https://open.test/ADMIN/users', 401],
  ['https://open.test//admin', 401],
  ['https://open.test/%61dmin', 401],
  ['https://open.test/%2561dmin', 401],
  ['https://open.test/;x/admin', 401],
  ['https://open.test/x/../admin', 400],
  ['https://open.test/x/%2e%2e/admin', 400],
  ['https://open.test/admin/../x', 400],
  ['https://open.test/;a%2fb/admin', 401],
  ['https://shared.test/', 200],
  ['https://only.test/v1/x', 200],
  ['https://only.test/other', 404],
  ['https://shared.test/x/../api/y', 401],
])('a request for %s without credentials gets %i', async (url, status) => {
  expect(await statusOf(url, { 'covey-uri': '/', 'covey-host': 'open.test' })).toBe(status);
});

it.each([
  ['https://shop.test', PASSWORD],
  ['https://open.test/admin', PASSWORD],
  ['https://a.wild.test', TOKEN],
  ['https://shared.test/api/x', TOKEN],
])('%s admits its secret, and the app receives only its own credentials', async (url, secret) => {
  expect(await statusOf(url, basic(secret === TOKEN ? PASSWORD : TOKEN))).toBe(401);
  expect(await received(url, basic(secret))).not.toHaveProperty('authorization');
  const session = await sessionOf(url, secret);
  expect(await received(url, { cookie: session })).not.toHaveProperty('cookie');
  expect(await received(url, { cookie: session, ...basic(TOKEN, 'anna') })).not.toHaveProperty(
    'authorization',
  );
  for (const cookie of [`a=1; ${session}; b=2`, `${session}; a=1; b=2`, `a=1; b=2; ${session}`])
    expect(await received(url, { cookie, authorization: 'Bearer own' })).toMatchObject({
      cookie: 'a=1; b=2',
      authorization: 'Bearer own',
    });
});

it("the app's cookies are set next to the session, which no other host accepts", async () => {
  const { headers } = await visit('https://shop.test/?set-cookie=own%3D1', basic(PASSWORD));
  expect(headers['set-cookie']).toEqual([
    expect.stringMatching(/^__Host-.*HttpOnly.*Secure$/),
    expect.stringMatching(/HttpOnly.*Secure; Domain=shop.test$/),
    'own=1',
  ]);
  const cookie = await sessionOf('https://shop.test', PASSWORD);
  expect(await statusOf('https://www.shop.test', { cookie })).toBe(401);
});

it("a public app on a shared host receives none of covey's credentials", async () => {
  const cookie = await sessionOf('https://shared.test/api', TOKEN);
  const headers = await received('https://shared.test/', { cookie, ...basic(TOKEN) });
  expect([headers.cookie, headers.authorization]).toEqual([undefined, undefined]);
});

it('a large body and large headers pass the check', async () => {
  const headers = { ...basic(PASSWORD), cookie: `own=${'x'.repeat(12_000)}` };
  const options = {
    host: nodes.n2.address,
    servername: 'shop.test',
    rejectUnauthorized: false,
    agent: false,
  };
  const outgoing = httpsRequest({ ...options, method: 'POST', headers: { ...headers, host: 'shop.test' } });
  const [response] = await once(outgoing.end('x'.repeat(500_000)), 'response');
  const body = await text(response);
  expect(JSON.parse(body)).toMatchObject({ method: 'POST', headers: { 'content-length': '500000' } });
});

it('a WebSocket opens with the password', async () => {
  const socket = await upgrade(nodes.n2.address, 'https', 'shop.test', '/', basic(PASSWORD));
  expect(await socket.echo('hello')).toBe('hello');
  socket.close();
});

const checkHeaders = (url: string, key = 'key') => ({
  'user-agent': 'Consul Health Check',
  [CHECK_PROOF_HEADER]: checkProofFor(key, checkedAddressOf(new URL(url))),
});

it("a Consul check learns the app's status and nothing else", async () => {
  const check = (url: string) => visit(url, checkHeaders(url));
  expect(await check('https://shop.test/')).toMatchObject({ status: 200, body: 'ok' });
  expect(await check('https://shop.test/?status=500')).toMatchObject({ status: 500, body: 'failed' });
  const redirect = await check('https://shop.test/?status=302&location=/secret');
  expect([redirect.body, redirect.headers.location]).toEqual(['ok', undefined]);
  expect(await check('https://shop.test/other')).toMatchObject({ status: 401 });
  expect(await check('https://shop.test/host')).toMatchObject({ status: 418 });
});

it.each([
  ['no proof', { 'user-agent': 'Consul Health Check' }],
  ['the proof of another cluster', checkHeaders('https://shop.test/', 'other')],
  ['the proof for another address', checkHeaders('https://shop.test/host')],
])('a request that resembles a check but has %s does not reach the app', async (_, headers) => {
  expect(await statusOf('https://shop.test/', headers)).toBe(401);
});

it('a password is not accepted over plain HTTP', async () => {
  const { status, headers } = await visit('http://plain.test/', basic(PASSWORD));
  expect([status, headers['www-authenticate']]).toEqual([403, undefined]);
});

it('a user signs in with their own name and their token, which no app receives', async () => {
  for (const url of ['https://a.wild.test/', 'https://open.test/', 'https://shared.test/'])
    expect(await received(url, basic(TOKEN, 'anna'))).not.toHaveProperty('authorization');
});

it('a shared cache may not store a protected response, but may store a public one', async () => {
  const query = '?cache-control=public,max-age=60&cdn-cache-control=max-age=60';
  const { headers } = await visit(`https://open.test/admin${query}`, basic(PASSWORD));
  expect([headers['cache-control'], headers['cdn-cache-control']]).toEqual([
    'private,max-age=60, private',
    undefined,
  ]);
  expect((await visit(`https://open.test/${query}`)).headers['cache-control']).toBe('public,max-age=60');
});

it("the maintenance page is shown only to a site's admitted clients", async () => {
  await writeFile(join(nodes.n1.pages, 'index.html'), 'Back soon');
  onTestFinished(() => rm(join(nodes.n1.pages, 'index.html')));
  onTestFinished(async () => void (await apply()));
  const wild = { urls: [], ...baseApps().wild, isInMaintenance: true };
  expect(await apply({ wild })).toEqual([]);
  const page = { status: 503, body: 'Back soon' };
  expect(await statusOf('https://open.test/admin')).toBe(401);
  expect(await visit('https://open.test/admin', basic(PASSWORD))).toMatchObject(page);
  expect(await visit('https://open.test/')).toMatchObject(page);
});

function probeSite(url: string, timeoutMs?: number, run = nodes.n1.run) {
  const link = (scheme: Scheme) => join(nodes.n1.run, `../haproxy/caddy-${scheme}.sock`);
  const probe = createSiteProbe(
    { run, caddyHttp: link('http'), caddyHttps: link('https') },
    () => 'key',
    timeoutMs,
  );
  return probe(new URL(url), ({ hostname }) => hostname === 'open.test', new AbortController().signal);
}

it.each([
  ['http://plain.test/', 'passed'],
  ['https://shop.test/', 'passed'],
  ['https://shop.test/?status=500', 'HTTP 500'],
  ['https://open.test/down', 'HTTP 503'],
  ...[401, 403, 404, 429, 501].map((status) => [`https://open.test/?status=${status}`, 'passed']),
  ['http://open.test/?status=302&location=/down', 'HTTP 503 after a redirect'],
  ['https://open.test/?status=302&location=https://shared.test/down', 'passed'],
  ['https://open.test/?status=302&location=%23loop', 'passed'],
  ['https://no-certificate.test/', 'unknown'],
])('the site check of %s has the result "%s"', async (url, expected) => {
  const result = await probeSite(url);
  expect(result.state === 'failed' ? result.cause : result.state).toBe(expected);
});

it('a site check fails if the app hangs or Caddy has no socket', async () => {
  expect(await probeSite('https://open.test/?wait=3000', 1_000)).toMatchObject({
    cause: 'no response within 1 s',
  });
  expect(await probeSite('https://open.test/', 1_000, join(nodes.n1.run, 'missing'))).toMatchObject({
    cause: 'Caddy is unreachable',
  });
});

it("without the peer, a protected site gets 503 instead of the app's error page", async () => {
  expect(await visit('https://shop.test/down', basic(PASSWORD))).toMatchObject({ body: 'error page' });
  await accessServers.get('n1')?.close();
  const [privatePage, publicStatus] = await Promise.all([
    visit('https://shop.test/', basic(PASSWORD)),
    statusOf('https://open.test/'),
  ]);
  await startAccessServer('n1');
  expect(privatePage).toMatchObject({ status: 503, body: expect.stringContaining('private') });
  expect(publicStatus).toBe(200);
});

it('held requests are checked when they continue', async () => {
  await apply({}, 'held');
  const statuses = Promise.all([
    statusOf('https://shop.test'),
    statusOf('https://shop.test', basic(PASSWORD)),
  ]);
  await expect.poll(() => heldCount, { timeout: 20_000 }).toBe(2);
  await apply({}, 'open');
  expect(await statuses).toEqual([401, 200]);
});

it('an app in quarantine is protected with its last good sites', async () => {
  const front = { urls: ['https://shared.test'], lines: 'encode unknown', protection: [withPassword('*')] };
  expect(await apply({ front })).toEqual(['front']);
  expect(await statusOf('https://shared.test/')).toBe(401);
  expect(await statusOf('https://shared.test/', basic(PASSWORD))).toBe(200);
});

it('redirects an interrupted long poll, so that the client sends its credentials again', async () => {
  const server = createServer();
  const app = await listening(server);
  const shop = {
    urls: ['https://shop.test'],
    protection: [withPassword('*')],
    lines: `reverse_proxy /poll ${app.address}`,
  };
  await apply({ shop });
  const poll = visit('https://shop.test/poll?id=7', basic(PASSWORD));
  await once(server, 'request');
  await apply({ shop }, 'held');
  app.close();
  server.closeAllConnections();
  expect(await poll).toMatchObject({ status: 307, headers: { location: 'https://shop.test/poll?id=7' } });
  await apply({ shop }, 'returned');
  expect(await statusOf('https://shop.test/poll', basic(PASSWORD))).toBe(503);
});
