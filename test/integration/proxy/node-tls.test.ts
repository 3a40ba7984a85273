import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { PROXY_TLS_PREFIX } from '../../../src/app/keys.ts';
import { createServedRoutes } from '../../../src/cluster/served.ts';
import { openSourcesCache } from '../../../src/cluster/sources.ts';
import { createKv, type Kv } from '../../../src/consul/kv.ts';
import { MINUTE_MS } from '../../../src/lib/durations.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { openNodeTlsNegotiation } from '../../../src/peer/proxies/node-tls.ts';
import { serveContainerDns } from '../../../src/proxy/haproxy/dns.ts';
import { createProxyRoutes } from '../../../src/proxy/routes.ts';
import { linkSocket } from '../../../src/render/haproxy/links.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import type { TlsKeys } from '../../../src/rpc/tls.ts';
import { startConsul } from '../../support/consul.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { issueKeys } from '../../support/node-tls.ts';
import { sendTcp, upgrade, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, listening, type Upstream } from './upstream.ts';

// The tests follow one cluster through its life, in order. n2 is the master of all apps.
const NAMES = ['n1', 'n2'] as const;
type Name = (typeof NAMES)[number];
const PORTS = {
  echo: 2200,
  proxied: 2201,
  proxiedPeer: 2202,
  http: 2203,
  leader: 2204,
  any: 2205,
  member: 2206,
  check: 2207,
};
const LINK_ID = 'ab'.repeat(16);
const WAIT = { timeout: 60_000, interval: 100 };
const GET = 'GET / HTTP/1.1\r\nHost: site.test\r\nConnection: close\r\n\r\n';

const signal = AbortSignal.timeout(900_000);
const logger = createLogger({ level: 'error' });
const cleanup = new AsyncDisposableStack();
const peers = new Map<Name, { stop(): Promise<void>; isCurrent(): boolean; finding(): unknown }>();
let nodes: Record<Name, Node>;
let keys: Record<Name, TlsKeys>;
let kv: Kv;
let web: Upstream;
let echo: Upstream;
let nameserver: string;
let clockOffsetMs = 0;

const caDirectory = (name = 'ca') => join(nodes.n1.settings.state, name);
const target = ({ address }: Upstream) => ({
  ct: address.split(':')[0],
  port: Number(address.split(':')[1]),
});

function records() {
  const site = (host: string) => ({
    domains: [host],
    urls: `http://${host},https://${host}`,
    caddyfile: `http://${host}, https://${host} {\nreverse_proxy ${web.address}\n}`,
  });
  const entry = (name: keyof typeof PORTS, backend: object, frontend = {}) => ({
    [name]: {
      frontend: { mode: 'tcp', bind: [`*:${PORTS[name]}`], ...frontend },
      backends: [{ name, peer_port: PORTS[name], ...backend }],
    },
  });
  // These frontends act as a service on each node's own address, and respond with that address.
  const respond = { mode: 'http', options: ['http-request return status 200 hdr member %[dst]'] };
  const member = { ct: 'db-1', port: PORTS.member, peer_port: PORTS.member };
  const check = `check port ${PORTS.check} verify none inter 2s fall 1 rise 1 on-marked-down shutdown-sessions`;
  return {
    site: {
      ...site('site.test'),
      haproxy: {
        ...entry('echo', target(echo)),
        ...entry('http', target(web), { mode: 'http' }),
        ...entry(
          'proxied',
          { ...target(echo), peer_port: PORTS.proxiedPeer, server_option: 'send-proxy' },
          { bind: [`*:${PORTS.proxied}`, `*:${PORTS.proxiedPeer} accept-proxy`] },
        ),
        ...entry('member', target(web), respond),
        ...entry('check', target(web), {
          mode: 'http',
          options: [`http-request return status 200 if { dst ${nodes.n2.address} }`, 'http-request deny'],
        }),
        'http-in': {
          backends: [
            { name: 'rule', ...target(web), peer_port: 80, use_backend_option: 'if { hdr(host) rule.test }' },
          ],
        },
      },
    },
    balanced: {
      ...site('balanced.test'),
      ct: { web: target(web).ct },
      balanced: { nodes: ['n2', 'n1'], services: ['web'], hosts: ['balanced.test'] },
    },
    db: {
      links: [
        {
          id: LINK_ID,
          app: 'site',
          at: 0,
          service: 'echo',
          port: target(echo).port,
          host: 'echo.site.internal',
        },
      ],
      domains: [],
      caddyfile: '',
      ct: { db: 'db-1' },
      balanced: { nodes: ['n2', 'n1'], services: ['db'], hosts: [], ports: ['db'] },
      haproxy: {
        ...entry('leader', { ...member, options: ['option httpchk'], server_option: check }),
        ...entry('any', member),
      },
    },
  };
}

