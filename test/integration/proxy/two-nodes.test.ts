import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { serveContainerDns } from '../../../src/proxy/haproxy/dns.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { type Scheme, sendTcp, upgrade, type VisitOptions, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, type Upstream, type UpstreamRequest } from './upstream.ts';

const signal = AbortSignal.timeout(900_000);
/** n2 is the app's master, and n1 forwards requests to it. */
const both = ['n1', 'n2'] as const;
type Name = (typeof both)[number];

let web: Upstream;
let git: Server;
let dns: Awaited<ReturnType<typeof serveContainerDns>>;
let state: string;
/** The address of this machine as containers see it, which is the client's address. */
let clientAddress: string;
let nodes: Record<Name, Node>;
let addresses: Record<Name, string>;
let appliers: Record<Name, Applier>;
let records: Map<string, object>;

beforeAll(async () => {
  // Docker's bridge is up only once a container is attached.
  const start = () => startNode({ publish: [2222, 2223], hosts: { foo_web_1: 'host-gateway' } });
  nodes = { n1: await start(), n2: await start() };
  web = await httpUpstream('web');
  clientAddress = web.address.split(':')[0] ?? '';
  // This server echoes the first data that it receives.
  git = createServer((socket) => socket.once('data', (data) => socket.end(data))).listen(0, '0.0.0.0');
  state = await mkdtemp(join(tmpdir(), 'covey-two-nodes-'));
  dns = await serveContainerDns({ host: clientAddress, port: 0 }, (name) =>
    name === 'foo_git_1' ? [clientAddress] : 'none',
  );
  addresses = { n1: nodes.n1.address, n2: nodes.n2.address };
  const applier = (node: Name) =>
    nodeApplier(node, nodes[node], state, {
      haproxySettings: { ...haproxyDefaults, nameserver: `${clientAddress}:${dns.port}`, proof: NODE_SECRET },
    });
  appliers = { n1: applier('n1'), n2: applier('n2') };
  records = new Map([['foo', record('foo')]]);
  await apply();
}, 180_000);
afterAll(async () => {
  for (const node of Object.values(nodes ?? {})) await node.dispose();
  await dns?.close();
  git?.close();
  web?.close();
  await rm(state, { recursive: true, force: true });
});

const port = (address: string) => address.split(':')[1];

/**
 * Returns a record as the original deployer wrote it, with a version 1 CADDYFILE and the container
 * names of compose v1. `modern` has a version 2 CADDYFILE.
 */
const record = (name: string, more: object = {}) => ({
  repo_url: `https://git.example.com/${name}`,
  branch: 'master',
  master: 'n2',
  ip: addresses.n2,
  domains: ['a.example.com', 'b.example.com', 'c.example.com:8443'],
  caddyfile: `http://a.example.com, https://a.example.com {
    timeouts 300s
    log / stdout "{host} {remote} - {user} [{when}]"
    proxy / http://foo_web_1:${port(web.address)} {
        transparent
        websocket
        insecure_skip_verify
        header_upstream X-Seen {remote}
    }
}
`,
  ...more,
});
const modern = () => ({
  ...record('bar'),
  caddyfile: `http://b.example.com, https://b.example.com, https://c.example.com:8443 {
    reverse_proxy foo_web_1:${port(web.address)} {
        header_up X-Seen {remote_host}
    }
}
`,
});

async function apply(): Promise<void> {
  const view = viewOf({
    apps: [...records].map(([name, value], index) => ({
      key: `app/${name}`,
      value: JSON.stringify(value),
      modifyIndex: index + 1,
    })),
    maintenance: [],
    members: both.map((name) => ({ name, address: addresses[name] })),
  });
  for (const name of both) expect(await appliers[name].apply(view, signal)).toEqual([]);
}

const visit = (node: Name, scheme: Scheme, host: string, options?: VisitOptions) =>
  visitAt(addresses[node], scheme, host, options);

/**
 * Returns the request that the upstream received. Retries first, because Caddy issues certificates
 * in the background.
 */
async function upstreamRequest(
  ...[node, scheme, host, more]: Parameters<typeof visit>
): Promise<UpstreamRequest> {
  const attempt = () => visit(node, scheme, host, more).catch((error: Error) => error.message);
  await expect.poll(attempt, { timeout: 15_000 }).toMatchObject({ status: 200 });
  return JSON.parse((await visit(node, scheme, host, more)).body) as UpstreamRequest;
}

