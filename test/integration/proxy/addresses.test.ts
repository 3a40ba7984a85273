import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';
import type { AuthenticatedCaller } from '../../../src/access/authenticate.ts';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { NO_PASSWORD } from '../../../src/app/protection.ts';
import { hashSitePassword } from '../../../src/app/rules/passwords.ts';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { createSiteAccessCheck } from '../../../src/handlers/routes/site-protection/access-check.ts';
import { serveSiteAccess } from '../../../src/handlers/routes/site-protection/access-server.ts';
import { closeOutdatedConnections } from '../../../src/handlers/routes/site-protection/open-connections.ts';
import {
  createSignedInConnections,
  type SignedInConnections,
} from '../../../src/handlers/routes/site-protection/signed-in-connections.ts';
import { CHECK_PROOF_HEADER, checkProofFor } from '../../../src/lib/check-proof.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { siteAccessSocket } from '../../../src/proxy/caddy/access-subrequest.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import type { AddressLists } from '../../../src/render/client-addresses.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { dockerGateway } from '../../support/gateway.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { requiredNodeTls } from '../../support/node-tls.ts';
import { portChannelHeader, type Scheme, upgrade, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, listening, type Upstream } from './upstream.ts';

// n1 is the master of all apps, unless a test says otherwise.
const NODES = ['n1', 'n2'] as const;
type NodeName = (typeof NODES)[number];

/** Each client is an address of this machine in the nodes' network, with this last number. */
const CLIENTS = { office: 201, stranger: 202, cdn: 203, balancer: 204, admin: 205 };
type Client = keyof typeof CLIENTS;

const PORTS = {
  plain: 2300,
  public: 2301,
  proxied: 2302,
  proxiedPeer: 2303,
  balanced: 2304,
  foreign: 2305,
  http: 2306,
  checked: 2307,
  unencrypted: 2308,
  probed: 2309,
  held: 2310,
};
const { plain, proxied, balanced, http, checked, unencrypted, probed } = PORTS;
const PROTECTED_PORTS = [plain, proxied, balanced, http, checked, unencrypted, probed];
const PASSWORD = 'correct horse battery';
const TOKEN = `covey_${'a'.repeat(12)}_${'b'.repeat(64)}`;
const basic = (secret: string, user = 'covey-login') => ({
  authorization: `Basic ${btoa(`${user}:${secret}`)}`,
});

const cleanup = new AsyncDisposableStack();
const nodes = {} as Record<NodeName, Node>;
const nodeIpv6 = {} as Record<NodeName, string>;
const appliers = {} as Record<NodeName, Applier>;
let accessServer: { close(): Promise<void> } | undefined;
let [prefix4, prefix6, hash] = ['', '', ''];
let web: Upstream;
let greeter: Upstream;
let view: ClusterView | undefined;
let lists: AddressLists = new Map();
let clusterBlocks: string[] = [];
/** The sites that each token may open, by its ID. */
const siteUsers = new Map<string, string[]>();
let signedIn: SignedInConnections | undefined;
let admittedCount = 0;
let isTlsRequired = true;
let olderNodes: string[] = [];
let [index, heldCount] = [0, 0];

const addressOf = (client: Client, family = 4) => `${family === 4 ? prefix4 : prefix6}${CLIENTS[client]}`;
const only = (site: string, ...from: string[]) => ({ site, id: 'a1', password_hash: NO_PASSWORD, from });

function portEntry(name: keyof typeof PORTS, frontend = {}, backend = {}, { address } = greeter) {
  const [ct, port] = address.split(':');
  const backends = [{ name, ct, port: Number(port), peer_port: PORTS[name], ...backend }];
  return { [name]: { frontend: { mode: 'tcp', bind: [`*:${PORTS[name]}`], ...frontend }, backends } };
}

/** `fields` are further fields of the record, and `lines` further directives of the site. */
type TestApp = { master?: NodeName; urls?: string[]; lines?: string; fields?: object };

const portsApp = (fields = {}): TestApp => ({
  fields: {
    haproxy: {
      ...portEntry('plain', { options: ['tcp-request connection accept'] }),
      ...portEntry('public'),
      ...portEntry('http', { mode: 'http' }, {}, web),
      ...portEntry('checked', {}, { server_option: 'check inter 100ms' }),
      ...portEntry('probed', {}, { server_option: 'check inter 100ms', options: ['option httpchk'] }, web),
      ...portEntry('unencrypted', {}, { server_option: 'error-limit 5' }),
      ...portEntry('held', {}, {}, web),
      ...portEntry(
        'balanced',
        { bind: [`*:${PORTS.balanced} accept-proxy`] },
        { server_option: 'send-proxy' },
      ),
      ...portEntry(
        'proxied',
        { bind: [`*:${PORTS.proxied}`, `*:${PORTS.proxiedPeer} accept-proxy`] },
        { peer_port: PORTS.proxiedPeer, server_option: 'send-proxy' },
      ),
    },
    port_protection: PROTECTED_PORTS.map((port) => ({
      port,
      from: ['office'],
    })),
    ...fields,
  },
});

