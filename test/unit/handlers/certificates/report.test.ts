import { expect, it } from 'vitest';
import { statusProblem } from '../../../../src/cluster/status-reasons.ts';
import { dnsOrderSitesOf } from '../../../../src/handlers/certificates/dns-orders/sites.ts';
import { dnsOrderKey, parseDnsOrderState } from '../../../../src/handlers/certificates/dns-orders/state.ts';
import type { ChallengeZone } from '../../../../src/handlers/certificates/dns-orders/zones.ts';
import {
  certificateProblemSource,
  dnsOrderProblems,
  withDnsOrderFixes,
} from '../../../../src/handlers/certificates/problems.ts';
import {
  retryCertificatesHandler,
  retryOrdersHandler,
  servedCertificatesHandler,
  siteCertificatesHandler,
} from '../../../../src/handlers/certificates/report.ts';
import { DAY_MS } from '../../../../src/lib/durations.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { fakePeers } from '../../../support/peers.ts';
import { recordOnFirstNode } from '../../../support/records.ts';
import { callAs, foreignApps, guardedCluster, ownApp } from '../../../support/tenants.ts';

const call = { signal: new AbortController().signal, caller: { name: 'anna', role: 'admin' } } as const;
const tomorrow = Date.now() + DAY_MS;

const record = (master: string, domains: string[]) =>
  JSON.stringify({
    ...recordOnFirstNode('app'),
    master,
    domains,
    caddyfile: `${domains.join(', ')} {\nrespond x\n}`,
  });

function setUp(): Parameters<typeof siteCertificatesHandler>[0] {
  const hosts = ['a.example.com', '*.a.example.com', '*.b.example.com', '*.c.example.com', '*.example.org'];
  const memory = fakeMemory({
    records: { shop: record('n1', hosts), wiki: record('n2', ['wiki.example.com']) },
  });
  const kv = fakeKv();
  const fail = (host: string, cause: string) =>
    kv.write(
      dnsOrderKey(host),
      JSON.stringify({ retryAt: tomorrow, failure: { cause, detail: 'hook output' } }),
    );
  fail('*.a.example.com', 'rate-limit');
  fail('*.b.example.com', 'provider');
  const served = servedCertificatesHandler({
    node: 'n1',
    view: memory.view,
    probe: async (host) =>
      host.endsWith('a.example.com') ? { issuer: 'CA', issuedAt: 0, expiresAt: tomorrow } : null,
  });
  return {
    kv,
    memory,
    timeouts: { acknowledge: 1, hold: 1, observe: 1, examine: 1, undo: 1 },
    peer: fakePeers({
      ServedCertificates: (node, { app = '' }) =>
        node === 'n1' ? served({ app }, call) : Promise.reject(new CoveyError('unavailable', 'No route.')),
    }),
    orders: (view) =>
      dnsOrderSitesOf(view, [{ name: 'example.com' } as ChallengeZone], false)
        .filter(({ host }) => host.startsWith('*') || kv.entries.has(dnsOrderKey(host)))
        .map((site) => ({
          ...site,
          index: 0,
          state: parseDnsOrderState(kv.entries.get(dnsOrderKey(site.host))),
        })),
  };
}

it('lists the state of each host, also if a master is unreachable', async () => {
  const { certificates } = await siteCertificatesHandler(setUp())({ app: '' }, call);
  expect(certificates).toMatchObject([
    { host: 'a.example.com', state: 'valid', issuer: 'CA', expiresAt: tomorrow, problem: '' },
    { host: '*.a.example.com', state: 'not-renewed' },
    { host: '*.b.example.com', state: 'failed', detail: 'hook output', retryAt: tomorrow },
    { host: '*.c.example.com', state: 'pending', dnsChallenge: true },
    { host: '*.example.org', state: 'on-demand' },
    { app: 'wiki', state: 'unknown', detail: 'No route.' },
  ]);
});

it('rejects an unknown app', async () => {
  await expect(siteCertificatesHandler(setUp())({ app: 'none' }, call)).rejects.toMatchObject({
    code: 'not-found',
  });
});

it('a retry cancels a backoff, but not a rate limit', async () => {
  const deps = setUp();
  expect(await retryCertificatesHandler(deps)({ app: 'shop' }, call)).toEqual({
    hosts: ['*.b.example.com'],
    rateLimited: ['*.a.example.com'],
  });
  expect(deps.orders(deps.memory.view()).map(({ state }) => state.retryAt)).toEqual([tomorrow, 0, 0]);
});

it("a failed order is a status problem of its app, without the provider's output", () => {
  const { orders, memory } = setUp();
  const problems = dnsOrderProblems(orders(memory.view()));
  expect(problems).toMatchObject([
    { reason: 'certificate-order-failed', app: 'shop', subject: '*.a.example.com' },
    { message: expect.stringContaining('DNS provider') },
  ]);
  expect(JSON.stringify(problems)).not.toContain('hook output');
});

