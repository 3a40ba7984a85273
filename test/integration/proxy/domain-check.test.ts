import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer as createHttpServer, type RequestListener } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type DnsServer, startDnsServer } from '../../../lab/dns-server.ts';
import {
  servedCertificatesHandler,
  siteCertificatesHandler,
} from '../../../src/handlers/certificates/report.ts';
import { probeServedCertificate } from '../../../src/handlers/certificates/served.ts';
import { checkDomainHandler, probeSiteHandler } from '../../../src/handlers/sites/domains/check-handler.ts';
import { createDomainResolver } from '../../../src/handlers/sites/domains/resolver.ts';
import { createSiteProbe } from '../../../src/handlers/sites/probe.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { connectToPort } from '../../../src/lib/tcp-port.ts';
import { probeArrival, withArrivalRoute } from '../../../src/proxy/arrival-probe.ts';
import { createSiteCa } from '../../support/certificates.ts';
import { fakeKv } from '../../support/fake-kv.ts';
import { freePort } from '../../support/free-port.ts';
import { fakeMemory } from '../../support/memory.ts';
import { fakePeers } from '../../support/peers.ts';
import { recordOnFirstNode } from '../../support/records.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream } from './upstream.ts';

/** The addresses in DNS. `forwards` maps their ports to the loopback ports of the test's servers. */
const [NODE, NAT, CDN, FIREWALLED, OLD_SERVER] = ['127.0.0.2', '127.0.0.3', '127.0.0.4', '127.0.0.5', '::1'];
const forwards = new Map<string, number>();
const HOST = 'shop.covey.test';

const call = { signal: new AbortController().signal, caller: { name: 'anna', role: 'admin' } } as const;
const cleanup = new AsyncDisposableStack();
let node: Node;
let dns: DnsServer;
let memory: ReturnType<typeof fakeMemory>;
let respondAsCdn: RequestListener;

async function listen(address: string, port: number, server: Server): Promise<void> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => void server.close());
  forwards.set(`${address} ${port}`, (server.address() as AddressInfo).port);
}

const recordOf = (host: string, directive: string) =>
  JSON.stringify({
    ...recordOnFirstNode(host),
    domains: [host],
    urls: `https://${host}`,
    caddyfile: `https://${host} {\n\t${directive}\n}`,
  });

const orders: NonNullable<Parameters<typeof startNode>[0]>['orders'] = {
  restrict: async (config) => withArrivalRoute(config, 'n1'),
  previewWildcards: () => [],
};

/** Forwards a request to the node's port 80, as a proxy that terminates TLS. */
const forwardToNode: RequestListener = async ({ url }, response) => {
  const { status, headers, body } = await node.visit(HOST, url);
  response.writeHead(status, headers).end(body);
};

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-domain-check-'));
  cleanup.defer(() => rm(state, { recursive: true }));
  [node, dns] = await Promise.all([
    startNode({ orders }).then((started) => cleanup.adopt(started, () => started.dispose())),
    startDnsServer({ loopbackPort: await freePort() }).then((started) =>
      cleanup.adopt(started, started.remove),
    ),
  ]);
  const upstream = cleanup.adopt(await httpUpstream('shop'), (started) => void started.close());
  memory = fakeMemory({
    nodes: [
      {
        name: 'n1',
        reachable: true,
        containers: ['shop', 'down', 'loop', 'wild'].map((app) => ({ app, state: 'running' })),
      },
    ],
    maintenance: ['closed'],
    records: {
      shop: recordOf(HOST, `reverse_proxy ${upstream.address}`),
      down: recordOf('down.covey.test', `rewrite * /down\n\treverse_proxy ${upstream.address}`),
      loop: recordOf('loop.covey.test', 'redir https://loop.covey.test/'),
      closed: recordOf('closed.covey.test', 'respond ok'),
      wild: recordOf('*.wild.covey.test', 'respond ok'),
    },
  });
  const view = { ...memory.view(), members: [{ name: 'n1', address: node.address }] };
  expect(await nodeApplier('n1', node, state).apply(view, AbortSignal.timeout(120_000))).toEqual([]);
  for (const port of [80, 443])
    for (const address of [NODE, NAT]) forwards.set(`${address} ${port}`, await node.port(port));
  forwards.set(`${FIREWALLED} 80`, await node.port(80));
  const { certificate: cert, key } = await (await createSiteCa()).certificate(HOST);
  const cdn: RequestListener = (request, response) =>
    respondAsCdn(request, response.setHeader('cf-ray', '1'));
  await listen(CDN, 80, createHttpServer(cdn));
  await listen(CDN, 443, createHttpsServer({ cert, key }, cdn));
  await listen(
    OLD_SERVER,
    80,
    createHttpServer((_, response) => response.end('secret')),
  );
  await vi.waitFor(async () => {
    const { certificates = [] } = await siteCertificates({ app: '' }, call);
    expect(certificates.filter(({ expiresAt }) => !expiresAt)).toEqual([]);
  }, 30_000);
});
afterAll(() => cleanup.disposeAsync());