const baseApps = (): Record<string, TestApp> => ({
  wiki: {
    urls: ['http://wiki.test', 'https://wiki.test'],
    lines: 'vars client_ip 127.0.0.1\n\thandle_errors {\n\t\trespond "error page" 500\n\t}',
    fields: { protection: [only('*', 'office', '203.0.113.0/24')] },
  },
  shop: {
    urls: ['https://shop.test', 'https://*.wild.test'],
    fields: {
      protection: [
        { site: 'shop.test', id: 'b2', password_hash: hash, from: ['office'] },
        only('shop.test/admin', addressOf('admin')),
        only('shop.test/status', addressOf('stranger')),
        only('*.wild.test', 'office'),
        only('a.wild.test', addressOf('admin')),
      ],
    },
  },
  front: { master: 'n2', urls: ['https://shared.test'] },
  api: {
    urls: ['https://shared.test/api', 'https://shared.test/api/*'],
    fields: { settings: {}, protection: [only('shared.test/api', 'office')] },
  },
  blog: {
    urls: ['https://blog.test', 'https://www.blog.test', 'http://vpn.test'],
    fields: {
      protection: [
        { site: 'blog.test', id: 'c3', password_hash: hash, adds: true },
        {
          site: 'vpn.test',
          id: 'd4',
          password_hash: hash,
          from: ['office'],
          requires_both: true,
          adds: true,
        },
        { ...only('*/admin', 'office', addressOf('admin')), adds: true },
        { ...only('*/admin/root', addressOf('admin'), addressOf('stranger')), adds: true },
        { site: '*/admin/ajax.php', id: 'e5', password_hash: NO_PASSWORD, public: true },
        { site: 'blog.test/Hook', id: 'f6', password_hash: NO_PASSWORD, public: true },
        { ...only('blog.test/hook/log', 'office'), adds: true },
      ],
    },
  },
  ports: portsApp(),
  foreign: { fields: { haproxy: portEntry('foreign', {}, { peer_port: PORTS.plain }, web) } },
});

/** Applies the apps, and returns the names of those in quarantine. */
async function apply(
  changes: Record<string, TestApp> = {},
  { hold, on = NODES }: { hold?: HoldState; on?: readonly NodeName[] } = {},
): Promise<string[]> {
  index += 1;
  const apps = Object.entries({ ...baseApps(), ...changes }).map(([name, app]) => {
    const { master = 'n1', urls = [], lines = '', fields } = app;
    const record = {
      repo_url: `https://git.example.com/${name}`,
      branch: 'master',
      master,
      ip: nodes[master].address,
      domains: [...new Set(urls.map((url) => url.replace(/^\w+:\/\/|\/.*/g, '')))],
      urls: urls.join(),
      caddyfile:
        urls.length === 0 ? '' : `${urls.join(', ')} {\n\t${lines}\n\treverse_proxy ${web.address}\n}`,
      ...fields,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: index };
  });
  const value = hold && formatHold({ from: 'n1', node: 'n1', state: hold, operation: 'r' });
  const next = viewOf({
    apps,
    members: NODES.map((name) => ({ name, address: nodes[name].address })),
    maintenance: [],
    holds: value
      ? ['wiki', 'ports'].map((app) => ({ key: `covey/hold/${app}`, value, modifyIndex: index }))
      : [],
  });
  view = next;
  const results = await Promise.all(
    on.map((name) => appliers[name].apply(next, AbortSignal.timeout(120_000))),
  );
  for (const name of NODES) await nodes[name].caddy.idle();
  return [...new Set(results.flat().map(({ app }) => app))];
}

function setOffice(...clients: Client[]): void {
  const office = clients.flatMap((client) => [addressOf(client), addressOf(client, 6)]);
  lists = new Map(clients.length === 0 ? [] : [['office', office]]);
  const edge = { trusted: [addressOf('cdn')], proxyProtocol: [addressOf('balancer')] };
  for (const name of NODES)
    appliers[name].reconfigure({ acme: {}, ...edge, addressLists: lists, blocks: clusterBlocks });
}

function userOf(tokenId: string): AuthenticatedCaller {
  const sites = siteUsers.get(tokenId);
  if (!sites) throw new CoveyError('denied', 'The token is not valid.');
  return { name: tokenId, user: tokenId, role: 'site-user', sites, tokenId };
}

async function startAccessServer(): Promise<void> {
  const check = createSiteAccessCheck({
    view: () => view,
    loadSigner: async () => undefined,
    authenticateToken: (token) => userOf(token.split('_')[1] ?? ''),
    authenticateTokenId: userOf,
    onSignedIn: (...args) => {
      admittedCount += 1;
      signedIn?.add(...args);
    },
    webUi: () => undefined,
    isOwnCall: async () => false,
    addressLists: () => lists,
    checkProofKey: () => 'key',
  });
  accessServer = await serveSiteAccess(
    check,
    siteAccessSocket(nodes.n1.run),
    createLogger({ level: 'silent' }),
  );
}

