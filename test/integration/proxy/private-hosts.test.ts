// Certificates for exact hosts in a managed zone, with the real Caddy, lego, Pebble, Knot and Consul. The node
// reaches itself at private addresses, as in a VPN. The CA reaches it only at `node.address`.
import { randomBytes, randomInt } from 'node:crypto';
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { type DnsServer, startDnsServer } from '../../../lab/dns-server.ts';
import { aptInstall } from '../../../lab/host/apt.ts';
import { run } from '../../../lab/run.ts';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { createDnsOrders, type DnsOrders } from '../../../src/handlers/certificates/dns-orders/dns-orders.ts';
import {
  type ChallengeZone,
  createChallengeZone,
} from '../../../src/handlers/certificates/dns-orders/zones.ts';
import {
  createFirstOrders,
  type MissingCertificates,
} from '../../../src/handlers/certificates/orders/orders.ts';
import { checkReadiness } from '../../../src/handlers/certificates/orders/readiness.ts';
import { dnsOrderProblems } from '../../../src/handlers/certificates/problems.ts';
import { createRfc2136Provider } from '../../../src/handlers/ingress/dns/providers/rfc2136.ts';
import { lookupCached } from '../../../src/lib/dns-lookup.ts';
import { DAY_MS } from '../../../src/lib/durations.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import type { Fact } from '../../../src/observed/facts.ts';
import { runScheduler } from '../../../src/peer/scheduler.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { arrivalIdOf, probeArrival } from '../../../src/proxy/arrival-probe.ts';
import { type OrderGate, openOrderGate } from '../../../src/proxy/certificates/order-gate.ts';
import { type CaddyStorage, openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import { isPeerIssuer, wildcardIssuerOf } from '../../../src/proxy/certificates/wildcards.ts';
import { createSiteCa } from '../../support/certificates.ts';
import { kv, useConsul } from '../../support/consul-fixture.ts';
import { freePort } from '../../support/free-port.ts';
import { recordOnFirstNode } from '../../support/records.ts';
import { type AcmeCa, startPebble } from './acme-ca.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const PREFIX = `10.79.${randomInt(256)}`;
/** This is Pebble's own address, which refuses its connections to the ports 80 and 443. */
const VPN_ADDRESS = `${PREFIX}.200`;
/** The node gets no response here, so Caddy's order waits for a minute. */
const SILENT_ADDRESS = `${PREFIX}.201`;
const WITHIN = { timeout: 60_000, interval: 200 };
/** The age of a certificate of two years whose renewal has failed. */
const OVERDUE_AGE_MS = 600 * DAY_MS;

const signal = AbortSignal.timeout(900_000);
const logger = createLogger({ level: 'silent' });
const cleanup = new AsyncDisposableStack();
const arrivalId = arrivalIdOf('n1');
const view = createWatched<ClusterView | undefined>(undefined);
const zones = createWatched<readonly ChallengeZone[]>([]);
const hosts = new Set<string>();
/** The obstacles that the peer has reported for each host at any time. */
const obstacles = new Map<string, Set<string>>();
let state: string;
let dns: DnsServer;
let ca: AcmeCa;
let node: Node;
let zone: ChallengeZone;
let storage: CaddyStorage;
let applier: Applier;
let gate: OrderGate;
let dnsOrders: DnsOrders;
let stopPeer: () => Promise<unknown>;
let applying: Promise<unknown> = Promise.resolve();
let clockOffsetMs = 0;
let isCaPublic = false;

useConsul();
beforeAll(async () => {
  await aptInstall(['lego', 'knot-dnsutils']);
  const network = `covey-test-private-${randomBytes(3).toString('hex')}`;
  await run(['docker', 'network', 'create', '--subnet', `${PREFIX}.0/24`, network]);
  cleanup.defer(async () => void (await run(['docker', 'network', 'rm', network])));
  state = await mkdtemp(join(tmpdir(), 'covey-private-hosts-'));
  cleanup.defer(() => rm(state, { recursive: true }));
  node = await startNode({
    network,
    leaving: 500,
    orders: { restrict: (config, options) => gate.restrict(config, options), previewWildcards: () => [] },
  });
  cleanup.defer(node.dispose);
  dns = await startDnsServer({ hostAddress: `${PREFIX}.1`, loopbackPort: await freePort() });
  cleanup.defer(dns.remove);
  ca = await startPebble({ network, address: VPN_ADDRESS, dnsServer: dns.server });
  cleanup.defer(ca.dispose);
  await copyFile(ca.serverRoot, join(node.acme, 'root.pem'));
  storage = openCaddyStorage(join(node.data, 'caddy'));
  const provider = createRfc2136Provider(dns.zone, { host: dns.address, port: dns.port }, dns.credentials);
  zone = createChallengeZone(
    { zone: dns.zone, version: '1', server: dns.server, ttl: 5 },
    async () => provider,
  );
  zones.set([zone]);
  await startPeer();
  cleanup.defer(async () => void (await stopPeer()));
});
afterAll(() => cleanup.disposeAsync());
beforeEach(({ onTestFailed }) =>
  onTestFailed(async () =>
    console.error(obstacles, await kv.list('covey/'), (await node.log('caddy')).slice(-2_000)),
  ),
);

/** Starts the parts of a peer that order certificates. */
async function startPeer(): Promise<void> {
  const acme = { ca: ca.directory, caRoot: '/etc/covey/acme/root.pem' };
  const missing = createWatched<MissingCertificates>(new Map());
  const port = await node.port(80);
  applier = nodeApplier('n1', node, state, { settings: { internalCa: false, acme } });
  gate = await openOrderGate({
    paths: { state, run: node.run },
    arrivalId,
    storage,
    acme: () => acme,
    previewHosts: () => [],
    hasWildcardCertificate: async () => false,
    reload: () => void reload(),
    logger,
  });
  dnsOrders = createDnsOrders({
    config: { node: 'n1', state },
    acme: createWatched({ ca: ca.directory, caRoot: ca.serverRoot, nameServers: [dns.server] }),
    kv,
    storage,
    zones,
    missing,
    internalCa: false,
    fetchCertificates: async () => [],
    tenantDomains: async () => [],
    reload: () => void reload(),
    logger,
    now: () => Date.now() + clockOffsetMs,
  });
  const readiness = {
    arrivalId,
    clusterAddresses: () => [],
    isTenantHost: () => false,
    lookup: async (host: string) => [await lookupCached(host, { resolver: dns.server })],
    probe: async ({ host, address }: { host: string; address: string }) =>
      address === SILENT_ADDRESS
        ? ({ kind: 'silent' } as const)
        : await probeArrival({ host, address: '127.0.0.1', ports: { http: port, https: 1 } }, signal),
  };
  const firstOrders = createFirstOrders({
    gate,
    check: (host) => checkReadiness(readiness, host, signal),
    isWildcardIssued: () => false,
    fallback: { missing, isAvailable: dnsOrders.isAvailable, isCaPublic: () => isCaPublic },
    publish: (waiting: readonly Fact<'order'>[]) => {
      for (const { host, dns, error } of waiting.filter((each) => each.dns || each.error))
        obstacles.set(host, (obstacles.get(host) ?? new Set()).add(dns || error));
    },
    logger,
  });
  await reload();
  const stop = new AbortController();
  const scheduler = { kinds: [dnsOrders.jobKind], view, volumes: createWatched(undefined), kv, logger };
  const running = [
    firstOrders.run(stop.signal),
    dnsOrders.watch(stop.signal),
    runScheduler(scheduler, stop.signal),
  ];
  stopPeer = async () => {
    stop.abort();
    await Promise.all(running);
    await applying;
  };
}

async function restartPeer(): Promise<void> {
  await stopPeer();
  await startPeer();
}

function reload(): Promise<unknown> {
  applying = applying.then(async () => {
    const apps = [...hosts].map((host) => {
      const name = host.replaceAll('.', '-');
      const site = { domains: [host], urls: `https://${host}`, caddyfile: `${host} {\nrespond ok\n}` };
      const value = JSON.stringify({ ...recordOnFirstNode(name), ip: node.address, ...site });
      return { key: `app/${name}`, value, modifyIndex: 1 };
    });
    const next = viewOf({ apps, maintenance: [], members: [{ name: 'n1', address: node.address }] });
    view.set(next);
    applier.invalidate();
    expect(await applier.apply(next, signal)).toEqual([]);
    await node.caddy.idle();
  });
  return applying;
}

/** Serves only this host, with an A record if there is an address. */
async function deploy(host: string, address?: string): Promise<void> {
  if (address) await dns.update(`update add ${host}. 5 A ${address}`);
  hosts.clear();
  hosts.add(host);
  await reload();
}

/** Waits until a client that trusts only the CA is served, and returns the certificate's serial number. */
async function servedSerial(host: string): Promise<string | undefined> {
  await expect.poll(() => node.visitTls(host, [ca.root]), WITHIN).toMatchObject({ body: 'ok' });
  await applying;
  return (await node.visitTls(host, [ca.root])).serial;
}

const orderersOf = async (host: string): Promise<string[]> =>
  (await storage.certificatesNamed([host]))
    .map(({ issuer }) => (isPeerIssuer(issuer) ? 'peer' : 'caddy'))
    .sort();

const caddyOrderCount = async (host: string) =>
  (await node.log('caddy')).split(`"msg":"obtaining certificate","identifier":"${host}"`).length - 1;

const problems = () => dnsOrderProblems(dnsOrders.orders(view.get() ?? { apps: [] }));

/** Runs `work` while a client requests the host, and returns the distinct bodies and errors. */
async function resultsDuring(host: string, roots: string[], work: () => Promise<unknown>): Promise<string[]> {
  const results = new Set<string>();
  let isDone = false;
  const client = async () => {
    while (!isDone) results.add(await node.visitTls(host, roots).then(({ body }) => body, String));
  };
  const done = work().finally(() => {
    isDone = true;
  });
  await Promise.all([client(), done]);
  return [...results];
}

it('a host that the CA reaches gets its certificate from Caddy, without a change of the zone', async () => {
  const host = 'public.covey.test';
  await dns.update(`update add ${host}. 5 A ${node.address}`);
  const version = await dns.query(dns.zone, 'SOA');
  await deploy(host);
  await servedSerial(host);
  expect([await orderersOf(host), await dns.query(dns.zone, 'SOA')]).toEqual([['caddy'], version]);
  expect(await kv.list('covey/')).toEqual([]);
});

it('a host that the CA cannot reach gets its certificate through DNS, and its records stay the same', async () => {
  const host = 'vpn.covey.test';
  await deploy(host, VPN_ADDRESS);
  await servedSerial(host);
  expect(await orderersOf(host)).toEqual(['peer']);
  await expect.poll(() => dns.query(`_acme-challenge.${host}`, 'TXT'), WITHIN).toEqual([]);
  expect([await dns.query(host), await dns.query(host, 'AAAA')]).toEqual([[VPN_ADDRESS], []]);
  expect([obstacles.get(host), problems()]).toEqual([undefined, []]);
});

it('serves that certificate after restarts of the peer and of Caddy, without another order', async () => {
  const host = 'vpn.covey.test';
  const before = [await servedSerial(host), await ca.orders(), await caddyOrderCount(host)];
  await restartPeer();
  await node.kill('caddy');
  await node.start('caddy');
  expect([await servedSerial(host), await ca.orders(), await caddyOrderCount(host)]).toEqual(before);
  expect(await gate.refresh()).toEqual([]);
});

it('renews it without a failed request, also if Consul has lost the state', async () => {
  const host = 'vpn.covey.test';
  const before = await servedSerial(host);
  const [order] = dnsOrders.orders(view.get() ?? { apps: [] });
  await stopPeer();
  for (const { key } of await kv.list('covey/')) await kv.remove(key);
  clockOffsetMs = (order?.state.issued[0]?.renewAt ?? 0) - Date.now();
  const renew = async () => {
    await startPeer();
    await expect.poll(() => kv.list('covey/'), WITHIN).toHaveLength(1);
    clockOffsetMs = 0;
    await expect.poll(() => servedSerial(host), WITHIN).not.toBe(before);
  };
  expect(await resultsDuring(host, [ca.root], renew)).toEqual(['ok']);
});

it('a host without an address record gets a certificate, and still has no record', async () => {
  const host = 'hidden.covey.test';
  await deploy(host);
  await servedSerial(host);
  expect([await caddyOrderCount(host), await dns.query(host), obstacles.get(host)]).toEqual([
    0,
    [],
    undefined,
  ]);
});

it("does not wait for Caddy's order if the CA is public and the address is private", async () => {
  const host = 'lan.covey.test';
  isCaPublic = true;
  await deploy(host, SILENT_ADDRESS);
  await servedSerial(host);
  isCaPublic = false;
  expect([await caddyOrderCount(host), obstacles.get(host)]).toEqual([0, undefined]);
});

it('takes over a host that has become private, when Caddy fails to renew its certificate', async () => {
  const host = 'moved.covey.test';
  const siteCa = await createSiteCa();
  const { issuer } = (await storage.certificatesNamed(['public.covey.test']))[0] ?? {};
  await storage.store(await siteCa.certificate(host, { age: OVERDUE_AGE_MS, issuer: issuer ?? '' }));
  await deploy(host, VPN_ADDRESS);
  const roots = [ca.root, siteCa.root.certificate];
  await expect.poll(() => node.visitTls(host, roots), WITHIN).toMatchObject({ body: 'ok' });
  // The peer checks the stored certificates when it starts, and then every 10 minutes.
  const takeOver = () => restartPeer().then(() => servedSerial(host));
  expect(await resultsDuring(host, roots, takeOver)).toEqual(['ok']);
  expect(await orderersOf(host)).toEqual(['caddy', 'peer']);
});

it('returns a reachable host to Caddy if the zone is removed and the renewal is overdue', async () => {
  const host = 'back.covey.test';
  const siteCa = await createSiteCa();
  zones.set([]);
  await storage.store(
    await siteCa.certificate(host, { age: OVERDUE_AGE_MS, issuer: wildcardIssuerOf(ca.directory) }),
  );
  await deploy(host);
  const roots = [ca.root, siteCa.root.certificate];
  const handBack = () => dns.update(`update add ${host}. 5 A ${node.address}`).then(() => servedSerial(host));
  expect(await resultsDuring(host, roots, handBack)).toEqual(['ok']);
  expect(await orderersOf(host)).toEqual(['caddy', 'peer']);
  zones.set([zone]);
});

it('refuses a challenge that would hide a wildcard record, and forgets that once Caddy succeeds', async () => {
  const host = 'wiki.home.covey.test';
  await dns.update(`update add *.home.covey.test. 5 A ${VPN_ADDRESS}`);
  const version = await dns.query(dns.zone, 'SOA');
  await deploy(host);
  await expect
    .poll(problems, WITHIN)
    .toMatchObject([{ subject: host, message: expect.stringContaining('needs DNS records of its own') }]);
  await expect.poll(() => [...(obstacles.get(host) ?? [])].join(), WITHIN).toContain('acme:error');
  expect(await dns.query(dns.zone, 'SOA')).toEqual(version);

  await dns.update('update delete *.home.covey.test. A', `update add *.home.covey.test. 5 A ${node.address}`);
  await gate.start([{ host, count: 2, confidence: 3 }]);
  await servedSerial(host);
  await expect.poll(problems, WITHIN).toEqual([]);
});
