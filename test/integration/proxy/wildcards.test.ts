import { randomBytes } from 'node:crypto';
import { copyFile, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { MAINTENANCE_PREFIX } from '../../../src/app/keys.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { permissionSocket } from '../../../src/proxy/caddy/permission.ts';
import {
  createCertificatePermission,
  serveCertificatePermission,
} from '../../../src/proxy/certificates/on-demand.ts';
import { openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import { type AcmeCa, startAcmeCa } from './acme-ca.ts';
import { visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const NODES = ['n1', 'n2'] as const;
type NodeName = (typeof NODES)[number];

const cleanup = new AsyncDisposableStack();
let state: string;
let nodes: Record<NodeName, Node>;
let appliers: Applier[];
let ca: AcmeCa;
let index = 0;

beforeAll(async () => {
  const network = await run([
    'docker',
    'network',
    'create',
    `covey-test-wildcards-${randomBytes(3).toString('hex')}`,
  ]);
  cleanup.defer(async () => {
    await run(['docker', 'network', 'rm', network]);
  });
  const name = await run(['docker', 'network', 'inspect', '--format', '{{.Name}}', network]);
  state = await mkdtemp(join(tmpdir(), 'covey-wildcards-'));
  cleanup.defer(() => rm(state, { recursive: true }));
  const start = async () => cleanup.adopt(await startNode({ network: name }), (node) => node.dispose());
  nodes = { n1: await start(), n2: await start() };
  ca = cleanup.adopt(await startAcmeCa(name, () => [nodes.n1.address]), (each) => each.dispose());
  for (const { acme } of Object.values(nodes)) await copyFile(ca.serverRoot, join(acme, 'root.pem'));
  const settings = { internalCa: false, acme: { ca: ca.directory, caRoot: '/etc/covey/acme/root.pem' } };
  appliers = NODES.map((node) => nodeApplier(node, nodes[node], state, { settings }));
});
afterAll(() => cleanup.disposeAsync());

/** An app that responds with its name. `lines` are further directives of its site. */
type TestApp = [master: NodeName, addresses: string[], lines?: string, fields?: object];

async function apply(apps: Record<string, TestApp>, maintenance: string[] = []): Promise<void> {
  index += 1;
  const records = Object.entries(apps).map(([name, [master, addresses, lines = '', fields]]) => {
    const record = {
      repo_url: `https://git.example.com/${name}`,
      branch: 'master',
      master,
      ip: nodes[master].address,
      domains: [...new Set(addresses.map((address) => address.replace(/^\w+:\/\/|\/.*/g, '')))],
      urls: addresses.join(),
      caddyfile: `${addresses.join(', ')} {\n\t${lines}\n\trespond ${name}\n}`,
      ...fields,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: index };
  });
  const members = NODES.map((name) => ({ name, address: nodes[name].address }));
  const view = viewOf({
    apps: records,
    members,
    maintenance: maintenance.map((name) => MAINTENANCE_PREFIX + name),
  });
  const results = await Promise.all(appliers.map((each) => each.apply(view, AbortSignal.timeout(120_000))));
  expect(results).toEqual([[], []]);
  for (const node of Object.values(nodes)) await node.caddy.idle();
}

/**
 * Routes the hosts over HTTP before it applies the apps. Caddy orders a certificate before HAProxy
 * has reloaded, and would wait a minute after challenges that arrive too early.
 */
async function applyWithRoutesFirst(apps: Record<string, TestApp>): Promise<void> {
  const plain = Object.entries(apps).map(([name, [master, addresses, ...rest]]): [string, TestApp] => [
    name,
    [master, addresses.map((address) => address.replace('https:', 'http:')), ...rest],
  ]);
  await apply(Object.fromEntries(plain));
  await apply(apps);
}

const both = (host: string) => [`http://${host}`, `https://${host}`];

/** Returns the body of a successful response, the status of another, or `failed`. */
const responder = (node: NodeName, scheme: 'http' | 'https', host: string, servername = host) =>
  visitAt(nodes[node].address, scheme, host, { servername, timeoutMs: 30_000 }).then(
    ({ status, body }) => (status === 200 ? body : status),
    () => 'failed',
  );

async function expectEverywhere(host: string, expected: string | number): Promise<void> {
  const all = () =>
    Promise.all(NODES.flatMap((node) => [responder(node, 'http', host), responder(node, 'https', host)]));
  await expect.poll(all, { timeout: 30_000 }).toEqual(Array(4).fill(expected));
}

const INTERNAL = 'tls internal';
const internalApps: Record<string, TestApp> = {
  wild: ['n1', both('*.example.com'), INTERNAL],
  near: ['n1', ['https://near.example.com'], INTERNAL],
  far: ['n2', both('far.example.com'), INTERNAL],
};

it('a wildcard serves exactly one label, and an exact host on any node wins', async () => {
  await apply(internalApps);
  await expectEverywhere('Any.example.com', 'wild');
  await expectEverywhere('far.example.com', 'far');
  await expect.poll(() => responder('n2', 'https', 'near.example.com'), { timeout: 30_000 }).toBe('near');
  expect(await responder('n2', 'http', 'near.example.com')).toBe(308);
  expect(await responder('n2', 'http', 'a.b.example.com')).toBe(503);
  expect(await responder('n2', 'http', 'example.com')).toBe(503);
});

it("a connection to a wildcard gets 421 for another node's exact host", async () => {
  expect(await responder('n1', 'https', 'far.example.com', 'any.example.com')).toBe(421);
  expect(await responder('n1', 'https', 'other.example.com', 'any.example.com')).toBe('wild');
});

it('a further wildcard needs no reload of HAProxy, and maintenance affects only its own hosts', async () => {
  const before = await nodes.n1.info('Pid');
  await apply({ ...internalApps, deep: ['n2', both('*.far.example.com'), INTERNAL] }, ['wild']);
  await expectEverywhere('a.far.example.com', 'deep');
  await expectEverywhere('any.example.com', 503);
  await expectEverywhere('far.example.com', 'far');
  expect(await nodes.n1.info('Pid')).toBe(before);
});

it("a wildcard's client authentication neither applies to another app nor is bypassed through it", async () => {
  const guarded = `${INTERNAL} {\n\t\tclient_auth {\n\t\t\tmode require\n\t\t}\n\t}`;
  await apply({ ...internalApps, wild: ['n1', ['https://*.example.com'], guarded] });
  expect(await responder('n1', 'https', 'near.example.com')).toBe('near');
  expect(await responder('n1', 'https', 'any.example.com')).toBe('failed');
  expect(await responder('n1', 'https', 'any.example.com', 'near.example.com')).toBe(421);
});

it('a wildcard of a multi-node service is served by each of its nodes', async () => {
  const hosts = ['example.net', '*.example.net'];
  const fields = { balanced: { nodes: NODES, services: ['web'], hosts } };
  await apply({ spread: ['n1', hosts.flatMap(both), INTERNAL, fields] });
  await expectEverywhere('a.example.net', 'spread');
  const upServers = async () =>
    (await nodes.n1.runtime('show stat', AbortSignal.timeout(5_000))).match(/^app-spread-https,n\d,.*,UP,/gm);
  await expect.poll(upServers, { timeout: 30_000 }).toHaveLength(2);
});

it('with an ACME CA, hosts under a wildcard get certificates on demand, which outlast the peer', async () => {
  const logger = createLogger({ level: 'silent' });
  const permission = await createCertificatePermission({ state, hosts: () => ['*.example.org'], logger });
  const server = await serveCertificatePermission(permission, permissionSocket(nodes.n2.run));
  const apps: Record<string, TestApp> = {
    wild: ['n2', ['https://*.example.org']],
    exact: ['n2', ['https://exact.example.org']],
  };
  const bodyOf = (host: string) => nodes.n1.visitTls(host, [ca.root]).then(({ body }) => body, String);
  try {
    await applyWithRoutesFirst(apps);
    await expect.poll(() => ca.issued(), { timeout: 60_000 }).toBe(1);
    await expect.poll(() => bodyOf('exact.example.org'), { timeout: 30_000 }).toBe('exact');
    await expect.poll(() => bodyOf('one.example.org'), { timeout: 60_000 }).toBe('wild');
    expect(await responder('n1', 'https', 'covey-probe.example.org')).toBe('failed');
  } finally {
    await server.close();
  }
  expect(await readFile(join(state, 'on-demand-hosts.json'), 'utf8')).not.toContain('exact');
  const stored = await openCaddyStorage(join(nodes.n2.data, 'caddy')).certificates(['*.example.org']);
  expect(stored.map(({ host }) => host)).toContain('one.example.org');
  await nodes.n2.kill('caddy');
  await nodes.n2.start('caddy');
  for (const applier of appliers) applier.invalidate();
  await apply(apps);
  await expect.poll(() => bodyOf('one.example.org'), { timeout: 30_000 }).toBe('wild');
  expect(await responder('n1', 'https', 'two.example.org')).toBe('failed');
  expect(await ca.issued()).toBe(2);
});

it.each([
  ['an exact host', 'shop.example.info', 'shop.example.info'],
  ['a wildcard', '*.example.info', 'a.example.info'],
])('with an ACME CA, a path of %s is relayed to a node that has no certificate', async (_, site, host) => {
  const logger = createLogger({ level: 'silent' });
  const permission = await createCertificatePermission({ state, hosts: () => [site], logger });
  const server = await serveCertificatePermission(permission, permissionSocket(nodes.n1.run));
  try {
    const front: TestApp = ['n1', [`https://${site}`]];
    await applyWithRoutesFirst({ front });
    await expect.poll(() => responder('n2', 'https', host), { timeout: 60_000 }).toBe('front');
    await apply({
      front,
      api: ['n2', [`https://${site}/api`, `https://${site}/api/*`], '', { settings: {} }],
    });
    const bodies = () =>
      Promise.all(
        ['/', '/api', '/api/x', '/apis'].map(
          async (path) => (await visitAt(nodes.n2.address, 'https', host, { path })).body,
        ),
      );
    await expect.poll(bodies, { timeout: 60_000 }).toEqual(['front', 'api', 'api', 'front']);
  } finally {
    await server.close();
  }
});