type Route = { via?: NodeName; family?: number };
const entryOf = ({ via = 'n2', family = 4 }: Route) => (family === 4 ? nodes[via].address : nodeIpv6[via]);

function visit(client: Client, url: string, { headers = {}, ...route }: Route & { headers?: object } = {}) {
  const [, scheme, host = '', path] = /^(\w+):\/\/([^/]+)(.*)$/.exec(url) ?? [];
  const options = {
    path: path || '/',
    headers,
    localAddress: addressOf(client, route.family),
    timeoutMs: 30_000,
  };
  return visitAt(entryOf(route), scheme as Scheme, host, options);
}

const statusOf = (...args: Parameters<typeof visit>) => visit(...args).then(({ status }) => status, String);

/** Returns the response from a port, or an empty string if the connection is closed without one. */
async function exchange(
  client: Client,
  port: number,
  { text = '', ...route }: Route & { text?: string | Buffer } = {},
) {
  const socket = connect({ host: entryOf(route), port, localAddress: addressOf(client, route.family) });
  let received = '';
  socket.setTimeout(30_000, () => socket.destroy()).write(text);
  socket.on('data', (chunk) => {
    received += chunk;
  });
  // A rejected connection may be reset, which the caller detects from the empty response.
  await new Promise((resolve) => socket.on('error', () => undefined).on('close', resolve));
  return received;
}

const claiming = (client: Client, port: number) =>
  `PROXY TCP4 ${addressOf(client)} ${nodes.n1.address} 1024 ${port}\r\n`;

/** Connects with the address of a node, as its programs do, and its containers if they connect to another node. */
const fromNode = (from: NodeName, port: number, to: NodeName = 'n1') =>
  run([
    ...['docker', 'run', '--rm', '--network', `container:${nodes[from].settings.haproxyContainer}`],
    ...[images.trixie, 'bash', '-c', `cat </dev/tcp/${nodes[to].address}/${port} || true`],
  ]);

/** Creates a network with IPv6, and gives this machine the addresses of the clients in it. */
async function createNetwork(): Promise<string> {
  const id = randomBytes(3).toString('hex');
  const [name, bridge] = [`covey-test-from-${id}`, `br-from-${id}`];
  // No group starts with 0, so the prefix is already in canonical form.
  prefix6 = `fd${id.slice(0, 2)}:1${id.slice(3)}::`;
  const options = [
    '--ipv6',
    '--subnet',
    `${prefix6}/64`,
    '--opt',
    `com.docker.network.bridge.name=${bridge}`,
  ];
  await run(['docker', 'network', 'create', ...options, name]);
  cleanup.defer(async () => void (await run(['docker', 'network', 'rm', name])));
  const subnets = await run(['docker', 'network', 'inspect', '--format', '{{json .IPAM.Config}}', name]);
  prefix4 = /"Subnet":"(\d+\.\d+\.\d+\.)0/.exec(subnets)?.[1] ?? '';
  for (const client of Object.keys(CLIENTS) as Client[]) {
    await run(['ip', 'address', 'add', `${addressOf(client)}/32`, 'dev', bridge]);
    await run(['ip', 'address', 'add', `${addressOf(client, 6)}/128`, 'dev', bridge, 'nodad']);
  }
  return name;
}

beforeAll(async () => {
  const network = await createNetwork();
  // The upstreams are reached over Docker's default bridge, which is up only while a container is attached.
  const keeper = await run([
    'docker',
    'run',
    '--detach',
    '--rm',
    '--entrypoint',
    'sleep',
    images.caddy,
    '900',
  ]);
  cleanup.defer(async () => void (await run(['docker', 'rm', '--force', keeper.trim()])));
  web = cleanup.adopt(await httpUpstream('app'), (each) => each.close());
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end('hello'),
  );
  greeter = cleanup.adopt(await listening(server), (each) => each.close());
  hash = await hashSitePassword(PASSWORD);
  const host = await dockerGateway();
  for (const name of NODES) {
    const node = await startNode({ network, trusted: () => [addressOf('cdn')] });
    nodes[name] = cleanup.adopt(node, (each) => each.dispose());
    const field = `{{(index .NetworkSettings.Networks "${network}").GlobalIPv6Address}}`;
    nodeIpv6[name] = (
      await run(['docker', 'inspect', '--format', field, node.settings.haproxyContainer])
    ).trim();
    const diversions = createDiversions(node.run, IDLE_APP_LIMITS);
    const register: typeof diversions.register = (id, release) => {
      heldCount += 1;
      return diversions.register(id, release);
    };
    const holds = cleanup.adopt(await serveHoldSubrequests({ register }, { host, port: 0 }), (each) =>
      each.close(),
    );
    const haproxySettings = {
      ...haproxyDefaults,
      ipv6: true,
      proof: NODE_SECRET,
      questions: `${host}:${holds.port}`,
    };
    const tls = await requiredNodeTls(name, node.settings.state, join(nodes.n1.settings.state, 'ca'));
    const nodeTls = {
      ...tls,
      next: (members: ClusterView['members']) => (isTlsRequired ? tls.next(members) : undefined),
    };
    appliers[name] = nodeApplier(name, node, node.settings.state, {
      haproxySettings,
      diversions,
      nodeTls,
      portSettings: async () => ({ olderNodes }),
    });
  }
  cleanup.defer(() => accessServer?.close());
  await startAccessServer();
  setOffice('office');
  expect(await apply()).toEqual([]);
  const urls = [
    'wiki.test',
    'shop.test',
    'b.wild.test',
    'shared.test/api',
    'www.blog.test',
    'blog.test/Hook',
  ];
  const statuses = () => Promise.all(urls.map((url) => statusOf('office', `https://${url}`)));
  await vi.waitFor(async () => expect(await statuses()).toEqual(urls.map(() => 200)), 60_000);
});
afterAll(() => cleanup.disposeAsync());