describe.each(both)("the client's address reaches the app through %s", (node) => {
  const forged = {
    'x-forwarded-for': '203.0.113.9',
    'x-real-ip': '203.0.113.9',
    'x-forwarded-proto': 'gopher',
    'x-forwarded-host': 'evil.example.com',
    'x-seen': '203.0.113.9',
  };
  it.each([
    ['http', 'a.example.com'],
    ['https', 'a.example.com'],
    ['http', 'b.example.com'],
    ['https', 'b.example.com'],
  ] as const)('over %s to %s, even if the client sends forged headers', async (scheme, host) => {
    records.set('bar', modern());
    await apply();
    for (const headers of [{}, forged]) {
      expect((await upstreamRequest(node, scheme, host, { headers })).headers).toMatchObject({
        host,
        'x-forwarded-for': clientAddress,
        'x-real-ip': clientAddress,
        'x-forwarded-proto': scheme,
        'x-forwarded-host': host,
        'x-seen': clientAddress,
      });
    }
  });

  it('if several clients share the connections between the proxies', async () => {
    const interfaces = Object.values(networkInterfaces()).flatMap((found) => found ?? []);
    const another = interfaces.find(
      ({ family, internal, address }) => family === 'IPv4' && !internal && address !== clientAddress,
    )?.address;
    if (another === undefined) throw new Error('this machine has one address only');
    for (const localAddress of [clientAddress, another, clientAddress, another]) {
      const { headers } = await upstreamRequest(node, 'http', 'a.example.com', { localAddress });
      expect(headers['x-forwarded-for']).toBe(localAddress);
    }
  });

  it('on an app port with send-proxy, while port 80 rejects a PROXY header', async () => {
    const { port: listening } = git.address() as AddressInfo;
    const backend = {
      name: 'git',
      ct: 'foo_git_1',
      port: listening,
      peer_port: 2223,
      server_option: 'send-proxy',
    };
    const frontend = { mode: 'tcp', bind: ['*:2222', '*:2223 accept-proxy'] };
    records.set('foo', record('foo', { haproxy: { git: { frontend, backends: [backend] } } }));
    const open = await nodes[node].open('a.example.com');
    expect(await open.get('/before')).toContain('/before');
    await apply();
    await expect
      .poll(() => sendTcp(addresses[node], 2222, 'hello'), { timeout: 15_000 })
      .toMatch(new RegExp(`^PROXY TCP4 ${clientAddress.replaceAll('.', '\\.')} `));
    // The change has not closed the existing connection.
    expect(await open.get('/after')).toContain('/after');
    open.close();
    expect(
      await sendTcp(addresses[node], 80, 'PROXY TCP4 203.0.113.9 192.0.2.1 5 80\r\nGET / HTTP/1.0\r\n\r\n'),
    ).toMatch(/^HTTP\/1\.[01] 400 /);
    records.set('foo', record('foo'));
    await apply();
  });
});

it.each([1080, 1443])(
  'a client that is not a node gets no response on port %i, whatever its PROXY header claims',
  async (port) => {
    await upstreamRequest('n2', 'http', 'a.example.com');
    const claim = 'PROXY TCP4 203.0.113.9 192.0.2.1 5 80\r\n';
    const request = 'GET / HTTP/1.1\r\nHost: a.example.com\r\n\r\n';
    expect(await sendTcp(addresses.n2, port, `${claim}${request}`)).toBe('');
  },
);

describe.each(both)('a WebSocket through %s', (node) => {
  it.each(['http', 'https'] as const)(
    'works over %s, and stays open when another app changes',
    async (scheme) => {
      await upstreamRequest(node, scheme, 'a.example.com');
      const socket = await upgrade(addresses[node], scheme, 'a.example.com');
      expect(await socket.echo('before')).toBe('before');
      const change = `http://b.example.com {\n\trespond "${node} ${scheme}"\n}`;
      records.set('bar', { ...record('bar'), caddyfile: change });
      await apply();
      expect((await visit(node, 'http', 'b.example.com')).body).toBe(`${node} ${scheme}`);
      expect(await socket.echo('after')).toBe('after');
      socket.close();
    },
  );
});

describe.each(both)('a host requested through %s', (node) => {
  it('matches regardless of case, port and a final dot', async () => {
    records.set('bar', modern());
    await apply();
    for (const host of ['b.example.com', 'B.Example.COM', 'b.example.com:80', 'b.example.com:8080'])
      expect((await upstreamRequest(node, 'http', host)).headers.host).toBe(host);
    expect((await upstreamRequest(node, 'http', 'b.example.com.')).by).toBe('web');
    for (const host of ['b.example.com', 'b.example.com:443', 'c.example.com', 'c.example.com:8443'])
      expect((await upstreamRequest(node, 'https', host)).headers.host).toBe(host);
    expect((await upstreamRequest(node, 'https', 'B.EXAMPLE.com', { servername: 'B.EXAMPLE.COM' })).by).toBe(
      'web',
    );
  });

  it.each([
    'nobody.example.com',
    'nobody.example.com.',
    'sub.b.example.com',
    'example.com',
    '.',
    '203.0.113.9',
  ])('gets 503 over HTTP and a closed connection over HTTPS if no app declares it: %s', async (host) => {
    expect((await visit(node, 'http', host)).status).toBe(503);
    await expect(visit(node, 'https', host, { servername: 'nobody.example.com' })).rejects.toThrow();
  });
});
