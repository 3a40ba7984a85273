import { mkdtemp, readlink, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { connect } from 'node:http2';
import { Agent, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import type { HoldState } from '../../../src/app/hold.ts';
import { parseRecord } from '../../../src/app/record.ts';
import { type BalanceState, type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import { probeCheckSite } from '../../../src/proxy/probe-check-site.ts';
import type { CaddySettings } from '../../../src/render/caddy.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { requiredNodeTls } from '../../support/node-tls.ts';
import { type Scheme, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

/**
 * n1 is the app's master. Both nodes run its service `web`, each with its own server behind the
 * same host name and port.
 */
export const both = ['n1', 'n2'] as const;
export type Name = (typeof both)[number];

/** How long Caddy's old servers stay up after a reload. The value is that of a real node. */
const OLD_SERVER_GRACE_MS = 500;

const signal = AbortSignal.timeout(900_000);
const host = 'shop.example.com';

export let nodes: Record<Name, Node>;
let appliers: Record<Name, Applier>;
/** The peers' servers for hold subrequests, which release the requests held on the master. */
const holdServers: Awaited<ReturnType<typeof serveHoldSubrequests>>[] = [];
let addresses: Record<Name, string>;
let servers: Record<Name, Server>;
/** The address of this machine on which each node's server listens. */
let serverAddresses: Record<Name, string>;
let port = 0;
let state = '';

/** How long each node's server delays its response to a health check. */
export const checkDelayMs: Record<Name, number> = { n1: 0, n2: 0 };

/** The nodes whose servers have received `/end`, in order. */
export const receivedEnd: Name[] = [];

/** How many requests for `/after/MS` the servers have received. */
export let slowRequestsReceived = 0;

/**
 * Creates a server that responds with its node's name. `/after/4000` responds after 4 s, and `/end`
 * destroys the connection.
 */
const newServer = (name: Name) =>
  createServer(({ method, url = '', socket }, response) => {
    if (url === '/end') {
      receivedEnd.push(name);
      socket.destroy();
      return;
    }
    if (url.startsWith('/after/')) slowRequestsReceived += 1;
    const delayMs = method === 'HEAD' ? checkDelayMs[name] : Number(/^\/after\/(\d+)$/.exec(url)?.[1] ?? 0);
    setTimeout(() => response.end(name), delayMs);
  });

export async function startServer(name: Name): Promise<void> {
  servers[name] = newServer(name);
  await new Promise<void>((resolve) => servers[name].listen(port, serverAddresses[name], resolve));
  port = (servers[name].address() as AddressInfo).port;
}

/** Stops a node's server and closes its connections, like a container that has exited. */
export async function stopServer(name: Name): Promise<void> {
  const closed = new Promise((resolve) => servers[name].close(resolve));
  servers[name].closeAllConnections();
  await closed;
}

/** Returns the record fields of an app that serves these hosts. */
export const fieldsForHosts = (hosts: readonly string[]) => ({
  domains: hosts,
  urls: hosts.map((each) => `http://${each},https://${each}`).join(),
  caddyfile: `${hosts.map((each) => `http://${each}, https://${each}`).join(', ')} {\n\treverse_proxy shop-web-1:${port}\n}`,
  balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts },
});

const record = (more: object = {}) => ({
  repo_url: 'https://git.example.com/shop',
  branch: 'master',
  master: 'n1',
  ip: addresses.n1,
  ...fieldsForHosts([host]),
  ct: { web: 'shop-web-1' },
  ...more,
});

/** Returns the record fields of a release with a second upstream, which accepts no connections. */
export const withDeadUpstream = () => ({
  caddyfile: fieldsForHosts([host]).caddyfile.replace(
    '{',
    '{\n\thandle /second {\n\t\treverse_proxy shop-web-1:1\n\t}',
  ),
});

/** Returns the parsed record with these fields overridden. */
export const recordOf = (more: object) => parseRecord('shop', JSON.stringify(record(more)));

/** The hold of a redeploy, which stops and starts the app on its master. */
const redeploy = { node: 'n1', from: 'n1', operation: 'o' };

/**
 * Applies the record on both nodes, with each node's own load balancing state and an optional hold.
 */
export async function apply(
  states: Partial<Record<Name, BalanceState>> = {},
  more: object = {},
  hold?: HoldState,
): Promise<void> {
  const view = viewOf({
    apps: [{ key: 'app/shop', value: JSON.stringify(record(more)), modifyIndex: 7 }],
    maintenance: [],
    members: both.map((name) => ({ name, address: addresses[name] })),
  });
  await Promise.all(
    both.map(async (name) => {
      const balanceState = states[name];
      const own: ClusterView = {
        ...view,
        ...(balanceState && { balance: new Map([['shop', balanceState]]) }),
        ...(hold && { holds: new Map([['shop', { ...redeploy, state: hold, index: 8 }]]) }),
      };
      const quarantined = await appliers[name].apply(own, signal);
      if (quarantined.length > 0) throw new Error(JSON.stringify(quarantined));
    }),
  );
}

/** Clears the node's cached configuration, so that the next `apply` reloads Caddy. */
export function forget(name: Name): void {
  appliers[name].invalidate();
}

/** Returns whether the node's check site reports the app as up. Queries it as the peer does. */
export async function isUpOn(name: Name, scheme: Scheme = 'http'): Promise<boolean> {
  const { run: runDir, haproxyConfig } = nodes[name];
  // The link's target is the socket's path inside the containers.
  const socket = basename(await readlink(join(dirname(haproxyConfig), 'caddy-http.sock')));
  return probeCheckSite(join(runDir, socket), 'shop', { checks: 1, scheme }, new AbortController().signal);
}

/** Sends a request through `node`. Returns the name of the responding server, or the error. */
export async function requestVia(node: Name, scheme: Scheme, path = '/', hostName = host): Promise<string> {
  try {
    const { status, body } = await visitAt(addresses[node], scheme, hostName, { path });
    return status === 200 ? body : `status ${status}`;
  } catch (thrown) {
    return (thrown as Error).message;
  }
}

/** Returns a client that reuses one TLS connection until the server asks it to reconnect. */
export function keepAliveClient(node: Name) {
  const agent = new Agent({ keepAlive: true, maxSockets: 1, rejectUnauthorized: false });
  const get = (path = '/'): Promise<string> =>
    new Promise((resolve) => {
      const options = { host: addresses[node], path, servername: host, headers: { host }, agent };
      const outgoing = request(options, (response) => {
        let body = '';
        response.on('data', (data) => {
          body += data;
        });
        response.on('end', () =>
          resolve(response.statusCode === 200 ? body : `status ${response.statusCode}`),
        );
        response.on('error', ({ message }) => resolve(message));
      });
      outgoing.on('error', ({ message }) => resolve(message));
      outgoing.setTimeout(10_000, () => outgoing.destroy());
      outgoing.end();
    });
  return { get, end: () => agent.destroy() };
}

/** Like `requestVia`, but on a new HTTP/2 connection. */
export function requestViaHttp2(node: Name, path: string): Promise<string> {
  return new Promise((resolve) => {
    const options = { servername: host, rejectUnauthorized: false };
    const session = connect(`https://${addresses[node]}`, options);
    const end = (text: string) => {
      session.destroy();
      resolve(text);
    };
    session.on('error', ({ message }) => end(message));
    const outgoing = session.request({ ':path': path, ':authority': host });
    let text = '';
    outgoing.on('response', ({ ':status': status }) => {
      if (status !== 200) end(`status ${status}`);
    });
    outgoing.on('data', (data) => {
      text += data;
    });
    outgoing.on('error', ({ message }) => end(message));
    outgoing.on('end', () => end(text === '' ? 'nothing' : text));
    session.setTimeout(10_000, () => end('timeout'));
  });
}

/**
 * Sets up both nodes and their servers once for the test file.
 * @param settings Caddy's settings for each node. The default is the internal CA.
 */
export function useBalance(settings: Partial<Record<Name, CaddySettings>> = {}): void {
  beforeAll(async () => {
    const interfaces = Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
      name === 'docker0' ? [] : all,
    );
    const other = interfaces.find(({ family, internal }) => family === 'IPv4' && !internal)?.address;
    if (other === undefined) throw new Error('this machine has one address only');
    // Docker's bridge, on which n1's server listens, is up only once a container is attached.
    const start = (address: string) =>
      startNode({ hosts: { 'shop-web-1': address }, leaving: OLD_SERVER_GRACE_MS });
    nodes = { n1: await start('host-gateway'), n2: await start(other) };
    serverAddresses = { n1: networkInterfaces().docker0?.[0]?.address ?? '', n2: other };
    addresses = { n1: nodes.n1.address, n2: nodes.n2.address };
    servers = { n1: newServer('n1'), n2: newServer('n2') };
    for (const name of both) await startServer(name);
    state = await mkdtemp(join(tmpdir(), 'covey-balance-'));
    const applier = async (node: Name) => {
      const asides = createDiversions(nodes[node].run, IDLE_APP_LIMITS);
      const holdServer = await serveHoldSubrequests(asides, { host: serverAddresses.n1, port: 0 });
      holdServers.push(holdServer);
      const haproxySettings = {
        ...haproxyDefaults,
        questions: `${serverAddresses.n1}:${holdServer.port}`,
        proof: NODE_SECRET,
      };
      const own = settings[node] ?? { internalCa: true };
      const nodeTls = await requiredNodeTls(node, nodes[node].settings.state, join(state, 'ca'));
      return nodeApplier(node, nodes[node], state, {
        settings: own,
        haproxySettings,
        nodeTls,
        diversions: asides,
      });
    };
    appliers = { n1: await applier('n1'), n2: await applier('n2') };
    await apply();
  }, 180_000);
  afterAll(async () => {
    for (const node of Object.values(nodes ?? {})) await node.dispose();
    for (const { close } of holdServers) await close();
    for (const server of Object.values(servers ?? {})) server.close();
    if (state) await rm(state, { recursive: true, force: true });
  });
}