const ROUTES = NODES.flatMap((via) => [4, 6].map((family) => ({ via, family })));

describe('a site', () => {
  it.each(ROUTES)('admits only its clients through $via over IPv$family', async (route) => {
    for (const url of ['http://wiki.test', 'https://wiki.test', 'https://shared.test/api/x'])
      expect([await statusOf('office', url, route), await statusOf('stranger', url, route)]).toEqual([
        200, 403,
      ]);
    expect(await statusOf('stranger', 'https://shared.test/', route)).toBe(200);
  });

  it.each(NODES)('ignores the headers in which a client claims another address, through %s', async (via) => {
    const office = addressOf('office');
    const claims = [
      { 'x-forwarded-for': office, 'x-real-ip': office, forwarded: `for=${office}`, 'covey-client': office },
      { 'x-forwarded-for': `${office}, ${addressOf('stranger')}`, 'covey-passed-on': '1' },
      { 'x-forwarded-for': `${office}, ${addressOf('cdn')}`, 'x-forwarded-proto': 'https' },
      { 'user-agent': 'Consul Health Check', 'covey-client': addressOf('admin') },
      { [CHECK_PROOF_HEADER]: 'forged' },
      basic(NO_PASSWORD),
    ];
    for (const url of ['http://wiki.test', 'https://wiki.test', 'https://shared.test/api/x'])
      for (const headers of claims) expect(await statusOf('stranger', url, { via, headers })).toBe(403);
  });

  it.each([
    ['203.0.113.9', 200],
    ['198.51.100.9', 403],
    ['203.0.113.9, 198.51.100.9', 403],
    ['198.51.100.9, 203.0.113.9', 200],
    ['2001:db8::9', 403],
    ['', 403],
  ])('behind a trusted CDN that reports "%s" responds with %i', async (forwarded, status) => {
    const headers = { 'x-forwarded-for': forwarded };
    expect(await statusOf('cdn', 'https://wiki.test', { headers })).toBe(status);
    expect(await statusOf('cdn', 'http://wiki.test', { headers })).toBe(status);
    const offloaded = { ...headers, 'x-forwarded-proto': 'https' };
    expect(await statusOf('cdn', 'http://wiki.test', { headers: offloaded })).toBe(status);
  });

  it('on a shared host sees the client behind a CDN after the relay', async () => {
    const statusFor = (client: Client, family: number) => {
      const headers = { 'x-forwarded-for': addressOf(client, family), 'x-forwarded-proto': 'https' };
      return statusOf('cdn', 'http://shared.test/api/x', { headers });
    };
    for (const family of [4, 6])
      expect([await statusFor('office', family), await statusFor('stranger', family)]).toEqual([200, 403]);
  });

  it('accepts a PROXY header only from a load balancer, and not on the ports for nodes', async () => {
    const request = (client: Client) =>
      `${claiming(client, 80)}GET / HTTP/1.1\r\nHost: wiki.test\r\nConnection: close\r\n\r\n`;
    expect(await exchange('balancer', 80, { text: request('office') })).toMatch(/^HTTP\/1.1 200/);
    expect(await exchange('balancer', 80, { text: request('stranger') })).toMatch(/^HTTP\/1.1 403/);
    expect(await exchange('stranger', 80, { text: request('office') })).toMatch(/^HTTP\/1.1 400/);
    for (const port of [1080, 1443])
      expect(await exchange('stranger', port, { via: 'n1', text: request('office') })).toBe('');
  });

  it.each<[Client, string, number]>([
    ['office', 'shop.test/', 200],
    ['office', 'shop.test/blog/admin', 200],
    ['office', 'shop.test/100%25', 200],
    ['office', 'shop.test/admin', 403],
    ['office', 'shop.test/ADMIN/x', 403],
    ['office', 'shop.test//admin', 403],
    ['office', 'shop.test/%61dmin', 403],
    ['office', 'shop.test/%2561dmin', 403],
    ['office', 'shop.test/;x/admin', 403],
    ['office', 'shop.test/%5Cadmin', 403],
    ['office', 'shop.test/x/../admin', 400],
    ['admin', 'shop.test/admin/x', 200],
    ['admin', 'shop.test/admin/100%25', 200],
    ['admin', 'shop.test/', 401],
    ['admin', 'shop.test/admin/../x', 400],
    ['admin', 'shop.test/admin/%2e%2e/x', 400],
    ['admin', 'shop.test/admin/..;/x', 400],
    ['stranger', 'shop.test/status', 200],
    ['stranger', 'shop.test/%C5%BFtatus', 401],
    ['stranger', 'shop.test/x/status', 401],
    ['office', 'b.wild.test/', 200],
    ['office', 'A.wild.test/', 403],
    ['admin', 'a.wild.test/', 200],
    ['admin', 'b.wild.test/', 403],
  ])('with overlapping rules responds to the client %s at %s with %i', async (client, url, status) => {
    expect(await statusOf(client, `https://${url}`)).toBe(status);
  });

  it('with a password admits other clients by it, but not to a path that has only addresses', async () => {
    const headers = basic(PASSWORD);
    expect(await statusOf('stranger', 'https://shop.test/', { headers })).toBe(200);
    expect(await statusOf('stranger', 'https://shop.test/admin', { headers })).toBe(403);
  });

  it("passes an admitted client's own credentials to the app, and none of covey's", async () => {
    const received = async (headers: object) =>
      JSON.parse((await visit('office', 'https://shop.test/', { headers })).body).headers.authorization;
    expect(await received(basic('secret', 'anna'))).toBe(basic('secret', 'anna').authorization);
    const tokens = ['a', 'ab', 'abc'].map((user) => basic(TOKEN, user));
    for (const headers of [basic(PASSWORD), { authorization: `Bearer ${TOKEN}` }, ...tokens])
      expect(await received(headers)).toBeUndefined();
  });

  it('removes the identity headers of a client that its address admits', async () => {
    const headers = { 'remote-user': 'anna', 'x-webauth-user': 'anna' };
    for (const url of ['https://wiki.test/', 'https://shop.test/', 'https://shop.test/100%25']) {
      const { status, body } = await visit('office', url, { headers });
      expect([status, body.includes('anna')]).toEqual([200, false]);
    }
  });

  it("reports its status to the cluster's health check, from any address", async () => {
    const headers = { [CHECK_PROOF_HEADER]: checkProofFor('key', 'wiki.test/') };
    expect(await visit('stranger', 'https://wiki.test/', { headers })).toMatchObject({
      status: 200,
      body: 'ok',
    });
  });

  it('admits and rejects clients without the peer', async () => {
    await accessServer?.close();
    onTestFinished(startAccessServer);
    const statuses = await Promise.all([
      statusOf('office', 'https://wiki.test/'),
      statusOf('office', 'https://shop.test/blog/admin'),
      statusOf('admin', 'https://shop.test/admin'),
      statusOf('office', 'https://shared.test/api/x'),
      statusOf('stranger', 'https://wiki.test/'),
      statusOf('stranger', 'https://wiki.test/', { family: 6 }),
      statusOf('office', 'https://shop.test/admin'),
      statusOf('stranger', 'https://shop.test/'),
    ]);
    expect(statuses).toEqual([200, 200, 200, 200, 403, 403, 403, 503]);
  });
});