/** Starts or restarts the proxy components of a peer. An old one has no TLS between proxies. */
async function startPeer(node: Name, { isOld = false, isInsecure = false } = {}): Promise<void> {
  await peers.get(node)?.stop();
  const { state } = nodes[node].settings;
  const stopping = new AbortController();
  const now = () => Date.now() + clockOffsetMs;
  const tls = isInsecure ? undefined : keys[node];
  const nodeTls = isOld ? undefined : await openNodeTlsNegotiation({ node, state, tls, kv, logger, now });
  const haproxySettings = { ...haproxyDefaults, proof: NODE_SECRET, nameserver };
  const applier = nodeApplier(node, nodes[node], state, { haproxySettings, ...(nodeTls && { nodeTls }) });
  const served = createServedRoutes();
  const lastKnown = openSourcesCache(state, logger);
  const routes = createProxyRoutes({ node, applier, served, lastKnown, logger, signal: stopping.signal });
  const isCurrent = () => routes.progress().behindSince === undefined;
  const running = nodeTls?.run(routes.refresh, stopping.signal);
  const stop = async () => {
    stopping.abort();
    await Promise.all([running, routes.idle()]);
  };
  peers.set(node, { stop, isCurrent, finding: () => nodeTls?.finding() });
  const common = {
    repo_url: 'https://git.example.com/a',
    branch: 'master',
    master: 'n2',
    ip: nodes.n2.address,
  };
  routes.update({
    apps: Object.entries(records()).map(([name, fields]) => ({
      key: `app/${name}`,
      value: JSON.stringify({ ...common, ...fields }),
      modifyIndex: 1,
    })),
    maintenance: [],
    members: NAMES.map((name) => ({ name, address: nodes[name].address })),
  });
  await vi.waitUntil(isCurrent, WAIT);
  expect(served.quarantines()).toEqual([]);
}

/** Returns how a node's running HAProxy treats the other node. */
async function modeOf(node: Name): Promise<string> {
  const config = await readFile(nodes[node].haproxyConfig, 'utf8');
  if (!peers.get(node)?.isCurrent()) return 'reloading';
  if (!config.includes('verifyhost')) return 'plain';
  return config.includes(NODE_SECRET.secret) ? 'encrypts' : 'requires';
}
const untilMode = (mode: string) =>
  expect.poll(() => Promise.all(NAMES.map(modeOf)), WAIT).toEqual([mode, mode]);

/** Sends data to a port of n1, closes the sending direction, and returns the response. */
async function exchange(port: number, data: string): Promise<string> {
  const socket = connect({ host: nodes.n1.address, port, signal: AbortSignal.timeout(20_000) });
  return (await socket.setEncoding('utf8').end(data).toArray()).join('');
}

/** Uses the link on n1 as its relay does, and waits for the greeting before it sends anything. */
async function exchangeOverLink(data: string): Promise<string> {
  // The limit is below the time for which the frontend for nodes waits for a client's first bytes.
  const socket = connect({ path: linkSocket(nodes.n1.run, LINK_ID), signal: AbortSignal.timeout(4_500) });
  socket.setEncoding('utf8').write('PROXY TCP4 192.0.2.9 192.0.2.1 5 80\r\n');
  await once(socket, 'readable');
  return (await socket.end(data).toArray()).join('');
}

/** Connects to n2 with the PROXY header of a node that cannot encrypt, and returns the response. */
async function sendToLinkWithoutTls(secret: string | undefined): Promise<string> {
  const field = (type: number, text: string) => Buffer.from([type, 0, text.length, ...Buffer.from(text)]);
  const addresses = Buffer.from([192, 0, 2, 9, 192, 0, 2, 1, 0, 5, 0, 80]);
  const body = Buffer.concat([addresses, ...(secret ? [field(0xe5, secret)] : []), field(0xe7, LINK_ID)]);
  const header = Buffer.from([...Buffer.from('\r\n\r\n\0\r\nQUIT\n'), 0x21, 0x11, 0, body.length]);
  const socket = connect({ host: nodes.n2.address, port: 1443, signal: AbortSignal.timeout(20_000) });
  socket.setEncoding('utf8').end(Buffer.concat([header, body, Buffer.from('text')]));
  // A rejection may reset the connection.
  return (await socket.toArray().catch(() => [])).join('');
}