it("status points to Caddy's log only for a host without a failed DNS challenge", () => {
  const { orders, memory } = setUp();
  const problems = ['*.b.example.com', 'a.example.com'].map((subject) =>
    statusProblem('certificate-missing', {
      app: 'shop',
      subject,
      message: 'It is missing.',
      fix: 'Read the log.',
    }),
  );
  expect(withDnsOrderFixes(problems, orders(memory.view())).map(({ fix }) => fix)).toEqual([
    'Run `covey domain certificates shop` for details.',
    'Read the log.',
  ]);
});

it("a tenant sees only their own certificates, without the provider's output", async () => {
  const certificates = [ownApp, ...foreignApps].map((app) => ({ app, detail: 'hook output' }));
  const cluster = guardedCluster({ SiteCertificates: { certificates } });
  expect(await callAs('agency', cluster, 'SiteCertificates', { app: '' })).toEqual([
    { certificates: [{ app: ownApp, detail: '' }] },
  ]);
});

function setUpWaiting(rest: Parameters<typeof fakeMemory>[0] = {}) {
  const memory = fakeMemory({
    nodes: [{ name: 'n1', reachable: true }],
    records: {
      shop: record('n1', ['new.example.com', 'bad.example.com']),
      wiki: record('n2', ['wiki.example.com']),
    },
    waitingOrders: {
      n1: [
        { host: 'new.example.com', dns: 'it has no A or AAAA record', error: '', orderAt: tomorrow },
        { host: 'bad.example.com', dns: '', error: 'CAA forbids it', orderAt: tomorrow },
      ],
    },
    ...rest,
  });
  const peer = fakePeers({
    ServedCertificates: async () => ({ certificates: [] }),
    RetryOrders: async (node) => ({ hosts: [`host of ${node}`], rateLimited: [] }),
  });
  return { ...setUp(), memory, peer };
}

it("lists a host that is waiting for DNS, and the CA's error for a failed order", async () => {
  const { certificates } = await siteCertificatesHandler(setUpWaiting())({ app: 'shop' }, call);
  expect(certificates).toMatchObject([
    { state: 'waiting-for-dns', problem: expect.stringContaining('no A or AAAA record') },
    { state: 'failed', detail: 'CAA forbids it', retryAt: tomorrow },
  ]);
});

it.each([
  ['the served certificate', tomorrow, true],
  ['a certificate that Caddy has replaced', tomorrow - DAY_MS, false],
])('if the peer has ordered %s of a host, `dnsChallenge` reflects that', async (_, expiresAt, expected) => {
  const deps = setUp();
  const issued = [{ node: 'n1', issuer: 'ca', at: 0, renewAt: 0, expiresAt }];
  await deps.kv.cas(dnsOrderKey('a.example.com'), JSON.stringify({ issued }), 0);
  const { certificates = [] } = await siteCertificatesHandler(deps)({ app: 'shop' }, call);
  expect([certificates[0]?.state, certificates[0]?.dnsChallenge ?? false]).toEqual(['valid', expected]);
});

it('lists both causes if both challenges of a host fail, and retries the host once', async () => {
  const peer = fakePeers({
    ServedCertificates: async () => ({ certificates: [] }),
    RetryOrders: async () => ({ hosts: ['bad.example.com'], rateLimited: [] }),
  });
  const deps = { ...setUpWaiting(), peer };
  const failure = { cause: 'provider', detail: 'Wrong key.' };
  await deps.kv.cas(dnsOrderKey('bad.example.com'), JSON.stringify({ retryAt: tomorrow, failure }), 0);
  const { certificates = [] } = await siteCertificatesHandler(deps)({ app: 'shop' }, call);
  expect(certificates[1]).toMatchObject({
    state: 'failed',
    problem: expect.stringMatching(/with a DNS challenge: .*DNS provider.*the order at the CA failed/),
    detail: 'Wrong key. CAA forbids it',
  });
  expect((await retryCertificatesHandler(deps)({ app: 'shop' }, call)).hosts).toEqual(['bad.example.com']);
});

it.each([
  ['', ['new.example.com', 'bad.example.com']],
  ['wiki', []],
])('a master retries only the hosts of its own apps for the app name %j', async (app, expected) => {
  const retry = async (hosts: readonly string[]) => ({ hosts: [...hosts], rateLimited: [] });
  const handler = retryOrdersHandler({ node: 'n1', view: setUpWaiting().memory.view, retry });
  expect((await handler({ app }, call)).hosts).toEqual(expected);
});

it('a retry calls only the masters that have waiting orders', async () => {
  expect(await retryCertificatesHandler(setUpWaiting())({ app: '' }, call)).toEqual({
    hosts: ['host of n1'],
    rateLimited: [],
  });
});

it.each([
  ['certificate-waiting-for-dns', []],
  ['certificate-missing', [{ app: 'shop', host: 'new.example.com', expiresAt: 0 }]],
])('status reports a host that is waiting for DNS once, as %s', (reason, faulty) => {
  const { memory } = setUpWaiting({ faultyCertificates: { n1: faulty } });
  const cluster = { memory, view: memory.view(), apps: [], nodes: memory.nodes(), now: 0 };
  expect(certificateProblemSource(cluster).flat()).toMatchObject([
    { reason, app: 'shop', subject: 'new.example.com', message: expect.stringContaining('waiting for DNS') },
  ]);
});