describe('combined rules', () => {
  /** The client, the URL, and its status without and with the password. */
  const CASES: [Client, string, number, number][] = [
    ['office', 'https://blog.test/admin', 401, 200],
    ['stranger', 'https://blog.test/admin', 403, 403],
    ['stranger', 'https://blog.test/', 401, 200],
    ['stranger', 'https://www.blog.test/', 200, 200],
    ['stranger', 'https://www.blog.test/Admin', 403, 403],
    ['office', 'https://www.blog.test/admin', 200, 200],
    ['office', 'https://www.blog.test/admin/root', 403, 403],
    ['stranger', 'https://www.blog.test/admin/root', 403, 403],
    ['admin', 'https://www.blog.test/admin/root', 200, 200],
    ['office', 'http://vpn.test/', 401, 200],
    ['stranger', 'http://vpn.test/', 403, 403],
    ['stranger', 'https://blog.test/admin/ajax.php?to=/../x', 200, 200],
    ['stranger', 'https://blog.test/admin/ajax.php.bak', 403, 403],
    ['stranger', 'https://blog.test/Hook/a.b/', 200, 200],
    ['stranger', 'https://blog.test/Hooks', 401, 200],
    ['stranger', 'https://blog.test/Hook/log', 403, 403],
    ['office', 'https://blog.test/Hook/log', 200, 200],
  ];

  it.each(CASES)(
    'give the client %s at %s the status %i, and %i with the password',
    async (client, url, ...expected) => {
      expect([
        await statusOf(client, url),
        await statusOf(client, url, { headers: basic(PASSWORD) }),
      ]).toEqual(expected);
    },
  );

  it.each<[Client, string, number]>([
    ['stranger', '/Hook/a%20b', 200],
    ['stranger', '/Hook/a%2Fb;v=1', 200],
    ['stranger', '/hook', 401],
    ['stranger', '/%48ook', 401],
    ['stranger', '//Hook', 401],
    ['stranger', '/Hook%2Fx', 401],
    ['stranger', '/Hook;x', 401],
    ['stranger', '/Hook/..%20/x', 401],
    ['stranger', '/Hook/%c0%ae%c0%ae/x', 401],
    ['stranger', '/Hook/../x', 400],
    ['stranger', '/Hook/%252e%252e%5cx', 400],
    ['stranger', '/Hook/..;/x', 400],
    ['stranger', '/Hook/%6cog', 403],
    ['stranger', '/admin/ajax.php/../users.php', 400],
    ['office', '/hook/log', 401],
  ])('give the client %s at the unusual path %s the status %i', async (client, path, status) => {
    expect(await statusOf(client, `https://blog.test${path}`)).toBe(status);
  });

  it('need the peer only to ask for a password', async () => {
    await accessServer?.close();
    onTestFinished(startAccessServer);
    expect(await Promise.all(CASES.map(([client, url]) => statusOf(client, url)))).toEqual(
      CASES.map(([, , status]) => (status === 401 ? 503 : status)),
    );
  });
});