const caddyLink = (scheme: string) => join(node.run, `../haproxy/caddy-${scheme}.sock`);

const peer = fakePeers({
  ProbeSite: (_, { url = '' }) => {
    const probe = createSiteProbe(
      {
        run: node.run,
        caddyHttp: caddyLink('http'),
        caddyHttps: caddyLink('https'),
      },
      () => 'key',
    );
    return probeSiteHandler(memory, probe)({ url }, call);
  },
  ServedCertificates: (_, { app = '' }) =>
    servedCertificatesHandler({
      node: 'n1',
      view: memory.view,
      probe: (host, signal) =>
        probeServedCertificate({ directory: node.run, link: caddyLink('https') }, host, signal),
    })({ app }, call),
});

const siteCertificates: ReturnType<typeof siteCertificatesHandler> = (request) => {
  const timeouts = { acknowledge: 1, hold: 1, observe: 1, examine: 1, undo: 1 };
  return siteCertificatesHandler({ kv: fakeKv(), peer, memory, timeouts, orders: () => [] })(request, call);
};

/** Replaces the host's records, each given as `TYPE VALUE`, and checks the host. */
async function check(host: string, records: string[], internalCa = true) {
  await dns.update(`update delete ${host}.`, ...records.map((record) => `update add ${host}. 60 ${record}`));
  const reply = await checkDomainHandler({
    node: 'n1',
    memory,
    peer,
    siteCertificates,
    logger: createLogger({ level: 'silent' }),
    resolver: createDomainResolver(dns.server),
    addresses: () => ({
      nodes: new Map([NODE, FIREWALLED].map((address) => [address, 'n1'])),
      recommended: [NODE],
      proxies: [],
    }),
    issuer: () => ({ internalCa, acme: {} }),
    expectsProxyHeader: () => false,
    localAddresses: () => [],
    arrivalIds: () => ['n1'],
    probeArrival: (target, signal) => {
      const portOf = (port: number) => forwards.get(`${target.address} ${port}`) ?? 0;
      const ports = { http: portOf(80), https: portOf(443) };
      return probeArrival({ ...target, address: '127.0.0.1', ports }, signal);
    },
    connect: async (address, port, signal) => {
      const forwarded = forwards.get(`${address} ${port}`);
      return forwarded ? await connectToPort('127.0.0.1', forwarded, signal) : { state: 'timeout' };
    },
  })({ host }, call);
  const { steps = [], failedStep } = reply;
  const states = steps.map(({ name, state }) => `${name} ${state}`).join(', ');
  return { reply, states, failed: steps.find(({ name }) => name === failedStep) };
}

it.each([
  [HOST, NODE],
  [HOST, NAT],
  ['*.wild.covey.test', NODE],
])('every step passes for %s at %s', async (host, address) => {
  expect((await check(host, [`A ${address}`])).states).toBe(
    'dns ok, caa skipped, cdn skipped, ports ok, certificate ok, route ok, container ok',
  );
});