const memberAt = async (port: number, via: Name = 'n1') =>
  /^member: (\S+)/m.exec(await sendTcp(nodes[via].address, port, GET))?.[1];

async function expectAllPathsWork(): Promise<void> {
  const { address } = nodes.n1;
  const client = target(web).ct;
  for (const host of ['site.test', 'balanced.test'])
    for (const scheme of ['http', 'https'] as const)
      expect((await visitAt(address, scheme, host)).body).toContain(`"x-forwarded-for":"${client}"`);
  expect((await visitAt(address, 'http', 'rule.test')).status).toBe(200);
  expect(await sendTcp(address, PORTS.http, GET)).toMatch(/^HTTP\/1.1 200/);
  expect(await exchange(PORTS.echo, 'text')).toBe('hello text');
  expect(await exchangeOverLink('text')).toBe('hello text');
  expect(await exchange(PORTS.proxied, 'text')).toMatch(
    new RegExp(`^hello PROXY TCP4 ${client} ${address} \\d+ ${PORTS.proxied}\r\ntext$`),
  );
  for (const via of NAMES) expect(await memberAt(PORTS.leader, via)).toBe(nodes.n2.address);
  expect(await memberAt(PORTS.any)).toBeDefined();
}

async function withoutFailedRequest(work: () => Promise<unknown>): Promise<void> {
  let isDone = false;
  const client = async () => {
    while (!isDone) await expectAllPathsWork();
    await expectAllPathsWork();
  };
  const working = work().finally(() => {
    isDone = true;
  });
  for (const result of await Promise.allSettled([working, client()]))
    if (result.status === 'rejected') throw result.reason;
}

/** Sends a request through a channel of n2. Returns the response and n2's certificate. */
async function requestAs({ cert, key }: Partial<TlsKeys>, channel: string) {
  const socket = connect(1443, nodes.n2.address);
  await new Promise((resolve) => socket.write('PROXY TCP4 203.0.113.9 192.0.2.1 5 80\r\n', resolve));
  const outer = connectTls({
    socket,
    cert,
    key,
    ca: keys.n2.ca,
    servername: 'n2',
    ALPNProtocols: [`covey-${channel}`],
  });
  await once(outer, 'secureConnect');
  const { serialNumber } = outer.getPeerCertificate();
  outer.on('error', () => undefined); // A rejection appears as an empty response.
  const stream =
    channel === 'https'
      ? connectTls({ socket: outer, servername: 'site.test', rejectUnauthorized: false })
      : outer;
  stream.write(GET);
  return { serialNumber, response: (await stream.toArray().catch(() => [])).join('') };
}

beforeAll(async () => {
  const start = async () => cleanup.adopt(await startNode({ leaving: 500 }), (node) => node.dispose());
  nodes = { n1: await start(), n2: await start() };
  kv = createKv(cleanup.adopt(await startConsul(), (consul) => consul.stop()).client);
  keys = { n1: await issueKeys(caDirectory(), 'n1'), n2: await issueKeys(caDirectory(), 'n2') };
  web = cleanup.adopt(await httpUpstream('web'), (each) => each.close());
  // This server greets first, and responds only after the client has closed its direction.
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    const chunks: Buffer[] = [];
    socket.on('error', () => socket.destroy()).write('hello ');
    socket
      .on('data', (chunk: Buffer) => chunks.push(chunk))
      .on('end', () => socket.end(Buffer.concat(chunks)));
  });
  echo = cleanup.adopt(await listening(server), (each) => each.close());
  const gateway = target(echo).ct ?? '';
  const dns = await serveContainerDns({ host: gateway, port: 0 }, (name) =>
    name.startsWith(LINK_ID) ? [gateway] : 'none',
  );
  nameserver = `${gateway}:${cleanup.adopt(dns, (each) => each.close()).port}`;
  cleanup.defer(async () => {
    for (const { stop } of peers.values()) await stop();
  });
  for (const name of NAMES) await startPeer(name, { isOld: true });
  await vi.waitFor(async () => {
    for (let round = 0; round < 4; round++) await expectAllPathsWork();
  }, WAIT);
});
afterAll(() => cleanup.disposeAsync());

it('a link without TLS needs the secret of the nodes', async () => {
  expect(await sendToLinkWithoutTls(NODE_SECRET.secret)).toBe('hello text');
  expect(await sendToLinkWithoutTls('0'.repeat(NODE_SECRET.secret.length))).toBe('');
  expect(await sendToLinkWithoutTls(undefined)).toBe('');
});