describe('a port', () => {
  it.each(ROUTES)('admits only its clients through $via over IPv$family', async (route) => {
    for (const port of [PORTS.plain, PORTS.proxied])
      expect([await exchange('office', port, route), await exchange('stranger', port, route)]).toEqual([
        'hello',
        '',
      ]);
    expect(await exchange('stranger', PORTS.public, route)).toBe('hello');
    const text = `GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: ${addressOf('office')}\r\nConnection: close\r\n\r\n`;
    expect(await exchange('office', PORTS.http, { ...route, text })).toMatch(/^HTTP\/1.1 200/);
    expect(await exchange('stranger', PORTS.http, { ...route, text })).toBe('');
  });

  it.each(NODES)('accepts a PROXY header only from a load balancer, through %s', async (via) => {
    const send = (sender: Client, claimed: Client, port: number) =>
      exchange(sender, port, { via, text: claiming(claimed, port) });
    expect(await send('stranger', 'office', PORTS.proxiedPeer)).toBe('');
    expect(await send('stranger', 'office', PORTS.balanced)).toBe('');
    expect(await send('balancer', 'stranger', PORTS.balanced)).toBe('');
    expect(await send('balancer', 'office', PORTS.balanced)).toBe('hello');
  });

  it("cannot be reached through another app's `peer_port`", async () => {
    const text = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n';
    expect(await exchange('stranger', PORTS.foreign, { text })).toBe('');
    expect(await exchange('stranger', PORTS.foreign, { via: 'n1', text })).toMatch(/^HTTP\/1.1 200/);
  });

  it("rejects a connection with a node's address", async () => {
    expect(await fromNode('n2', PORTS.public)).toBe('hello');
    const rejected = [
      fromNode('n2', plain),
      fromNode('n2', checked),
      fromNode('n2', unencrypted),
      fromNode('n1', plain),
      fromNode('n2', plain, 'n2'),
    ];
    expect(await Promise.all(rejected)).toEqual(rejected.map(() => ''));
  });

  it('admits its clients through another node if its backend has health checks or cannot be encrypted', async () => {
    for (const name of ['checked', 'probed'])
      await expect
        .poll(() => nodes.n2.runtime('show stat', AbortSignal.timeout(5_000)))
        .toMatch(new RegExp(`^backend-${name},n1,.*,UP,.*,L[47]OK,`, 'm'));
    for (const port of [checked, unencrypted])
      expect([await exchange('office', port), await exchange('stranger', port)]).toEqual(['hello', '']);
    expect(await exchange('office', probed, { text: 'GET / HTTP/1.0\r\n\r\n' })).toMatch(/^HTTP\/1.1 200/);
  });

  it('closes the open connections of the clients that a new rule does not admit, also in old processes', async () => {
    const open = async (client: Client, route: Route) => {
      const socket = connect({
        host: entryOf(route),
        port: PORTS.held,
        localAddress: addressOf(client, route.family),
      });
      onTestFinished(() => void socket.destroy());
      socket.on('error', () => undefined); // The test observes that it is closed.
      // The second request stays incomplete, so that the server keeps the connection open.
      socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\n');
      await once(socket, 'data');
      return socket.resume();
    };
    const strangers = await Promise.all(ROUTES.map((route) => open('stranger', route)));
    const office = await open('office', { via: 'n1' });
    const remembered = view;
    await apply({ ports: portsApp({ port_protection: [{ port: PORTS.held, from: ['office'] }] }) });
    const stopped = new AbortController();
    expect(strangers.filter((socket) => socket.closed)).toEqual([]);
    const watchers = NODES.map((name) => {
      const { master, settings } = nodes[name];
      const proxies = {
        master,
        caddyContainer: settings.caddyContainer,
        peerContainer: '',
        closeIdle: async () => undefined,
        graceMs: 0,
      };
      const state = {
        remembered,
        routes: createWatched(view),
        isServed: () => true,
        addressLists: () => lists,
      };
      const logger = createLogger({ level: 'error' });
      return closeOutdatedConnections(
        { ...proxies, ...state, engine: createDockerEngine(), logger },
        stopped.signal,
      );
    });
    onTestFinished(async () => {
      stopped.abort();
      await Promise.all([...watchers, apply()]);
    });
    await expect
      .poll(() => [office, ...strangers].map((socket) => socket.closed), { timeout: 20_000 })
      .toEqual([false, true, true, true, true]);
  });

  it('rejects a client that a node with an outdated configuration forwards', async () => {
    await apply({ ports: portsApp({ port_protection: [] }) }, { on: ['n2'] });
    onTestFinished(async () => void (await apply()));
    for (const port of [PORTS.plain, PORTS.proxied])
      expect([await exchange('office', port), await exchange('stranger', port)]).toEqual(['hello', '']);
  });

  it('admits only its clients while the nodes do not encrypt their traffic', async () => {
    isTlsRequired = false;
    onTestFinished(async () => {
      isTlsRequired = true;
      olderNodes = [];
      await apply();
    });
    await apply();
    for (const via of NODES)
      for (const port of [plain, proxied, checked, unencrypted])
        expect([await exchange('office', port, { via }), await exchange('stranger', port, { via })]).toEqual([
          'hello',
          '',
        ]);
    expect(await Promise.all([fromNode('n2', plain), fromNode('n1', plain)])).toEqual(['', '']);
    // Without the nodes' secret, a client cannot open the port's channel.
    expect(
      await exchange('stranger', 1443, { via: 'n1', text: portChannelHeader(addressOf('office'), plain) }),
    ).toBe('');
    expect(
      await exchange('stranger', 1443, {
        via: 'n1',
        text: portChannelHeader(addressOf('office'), plain, NODE_SECRET.secret),
      }),
    ).toBe('hello');
    // A node of version 0.5.0 connects to the port itself.
    olderNodes = ['n2'];
    await apply({}, { on: ['n1'] });
    expect(await fromNode('n2', plain)).toBe('hello');
  });
});

