import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import {
  type DnsOrderDeps,
  ensureDnsCertificate,
} from '../../../src/handlers/certificates/dns-orders/order.ts';
import { waitForTextRecord } from '../../../src/handlers/certificates/dns-orders/propagation.ts';
import { dnsOrderKey, parseDnsOrderState } from '../../../src/handlers/certificates/dns-orders/state.ts';
import { createChallengeZone } from '../../../src/handlers/certificates/dns-orders/zones.ts';
import { createHookProvider } from '../../../src/handlers/ingress/dns/providers/hook.ts';
import type { DnsProvider } from '../../../src/handlers/ingress/dns/providers/provider.ts';
import {
  createRfc2136Provider,
  parseDnsServer,
} from '../../../src/handlers/ingress/dns/providers/rfc2136.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { type CaddyStorage, openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import {
  createWildcardCertificateLoader,
  type WildcardCertificateLoader,
  wildcardIssuerOf,
} from '../../../src/proxy/certificates/wildcards.ts';
import { startLoopbackDnsServer, type TestDnsServer } from '../../support/dns-server.ts';
import { fakeKv } from '../../support/fake-kv.ts';
import { freePort } from '../../support/free-port.ts';
import { recordOnFirstNode } from '../../support/records.ts';
import { type AcmeCa, startPebble } from './acme-ca.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const SHOP = '*.shop.covey.test';
const signal = AbortSignal.timeout(600_000);
const logger = createLogger({ level: 'silent' });
const cleanup = new AsyncDisposableStack();
const kv = fakeKv();
let state: string;
let dns: TestDnsServer;
let ca: AcmeCa;
let node: Node;
let storage: CaddyStorage;
let loader: WildcardCertificateLoader;
let applier: Applier;

beforeAll(async () => {
  await aptInstall(['lego']);
  state = await mkdtemp(join(tmpdir(), 'covey-wildcard-certificates-'));
  cleanup.defer(() => rm(state, { recursive: true }));
  dns = await startLoopbackDnsServer();
  cleanup.defer(dns.remove);
  ca = await startPebble({ network: 'host', dnsServer: dns.server });
  cleanup.defer(ca.dispose);
  node = await startNode({ loadWildcardCertificates: (hosts) => loader.load(hosts), leaving: 500 });
  cleanup.defer(node.dispose);
  storage = openCaddyStorage(join(node.data, 'caddy'));
  loader = createWildcardCertificateLoader({ storage, issuer: () => wildcardIssuerOf(ca.directory), logger });
  // Caddy cannot reach this CA from its container, so only the peer obtains certificates from it.
  applier = nodeApplier('n1', node, state, { settings: { internalCa: false, acme: { ca: ca.directory } } });
});
afterAll(() => cleanup.disposeAsync());

/** Reloads Caddy with an app for each host, whose site has these further lines. */
async function serve(sites: Record<string, string> = { [SHOP]: '' }): Promise<void> {
  const apps = Object.entries(sites).map(([host, lines], index) => {
    const fields = {
      domains: [host],
      urls: `https://${host}`,
      caddyfile: `${host} {\n${lines}\nrespond ok\n}`,
    };
    const value = JSON.stringify({ ...recordOnFirstNode(`app${index}`), ip: node.address, ...fields });
    return { key: `app/app${index}`, value, modifyIndex: 1 };
  });
  applier.invalidate();
  const view = viewOf({ apps, maintenance: [], members: [{ name: 'n1', address: node.address }] });
  expect(await applier.apply(view, signal)).toEqual([]);
  await node.caddy.idle();
}

const zoneWith = (provider: DnsProvider) =>
  createChallengeZone({ zone: dns.zone, version: '1', server: dns.server, ttl: 5 }, async () => provider);

/** Runs the job of a wildcard once, and returns the resulting state. */
async function ensure(
  host: string,
  { provider = dns.provider, now = Date.now, nameServers = [dns.server], until = signal } = {},
) {
  const deps: DnsOrderDeps = {
    config: { node: 'n1', state, acme: { ca: ca.directory, caRoot: ca.serverRoot, nameServers } },
    kv,
    storage,
    fetchCertificates: async () => [],
    tenantDomains: async () => [],
    reload: applier.invalidate,
    logger,
    now,
  };
  await ensureDnsCertificate(
    deps,
    { app: 'shop', master: 'n1', owner: undefined, host, zone: zoneWith(provider) },
    until,
  );
  return parseDnsOrderState(await kv.get(dnsOrderKey(host)));
}

const visit = (label = 'a', root = ca.root) => node.visitTls(SHOP.replace('*', label), [root]);

it('obtains a certificate through RFC 2136 that Caddy serves for all hosts, and removes only its own record', async () => {
  await dns.update('update add _acme-challenge.shop.covey.test. 60 TXT "foreign"');
  await serve();
  await expect(visit()).rejects.toThrow();
  expect((await ensure(SHOP)).failure).toBeUndefined();
  expect(await loader.isOutdated()).toBe(true);
  await serve();
  const { serial } = await visit();
  expect(await visit('b')).toEqual({ status: 200, body: 'ok', serial });
  expect(await dns.query('_acme-challenge.shop.covey.test', 'TXT')).toEqual(['foreign']);
  expect(await readdir(join(state, 'lego'))).toEqual(['accounts']);
});