it.each([
  [HOST, [], 'dns', 'has no DNS record'],
  [HOST, [`A ${NODE}`, `AAAA ${OLD_SERVER}`], 'dns', 'also has the AAAA record ::1'],
  [HOST, [`AAAA ${OLD_SERVER}`], 'dns', 'a server other than this cluster'],
  [HOST, [`A ${NODE}`, `A ${FIREWALLED}`], 'ports', `Port 443 of ${FIREWALLED} (n1) does not respond`],
  ['new.covey.test', [`A ${NODE}`], 'route', 'No app serves'],
  ['closed.covey.test', [`A ${NODE}`], 'route', 'maintenance mode'],
  ['down.covey.test', [`A ${NODE}`], 'container', 'HTTP 503'],
  ['loop.covey.test', [`A ${NODE}`], 'container', 'redirects to itself'],
])('%s with the records %j first fails at %s, with "%s"', async (host, records, name, text) => {
  const { failed, reply } = await check(host, records);
  expect(failed).toMatchObject({ name, message: expect.stringContaining(text) });
  expect(JSON.stringify(reply)).not.toContain('secret');
});

it("applies the parent's CAA records, unless the host has its own", async () => {
  await dns.update('update add covey.test. 60 CAA 0 issue "ca.example"');
  expect((await check(HOST, [`A ${NODE}`], false)).failed).toMatchObject({
    name: 'caa',
    message: expect.stringContaining('of covey.test allow only ca.example'),
  });
  const own = [`A ${NODE}`, 'CAA 0 issue "letsencrypt.org"'];
  expect((await check(HOST, own, false)).states).toContain('caa ok');
  expect((await check(HOST, [...own, 'CAA 128 future "x"'], false)).states).toContain('caa failed');
});

it('reports the redirect loop of a CDN that connects over plain HTTP', async () => {
  respondAsCdn = forwardToNode;
  expect((await check(HOST, [`A ${CDN}`])).failed).toMatchObject({
    name: 'cdn',
    message: expect.stringContaining('Cloudflare returns a redirect loop'),
    fix: expect.stringContaining('edge.trusted'),
  });
});

it.each([502, 520, 521, 522, 523, 524, 525, 526, 530])('reports the status %d of a CDN', async (status) => {
  respondAsCdn = (_, response) => response.writeHead(status).end();
  expect((await check(HOST, [`A ${CDN}`])).failed).toMatchObject({
    name: 'cdn',
    message: expect.stringContaining(`HTTP ${status}`),
  });
});

it("behind a working CDN or tunnel, tests no node's port and only warns about CAA", async () => {
  respondAsCdn = (request, response) =>
    request.url === '/' ? response.end() : forwardToNode(request, response);
  const { reply, states } = await check(HOST, [`A ${CDN}`, 'CAA 0 issue ";"'], false);
  expect(states).toMatch(/caa warning, cdn warning, ports ok, certificate ok, route ok, container ok$/);
  expect(reply).toMatchObject({ failedStep: '', ports: [{ address: CDN }, { address: CDN }] });
});

it.each([
  [200, 'cdn failed'],
  [403, 'cdn warning'],
])('a CDN that responds with %d without reaching the cluster gives "%s"', async (status, expected) => {
  respondAsCdn = (_, response) => response.writeHead(status).end();
  expect((await check(HOST, [`A ${CDN}`])).states).toContain(expected);
});

it('recognizes a proxy without the header of a known CDN', async () => {
  respondAsCdn = (request, response) => {
    response.removeHeader('cf-ray');
    forwardToNode(request, response);
  };
  expect((await check(HOST, [`A ${CDN}`])).failed?.message).toContain(
    `The proxy at ${CDN} returns a redirect loop`,
  );
});

it('reports a CDN that has no certificate for the host', async () => {
  respondAsCdn = (_, response) => response.end();
  expect((await check('loop.covey.test', [`A ${CDN}`])).failed).toMatchObject({
    name: 'cdn',
    message: 'Cloudflare has no valid certificate for loop.covey.test.',
  });
});