describe('a block', () => {
  const onAllRoutes = (client: Client, port = PORTS.public) =>
    Promise.all(ROUTES.map((route) => exchange(client, port, route))).then((all) => [...new Set(all)]);
  const processIds = () =>
    Promise.all(
      NODES.map(
        async (name) =>
          /^Pid: .*/m.exec(await nodes[name].runtime('show info', AbortSignal.timeout(5_000)))?.[0],
      ),
    );
  async function block(ofApp: string[], ofCluster: string[] = []) {
    clusterBlocks = ofCluster;
    setOffice('office');
    expect(await apply({ ports: portsApp({ blocks: ofApp }) })).toEqual([]);
  }
  afterAll(() => block([]));

  it("closes the app's ports for the client on every node, and needs no reload", async () => {
    await block([]);
    const before = await processIds();
    await block(['office']);
    expect([await onAllRoutes('office'), await onAllRoutes('office', plain)]).toEqual([[''], ['']]);
    expect(await onAllRoutes('stranger')).toEqual(['hello']);
    expect(await exchange('balancer', balanced, { text: claiming('office', balanced) })).toBe('');
    const text = 'GET / HTTP/1.0\r\n\r\n';
    expect(await exchange('office', PORTS.foreign, { via: 'n1', text })).toMatch(/^HTTP\/1.1 200/);
    await block([], ['office']);
    expect(await onAllRoutes('office')).toEqual(['']);
    expect(await exchange('office', PORTS.foreign, { via: 'n1', text })).toBe('');
    await block([]);
    expect(await onAllRoutes('office')).toEqual(['hello']);
    expect(await processIds()).toEqual(before);
  });

  it('ends by itself, but not inside a network that is still blocked', async () => {
    const ended = `${addressOf('stranger')} until 2020-01-01T00:00Z`;
    await block([ended, `${addressOf('office')} until 2099-01-01T00:00Z`]);
    expect([await exchange('stranger', PORTS.public), await exchange('office', PORTS.public)]).toEqual([
      'hello',
      '',
    ]);
    await block([ended, `${prefix4}200/29`]);
    expect(await exchange('stranger', PORTS.public)).toBe('');
  });

  it("of a node's address does not affect the clients that this node forwards", async () => {
    await block([`${prefix4}0/25`, '127.0.0.0/8', nodes.n2.address]);
    for (const port of [PORTS.public, plain, unencrypted])
      expect(await exchange('office', port)).toBe('hello');
  });
});