it('renews the certificate when it is due, without a failed request', async () => {
  const { issued } = await ensure(SHOP);
  expect(await ca.issued()).toBe(1);
  const { serial: before } = await visit();
  expect((await ensure(SHOP, { now: () => issued[0]?.renewAt ?? 0 })).failure).toBeUndefined();
  let isReloaded = false;
  const results = new Set<string>();
  const client = async () => {
    while (!isReloaded) results.add(await visit().then(({ body }) => body, String));
  };
  const reload = serve().finally(() => {
    isReloaded = true;
  });
  await Promise.all([client(), client(), reload]);
  expect([...results]).toEqual(['ok']);
  expect((await visit()).serial).not.toBe(before);
});

it('Caddy serves the certificate after a restart without the peer', async () => {
  const before = await visit();
  await node.kill('caddy');
  await node.start('caddy');
  await expect.poll(() => visit(), { timeout: 30_000 }).toEqual(before);
});

it("does not replace the certificate of another app's exact host, or of a site that selects its own", async () => {
  await serve({ [SHOP]: '', 'own.shop.covey.test': 'tls internal' });
  const internalRoot = (await storage.root())?.certificate ?? '';
  await expect.poll(() => visit('own', internalRoot), { timeout: 30_000 }).toMatchObject({ body: 'ok' });
  expect(await visit()).toMatchObject({ body: 'ok' });
  await serve({ [SHOP]: 'tls internal' });
  await expect.poll(() => visit('a', internalRoot), { timeout: 30_000 }).toMatchObject({ body: 'ok' });
});

it('obtains a certificate through a hook, despite a wildcard CNAME and unreachable name servers', async () => {
  await dns.update('update add *.hook.covey.test. 60 CNAME ns.covey.test.');
  const hook = join(state, 'hook');
  const script = `#!/bin/sh
case $1 in add) change="add $3. $6";; remove) change="delete $3.";; *) exit 0;; esac
knsupdate <<END
server ${dns.address} ${dns.port}
zone $2.
key hmac-sha256:$TSIG_KEY $TSIG_SECRET
update $change $4 "$5"
send
END
`;
  await writeFile(hook, script, { mode: 0o755 });
  const provider = createHookProvider(dns.zone, hook, dns.credentials);
  const down = `127.0.0.1:${await freePort()}`;
  const { failure } = await ensure('*.hook.covey.test', { provider, nameServers: [down, dns.server, down] });
  expect(failure).toBeUndefined();
  expect(await storage.certificates(['*.hook.covey.test'])).toHaveLength(1);
});

it('reports a wrong TSIG key as a failure of the provider, without the key', async () => {
  const credentials = { ...dns.credentials, TSIG_SECRET: btoa('a wrong secret of some length') };
  const provider = createRfc2136Provider(dns.zone, parseDnsServer(dns.server), credentials);
  const { failure } = await ensure('*.key.covey.test', { provider });
  expect(failure).toEqual({ cause: 'provider', detail: expect.stringContaining('covey.test') });
  expect(failure?.detail).not.toContain(credentials.TSIG_SECRET);
});

it('stops lego and removes the record if the job is aborted', async () => {
  const stop = new AbortController();
  const running = ensure('*.stop.covey.test', {
    until: stop.signal,
    nameServers: [`127.0.0.1:${await freePort()}`],
  });
  const records = () => dns.query('_acme-challenge.stop.covey.test', 'TXT');
  await expect.poll(records, { timeout: 30_000 }).toHaveLength(1);
  stop.abort();
  expect(await running).toMatchObject({ isOrdering: false, issued: [] });
  expect(await records()).toEqual([]);
});

it("waits for a name server that lags behind, and reports the CA's error if the CA uses it", async () => {
  const other = await startLoopbackDnsServer();
  cleanup.defer(other.remove);
  const record = {
    name: '_acme-challenge.shop.covey.test',
    value: 'foreign',
    servers: [dns.server, other.server],
  };
  await expect(waitForTextRecord(record, signal, { timeoutMs: 100, intervalMs: 20 })).rejects.toThrow(
    `${other.server}: missing`,
  );
  const { failure } = await ensure('*.lag.covey.test', {
    provider: other.provider,
    nameServers: [other.server],
  });
  expect(failure).toEqual({
    cause: 'order',
    detail: expect.stringMatching(/^lego exited with 1.*acme:error:/),
  });
  expect(failure?.detail).not.toContain('[INFO]');
});

it('detects a wildcard that resolves only through a parent wildcard record', async () => {
  const parentOf = (host: string) => zoneWith(dns.provider).findParentWildcard(host, signal);
  await dns.update('update add *.apps.covey.test. 60 A 127.0.0.9');
  expect(await parentOf('*.apps.covey.test')).toBeUndefined();
  expect(await parentOf('*.a.b.apps.covey.test')).toBe('*.apps.covey.test');
  await dns.update('update add *.a.b.apps.covey.test. 60 A 127.0.0.9');
  expect(await parentOf('*.a.b.apps.covey.test')).toBeUndefined();
});