it('a rolling upgrade ends with required TLS and without the secret, and loses no request', async () => {
  await withoutFailedRequest(async () => {
    await startPeer('n2');
    await untilMode('plain');
    await startPeer('n1');
    await untilMode('encrypts');
    await vi.waitUntil(async () => {
      clockOffsetMs += MINUTE_MS;
      return (await Promise.all(NAMES.map(modeOf))).every((mode) => mode === 'requires');
    }, WAIT);
  });
  const config = await readFile(nodes.n1.haproxyConfig, 'utf8');
  const servers = config
    .split('\n')
    .filter((line) => line.includes(` ${nodes.n2.address}:`) || /server .*\/node-\w+\.sock/.test(line));
  // The only other server is that of the TCP proxy, which carries encrypted connections.
  expect(servers.filter((line) => !/ verifyhost n2 | weight 0$/.test(line))).toEqual([
    `    server n2 ${nodes.n2.address}:1443`,
  ]);
  // The saved server state must not restore the weight of a server that only runs the checks.
  expect(await nodes.n1.runtime('get weight backend-leader/n2', signal)).toBe('0 (initial 0)');
  expect((await stat(join(nodes.n1.haproxyConfig, '../node-key-pair.pem'))).mode & 0o777).toBe(0o600);
});

describe('with required TLS', () => {
  it.each(['http', 'https', `port-${PORTS.http}`])(
    'the channel %s accepts only node certificates of this cluster',
    async (channel) => {
      expect((await requestAs(keys.n1, channel)).response).toMatch(/^HTTP\/1.1 200/);
      const others = [
        {},
        await issueKeys(caDirectory(), 'anna', 'operator'),
        await issueKeys(caDirectory('other'), 'n1'),
      ];
      for (const other of others) expect((await requestAs(other, channel)).response).toBe('');
    },
  );

  it('a link accepts node certificates, and no longer the secret', async () => {
    const operator = await issueKeys(caDirectory(), 'anna', 'operator');
    expect((await requestAs(operator, `port-link-${LINK_ID}`)).response).toBe('');
    expect(await sendToLinkWithoutTls(NODE_SECRET.secret)).toBe('');
  });

  it('a node cannot reach a port that no app declares as `peer_port`', async () => {
    expect((await requestAs(keys.n1, `port-${PORTS.any}`)).response).toBe('');
  });

  it.each(['site.test', 'balanced.check.covey'])(
    'an unencrypted request for %s is rejected',
    async (host) => {
      const request = `PROXY TCP4 127.0.0.1 127.0.0.1 5 80\r\n${GET.replace('site.test', host)}`;
      expect(await sendTcp(nodes.n2.address, 1080, request)).toBe('');
    },
  );

  it("a client's own TLS is rejected on the port for nodes", async () => {
    const socket = connect(1443, nodes.n2.address);
    await new Promise((resolve) => socket.write('PROXY TCP4 203.0.113.9 192.0.2.1 5 443\r\n', resolve));
    const client = connectTls({ socket, servername: 'site.test', rejectUnauthorized: false });
    await expect(once(client, 'secureConnect')).rejects.toMatchObject({ code: 'ECONNRESET' });
  });

  it.each([
    ['http', 'site.test'],
    ['https', 'site.test'],
    ['http', 'rule.test'],
  ] as const)('a WebSocket works over %s to %s', async (scheme, host) => {
    const socket = await upgrade(nodes.n1.address, scheme, host);
    expect(await socket.echo('text')).toBe('text');
    socket.close();
  });

  it("an app's port delivers the server's greeting, and a large response after a half-close", async () => {
    const socket = connect(PORTS.echo, nodes.n1.address);
    expect(String(await once(socket, 'data'))).toBe('hello ');
    socket.destroy();
    const data = randomBytes(4_000_000).toString('hex');
    expect((await exchange(PORTS.echo, data)) === `hello ${data}`).toBe(true);
  });

  it("a multi-node service's connections continue to another node if its port is closed on one", async () => {
    await nodes.n2.runtime('disable frontend front-member', signal);
    try {
      for (let count = 0; count < 4; count++) expect(await memberAt(PORTS.any)).toBe(nodes.n1.address);
      // n1 fails the leader check, so it must not get this connection.
      expect(await memberAt(PORTS.leader)).toBeUndefined();
    } finally {
      await nodes.n2.runtime('enable frontend front-member', signal);
    }
  });

  it('a new certificate reaches HAProxy without a failed request', async () => {
    await withoutFailedRequest(async () => {
      Object.assign(keys.n2, await issueKeys(caDirectory(), 'n2'));
      const { serialNumber } = new X509Certificate(keys.n2.cert);
      await expect.poll(() => requestAs(keys.n1, 'http'), WAIT).toMatchObject({ serialNumber });
    });
  });

  it("a node with another node's certificate gets no traffic, even if the app sets `verify none`", async () => {
    const own = { ...keys.n2 };
    Object.assign(keys.n2, await issueKeys(caDirectory(), 'n3'));
    await expect.poll(() => memberAt(PORTS.leader), WAIT).toBeUndefined();
    expect((await visitAt(nodes.n1.address, 'http', 'site.test')).status).toBe(503);
    Object.assign(keys.n2, own);
    await vi.waitFor(expectAllPathsWork, WAIT);
  });

  it("an encrypted connection is closed when its node fails the app's check", async () => {
    const socket = connect(PORTS.leader, nodes.n1.address);
    socket.write(GET.replace('close', 'keep-alive'));
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 200/);
    socket.on('error', () => socket.destroy()).resume();
    await nodes.n2.runtime('disable frontend front-check', signal);
    await expect.poll(() => socket.closed, { timeout: 15_000 }).toBe(true);
    await nodes.n2.runtime('enable frontend front-check', signal);
    await vi.waitFor(expectAllPathsWork, WAIT);
  });

  it("a connection to an app's port is closed if its session is shut down during the handshake", async () => {
    await run(['docker', 'pause', nodes.n2.settings.haproxyContainer]);
    const socket = connect(PORTS.leader, nodes.n1.address);
    socket.on('error', () => socket.destroy()).resume();
    const shutDown = async () => {
      await nodes.n1.runtime('shutdown sessions server backend-leader/n2:tls', signal);
      return socket.closed;
    };
    try {
      await expect.poll(shutDown, { timeout: 15_000 }).toBe(true);
    } finally {
      await run(['docker', 'unpause', nodes.n2.settings.haproxyContainer]);
    }
    await vi.waitFor(expectAllPathsWork, WAIT);
  });

  it('HAProxy is not reloaded if the peers restart and Consul has lost their announcements', async () => {
    await untilMode('requires');
    const pids = () => Promise.all(NAMES.map((name) => nodes[name].info('Pid')));
    const before = await pids();
    for (const name of NAMES) {
      await peers.get(name)?.stop();
      await kv.remove(`${PROXY_TLS_PREFIX}${name}`);
    }
    for (const name of NAMES) await startPeer(name);
    await expect.poll(() => kv.list(PROXY_TLS_PREFIX), WAIT).toHaveLength(2);
    expect(await pids()).toEqual(before);
  });

  it('HAProxy starts and serves without its peer or Consul', async () => {
    await peers.get('n2')?.stop();
    await nodes.n2.kill('haproxy');
    await nodes.n2.start('haproxy');
    expect((await requestAs(keys.n1, 'http')).response).toMatch(/^HTTP\/1.1 200/);
    // Docker may have assigned another address.
    for (const name of NAMES) await startPeer(name);
    await vi.waitFor(expectAllPathsWork, WAIT);
  });
});

it('nodes stop using a certificate that is about to expire, with a warning and without a failed request', async () => {
  const remainingMs = new X509Certificate(keys.n1.cert).validToDate.getTime() - Date.now();
  await withoutFailedRequest(async () => {
    clockOffsetMs = remainingMs - 90 * MINUTE_MS;
    await untilMode('encrypts');
    clockOffsetMs = remainingMs - 30 * MINUTE_MS;
    await untilMode('plain');
    const { finding } = peers.get('n1');
    expect(finding()).toMatchObject({ state: 'ok', found: 'the nodes are still negotiating TLS' });
    clockOffsetMs += 2 * MINUTE_MS;
    expect(finding()).toMatchObject({
      state: 'warning',
      found: 'HAProxy does not encrypt its traffic to n2',
    });
    clockOffsetMs = 0;
    await untilMode('encrypts');
    expect(finding()).toMatchObject({ state: 'ok', found: expect.stringContaining('all other nodes') });
  });
});

it('a node with the setting `insecure` exchanges unencrypted traffic with the others', async () => {
  await startPeer('n2', { isInsecure: true });
  await untilMode('plain');
  await vi.waitFor(expectAllPathsWork, WAIT);
  await startPeer('n2');
  await untilMode('encrypts');
});