describe('the connections of a signed-in user', () => {
  const [ANNA, BEN] = ['c'.repeat(12), 'd'.repeat(12)];
  const signIn = (id: string) => basic(`covey_${id}_${'b'.repeat(64)}`);
  const WAIT = { timeout: 20_000 };
  let notify: () => void;

  /** Returns the function that stops the peer's task. */
  function startPeer(): () => Promise<void> {
    signedIn = createSignedInConnections({
      state: nodes.n1.settings.state,
      master: nodes.n1.master,
      view: () => view,
      authenticateTokenId: userOf,
      onRightsChanged: (listener) => {
        notify = listener;
      },
      logger: createLogger({ level: 'error' }),
    });
    const stopped = new AbortController();
    const running = signedIn.run(stopped.signal);
    const stop = () => {
      stopped.abort();
      return running;
    };
    onTestFinished(stop);
    return stop;
  }

  async function open(id: string, url: string, route: Route & { client?: Client } = {}) {
    const { hostname, pathname } = new URL(url);
    const { client = 'office', family } = route;
    const headers = { ...signIn(id), 'x-forwarded-for': '203.0.113.9' };
    const from = addressOf(client, family);
    const socket = await upgrade(entryOf(route), 'https', hostname, pathname, headers, from);
    onTestFinished(() => void socket.close());
    return socket;
  }

  beforeAll(async () => {
    const protection = [{ site: '*', id: 'g7' }];
    const api = { ...baseApps().api, fields: { settings: {}, protection } };
    await apply({ wiki: { urls: ['https://wiki.test'], fields: { protection } }, api });
    return () => apply();
  });
  beforeEach(() => {
    for (const id of [ANNA, BEN]) siteUsers.set(id, ['wiki.test/a', 'wiki.test/b', 'shared.test']);
  });

  it('close on every route when the token is revoked, and those of other users stay open', async () => {
    startPeer();
    const openAll = (id: string) =>
      Promise.all([
        ...ROUTES.map((route) => open(id, 'https://wiki.test/a', route)),
        open(id, 'https://wiki.test/a', { client: 'cdn' }),
        // A relay between two nodes keeps the client's address, but not its port.
        open(id, 'https://shared.test/api/events', { client: id === ANNA ? 'office' : 'admin' }),
      ]);
    const [revoked, others] = [await openAll(ANNA), await openAll(BEN)];
    siteUsers.delete(ANNA);
    notify();
    await expect.poll(() => revoked.map((each) => each.isClosed()), WAIT).toEqual(revoked.map(() => true));
    for (const socket of others) expect(await socket.echo('hello')).toBe('hello');
  });

  it('close if the user has lost their site while the peer was restarting', async () => {
    const stop = startPeer();
    const [lost, kept] = [
      await open(ANNA, 'https://wiki.test/a/x'),
      await open(ANNA, 'https://wiki.test/b/x'),
    ];
    await stop();
    siteUsers.set(ANNA, ['wiki.test/b']);
    startPeer();
    await expect.poll(lost.isClosed, WAIT).toBe(true);
    expect(await kept.echo('hello')).toBe('hello');
  });

  it("do not include a proxy's connection with ordinary requests, which other clients share", async () => {
    startPeer();
    const headers = { ...signIn(ANNA), 'x-forwarded-for': '203.0.113.9' };
    const before = admittedCount;
    const [proxied, direct] = (['cdn', 'office'] as const).map((client) =>
      statusOf(client, 'https://wiki.test/a?wait=4000', { headers }),
    );
    await expect.poll(() => admittedCount, WAIT).toBe(before + 2);
    siteUsers.delete(ANNA);
    notify();
    expect([await proxied, await direct]).toEqual([200, expect.stringMatching(/hang up|ECONNRESET/)]);
  });
});

describe('sites and ports', () => {
  const accessOf = (client: Client) =>
    Promise.all([statusOf(client, 'https://wiki.test'), exchange(client, PORTS.plain)]);

  it('follow a change of their address list, and admit no client while it is missing', async () => {
    onTestFinished(async () => {
      setOffice('office');
      await apply();
    });
    setOffice('stranger');
    await apply();
    expect([await accessOf('stranger'), await accessOf('office')]).toEqual([
      [200, 'hello'],
      [403, ''],
    ]);
    setOffice();
    expect(await apply()).toEqual([]);
    expect([await accessOf('stranger'), await accessOf('office')]).toEqual([
      [403, ''],
      [403, ''],
    ]);
  });

  it('admit only their clients during a hold', async () => {
    await apply({}, { hold: 'held' });
    const before = heldCount;
    const held = Promise.all([accessOf('office'), accessOf('stranger')]);
    await expect.poll(() => heldCount, { timeout: 20_000 }).toBe(before + 2);
    await apply({}, { hold: 'open' });
    expect(await held).toEqual([
      [200, 'hello'],
      [403, ''],
    ]);
    await apply();
  });

  it('get new rules while their app is in quarantine', async () => {
    const from = [addressOf('admin')];
    const wiki = {
      urls: ['https://wiki.test'],
      lines: 'encode unknown',
      fields: { protection: [only('*', ...from)] },
    };
    const haproxy = portEntry('plain', { options: ['timeout unknown 1s'] });
    const ports = portsApp({ haproxy, port_protection: [{ port: PORTS.plain, from }] });
    expect((await apply({ wiki, ports })).toSorted()).toEqual(['ports', 'wiki']);
    expect([await accessOf('admin'), await accessOf('office')]).toEqual([
      [200, 'hello'],
      [403, ''],
    ]);
  });
});
