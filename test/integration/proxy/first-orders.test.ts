import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { copyFile, mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import {
  createFirstOrders,
  type FirstOrders,
  type MissingCertificates,
} from '../../../src/handlers/certificates/orders/orders.ts';
import { checkReadiness } from '../../../src/handlers/certificates/orders/readiness.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import type { Fact } from '../../../src/observed/facts.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { arrivalIdOf, probeArrival } from '../../../src/proxy/arrival-probe.ts';
import { type OrderGate, openOrderGate } from '../../../src/proxy/certificates/order-gate.ts';
import { previewWildcardsOf } from '../../../src/proxy/certificates/preview-wildcards.ts';
import { type CaddyStorage, openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import {
  createWildcardCertificateLoader,
  type WildcardCertificateLoader,
} from '../../../src/proxy/certificates/wildcards.ts';
import { recordOnFirstNode } from '../../support/records.ts';
import { type AcmeCa, startAcmeCa } from './acme-ca.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

/** The probe maps these documentation addresses to loopback servers, and never connects to them. */
const [OWN, CDN, OLD_SERVER] = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
const WILDCARD_ISSUER = 'covey-dns-test';
const WITHIN = { timeout: 30_000, interval: 100 };

const signal = AbortSignal.timeout(600_000);
const logger = createLogger({ level: 'silent' });
const cleanup = new AsyncDisposableStack();
const arrivalId = arrivalIdOf('n1');
const apps = new Map<string, object>();
/** The records that the peer finds, and the hosts that lead to the node for the CA. */
const records = new Map<string, string[]>();
const validatable = new Set<string>();
const ports = new Map<string, number>();
let state: string;
let node: Node;
let ca: AcmeCa;
let storage: CaddyStorage;
let loader: WildcardCertificateLoader;
let applier: Applier;
let gate: OrderGate;
let orders: FirstOrders;
let waiting: readonly Fact<'order'>[] = [];
let stopPeer: () => Promise<unknown>;
let applying: Promise<unknown> = Promise.resolve();

const acme = () => ({ ca: ca.directory, caRoot: '/etc/covey/acme/root.pem' });

beforeAll(async () => {
  const network = `covey-test-orders-${randomBytes(3).toString('hex')}`;
  await run(['docker', 'network', 'create', network]);
  cleanup.defer(async () => void (await run(['docker', 'network', 'rm', network])));
  state = await mkdtemp(join(tmpdir(), 'covey-first-orders-'));
  cleanup.defer(() => rm(state, { recursive: true }));
  node = await startNode({
    network,
    loadWildcardCertificates: (hosts) => loader.load(hosts),
    orders: {
      restrict: (config, options) => gate.restrict(config, options),
      previewWildcards: () => gate.previewWildcards(),
    },
  });
  cleanup.defer(node.dispose);
  ca = await startAcmeCa(network, (name) => (validatable.has(name) ? [node.address] : 'none'));
  cleanup.defer(ca.dispose);
  await copyFile(ca.serverRoot, join(node.acme, 'root.pem'));
  storage = openCaddyStorage(join(node.data, 'caddy'));
  loader = createWildcardCertificateLoader({ storage, issuer: () => WILDCARD_ISSUER, logger });
  const port = await node.port(80);
  ports.set('127.0.0.1', port).set(OWN, port);
  const cdn = createServer(({ url, headers }, response) => {
    request({ host: '127.0.0.1', port, path: url, headers }, (origin) => {
      origin.pipe(response.writeHead(origin.statusCode ?? 502, origin.headers));
    })
      .on('error', () => response.writeHead(502).end())
      .end();
  });
  const oldServer = createServer((_, response) => response.end('old site'));
  for (const [address, server] of [[CDN, cdn] as const, [OLD_SERVER, oldServer] as const]) {
    await once(cleanup.use(server).listen(0, '127.0.0.1'), 'listening');
    ports.set(address, (server.address() as AddressInfo).port);
  }
  await startPeer();
  cleanup.defer(async () => void (await stopPeer()));
});
afterAll(() => cleanup.disposeAsync());

/** Starts the parts of a peer that order certificates, from its state directory. */
async function startPeer(): Promise<void> {
  applier = nodeApplier('n1', node, state, { settings: { internalCa: false, acme: acme() } });
  gate = await openOrderGate({
    paths: { state, run: node.run },
    arrivalId,
    storage,
    acme,
    previewHosts: () => previewWildcardsOf(view()).map(({ host }) => host),
    hasWildcardCertificate: loader.has,
    reload: () => void reload(),
    logger,
  });
  const readiness = {
    arrivalId,
    clusterAddresses: () => [OWN],
    isTenantHost: () => false,
    lookup: async (host: string) => [records.get(host) ?? []],
    probe: ({ host, address }: { host: string; address: string }) =>
      probeArrival(
        { host, address: '127.0.0.1', ports: { http: ports.get(address) ?? 1, https: 1 } },
        signal,
      ),
  };
  orders = createFirstOrders({
    gate,
    check: (host) => checkReadiness(readiness, host, signal),
    isWildcardIssued: () => true,
    fallback: {
      missing: createWatched<MissingCertificates>(new Map()),
      isAvailable: () => false,
      isCaPublic: () => false,
    },
    publish: (all) => {
      waiting = all;
    },
    logger,
  });
  const stop = new AbortController();
  const running = orders.run(stop.signal);
  stopPeer = async () => {
    stop.abort();
    await running;
    await applying;
  };
  await reload();
}

const view = () =>
  viewOf({
    apps: [...apps].map(([name, record]) => ({
      key: `app/${name}`,
      value: JSON.stringify(record),
      modifyIndex: 1,
    })),
    maintenance: [],
    members: ['n1', 'n2'].map((name) => ({ name, address: node.address })),
  });

function reload(): Promise<unknown> {
  applying = applying.then(async () => {
    applier.invalidate();
    expect(await applier.apply(view(), signal)).toEqual([]);
    await node.caddy.idle();
  });
  return applying;
}

function put(host: string, lines = '', fields: object = {}): void {
  const name = host.replace('*', 'any').replaceAll('.', '-');
  const site = { domains: [host], urls: `https://${host}`, caddyfile: `${host} {\n${lines}\nrespond ok\n}` };
  apps.set(name, { ...recordOnFirstNode(name), ip: node.address, ...site, ...fields });
}

function point(host: string, addresses: string[]): void {
  validatable.add(host);
  records.set(host, addresses);
}

const waitingOrder = (host: string) => waiting.find((order) => order.host === host);

/** Returns how often Caddy has started an order for a host. */
const orderCount = async (host: string) =>
  (await node.log('caddy')).split(`"msg":"obtaining certificate","identifier":"${host}"`).length - 1;

async function servedSerial(host: string, root = ca.root): Promise<string | undefined> {
  await expect.poll(() => node.visitTls(host, [root]), WITHIN).toMatchObject({ body: 'ok' });
  // On a busy machine, a reload in progress can drop the next request, which is not retried.
  await applying;
  return (await node.visitTls(host, [root])).serial;
}

/** Writes `site.crt` and `site.key` into a directory, and returns their contents. */
async function createSelfSigned(host: string, directory: string) {
  const [certificate, key] = [join(directory, 'site.crt'), join(directory, 'site.key')];
  await run([
    ...['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'],
    ...['-subj', '/CN=test', '-addext', `subjectAltName=DNS:${host}`, '-keyout', key, '-out', certificate],
  ]);
  return { certificate: await readFile(certificate, 'utf8'), key: await readFile(key, 'utf8') };
}

const internalRoot = async () => (await storage.root())?.certificate ?? '';

it('orders nothing while hosts have no record, despite reloads, and orders once they have one', async () => {
  const hosts = ['new.example.com', 'mail.example.com'] as const;
  put(hosts[0]);
  put(hosts[1], 'tls me@example.com');
  await reload();
  await expect
    .poll(() => waiting.map(({ dns }) => dns), WITHIN)
    .toEqual(hosts.map(() => 'it has no A or AAAA record'));
  await reload();
  await reload();
  expect(await Promise.all(hosts.map(orderCount))).toEqual([0, 0]);
  for (const host of hosts) point(host, [OWN]);
  for (const host of hosts) await servedSerial(host);
  expect(await ca.issued()).toBe(2);
  await expect.poll(() => waiting, WITHIN).toEqual([]);
});

it('waits while one address leads to the old server, and orders once all lead to a CDN in front', async () => {
  const host = 'import.example.com';
  point(host, [CDN, OLD_SERVER]);
  put(host);
  await reload();
  await expect
    .poll(() => waitingOrder(host)?.dns, WITHIN)
    .toBe(`requests to ${OLD_SERVER} do not reach this cluster`);
  expect(await orderCount(host)).toBe(0);
  point(host, [CDN]);
  await servedSerial(host);
});

it("reports the CA's error, does not repeat a failed order after reloads or a restart, and retries on request", async () => {
  const host = 'failing.example.com';
  records.set(host, [OWN]);
  put(host);
  await reload();
  await expect.poll(() => waitingOrder(host)?.error, WITHIN).toContain('urn:ietf:params:acme:error');
  await reload();
  await stopPeer();
  waiting = [];
  await startPeer();
  await expect.poll(() => waitingOrder(host)?.orderAt, WITHIN).toBeGreaterThan(Date.now());
  await reload();
  expect(await orderCount(host)).toBe(1);
  validatable.add(host);
  expect(await orders.retry([host, 'new.example.com'])).toEqual({ hosts: [host], rateLimited: [] });
  await servedSerial(host);
});

it('keeps serving a stored certificate without DNS records, also after a restart of Caddy', async () => {
  const before = await servedSerial('new.example.com');
  records.clear();
  await reload();
  await node.kill('caddy');
  await node.start('caddy');
  expect(await servedSerial('new.example.com')).toBe(before);
  expect(await gate.refresh()).toEqual([]);
});

it('does not delay internal certificates or certificate files', async () => {
  put('own.example.com', 'tls internal');
  put('site.localhost');
  await reload();
  await expect.poll(internalRoot, WITHIN).not.toBe('');
  await servedSerial('own.example.com', await internalRoot());
  const { certificate } = await createSelfSigned('files.example.com', node.pages);
  put('files.example.com', 'tls /srv/site.crt /srv/site.key');
  put('later.example.com');
  await reload();
  await servedSerial('files.example.com', certificate);
  expect((await gate.refresh()).map(({ host }) => host)).toEqual(['later.example.com']);
  expect(await orderCount('later.example.com')).toBe(0);
  apps.clear();
});

it("serves only a preview with the wildcard certificate of its owner's app on another node", async () => {
  const wildcard = '*.shop.example.com';
  const pair = await createSelfSigned(wildcard, state);
  const previewSettings = { of: 'shop', label: 'cart', hosts: {}, until: 0 };
  const [preview, foreign, plain] = [
    'cart.shop.example.com',
    'foreign.shop.example.com',
    'plain.shop.example.com',
  ];
  put(wildcard, '', { master: 'n2' });
  put(preview, '', { trial: previewSettings });
  point(preview, [OWN]);
  await reload();
  await expect.poll(() => waitingOrder(preview), WITHIN).toMatchObject({ dns: '', error: '' });
  await storage.store({
    ...pair,
    issuer: WILDCARD_ISSUER,
    host: 'wildcard_.shop.example.com',
    metadata: '{}',
  });
  await servedSerial(preview, pair.certificate);

  put(foreign, '', { trial: previewSettings, owner: 'agency' });
  put(plain);
  for (const host of [foreign, plain]) point(host, [OWN]);
  await reload();
  for (const host of [foreign, plain]) await servedSerial(host);
  await reload();
  for (const host of [foreign, plain]) await servedSerial(host);
  await servedSerial(preview, pair.certificate);
  expect(await orderCount(preview)).toBe(0);
});
