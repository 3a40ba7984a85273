import { expect, test } from 'vitest';
import type { CertificateStatus } from '../../../../../src/generated/covey/v1/CertificateStatus.ts';
import type { NodeStatus } from '../../../../../src/generated/covey/v1/NodeStatus.ts';
import { mayProbeAddress } from '../../../../../src/handlers/sites/domains/address-probes.ts';
import { checkDomainHandler } from '../../../../../src/handlers/sites/domains/check-handler.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import type { Caller } from '../../../../../src/rpc/handler.ts';
import { fakeMemory, type MemoryState } from '../../../../support/memory.ts';
import { fakePeers } from '../../../../support/peers.ts';
import { recordOnFirstNode } from '../../../../support/records.ts';

const [OWN_ADDRESS, OTHER_NODE, FOREIGN] = ['127.0.0.1', '127.0.0.2', '127.0.0.9'];
const admin: Caller = { name: 'anna', role: 'admin' };
const viewer: Caller = { name: 'vera', role: 'viewer' };
const tenant = { name: 'agency', role: 'tenant', tenant: { name: 'agency' } } as Caller;

const record = (site: string, fields: object) =>
  JSON.stringify({
    ...recordOnFirstNode('app'),
    urls: `https://${site}`,
    caddyfile: `https://${site} {\nreverse_proxy web-1:80\n}`,
    ct: { web: 'web-1' },
    ...fields,
  });

const master = (state = 'running'): NodeStatus => ({
  name: 'n1',
  reachable: true,
  containers: [{ app: 'shop', name: 'web-1', service: 'web', state }],
});

interface Scenario extends MemoryState {
  caller?: Caller;
  addresses?: string[];
  fields?: object;
  certificate?: CertificateStatus;
  /** The master's response to `ProbeSite`. */
  origin?: object;
  /** The managed zones of a cluster that uses a public CA. */
  dnsZones?: string[];
}

/** Runs a check in which no connection is made, and every port times out. */
async function check(host: string, scenario: Scenario = {}) {
  const { caller = admin, addresses = [OWN_ADDRESS], origin = { state: 'passed', cause: '' } } = scenario;
  const records = {
    shop: record('shop.test', { owner: 'agency', ...scenario.fields }),
    admin: record('shop.test/admin', {}),
    bank: record('bank.test', { owner: 'rival' }),
    wild: record('*.wild.test', {}),
  };
  const connected: string[] = [];
  const probed: unknown[] = [];
  const handler = checkDomainHandler({
    node: 'n1',
    logger: createLogger({ level: 'silent' }),
    memory: fakeMemory({ nodes: [master()], records, ...scenario }),
    resolver: { addresses: async () => addresses, caa: async () => [] },
    addresses: () => ({
      nodes: new Map([
        [OWN_ADDRESS, 'n1'],
        [OTHER_NODE, 'n2'],
      ]),
      recommended: [OWN_ADDRESS],
      proxies: [],
    }),
    issuer: () => ({ internalCa: !scenario.dnsZones, acme: {}, dnsZones: scenario.dnsZones ?? [] }),
    localAddresses: () => [],
    expectsProxyHeader: () => false,
    connect: async (address) => {
      connected.push(address);
      return { state: 'timeout' };
    },
    probeArrival: async ({ address }) => {
      connected.push(address);
      return { kind: 'silent' };
    },
    arrivalIds: () => [],
    siteCertificates: async () => ({
      certificates: [
        { host: 'shop.test', state: 'valid', issuer: 'CA', ...scenario.certificate },
        { host: '*.wild.test', state: 'on-demand' },
      ],
    }),
    peer: fakePeers({
      ProbeSite: async (_, { url }) => {
        probed.push(url);
        if (origin instanceof Error) throw origin;
        return origin;
      },
    }),
  });
  const reply = await handler({ host }, { caller, signal: new AbortController().signal });
  const step = (name = reply.failedStep) => reply.steps?.find((each) => each.name === name);
  return { ...reply, step, connected, probed };
}

const http503 = { state: 'failed', cause: 'HTTP 503' };
const failingSites = { n1: [{ app: 'shop', urls: [{ url: 'https://shop.test/', cause: 'HTTP 500' }] }] };

test.each<[string, string, Scenario]>([
  ['dns', 'has no DNS record', { addresses: [], origin: http503 }],
  ['ports', 'Port 443 of 127.0.0.2 (n2) does not respond from n1', { addresses: [OTHER_NODE] }],
  ['certificate', 'has no certificate yet', { certificate: { state: 'pending' } }],
  ['certificate', 'has expired', { certificate: { state: 'expired' } }],
  [
    'certificate',
    'is waiting for DNS',
    { certificate: { state: 'waiting-for-dns', problem: 'It is waiting for DNS.' } },
  ],
  ['route', 'n1, is unreachable', { nodes: [{ name: 'n1', reachable: false }] }],
  ['route', 'Caddy is not responding', { origin: { state: 'failed', cause: 'Caddy is unreachable' } }],
  ['route', 'in quarantine', { nodes: [{ ...master(), quarantines: [{ app: 'shop' }] }], origin: http503 }],
  ['container', 'shop is stopped', { fields: { stopped: { by: 'anna', at: 1 } }, origin: http503 }],
  ['container', 'is not running on its master', { nodes: [master('exited')], origin: http503 }],
  ['container', 'HTTP 500', { origin: new CoveyError('failed', 'An older master.'), failingSites }],
])('the first failed step is %s, with "%s"', async (name, text, scenario) => {
  const { step } = await check('shop.test', scenario);
  expect(step()).toMatchObject({
    name,
    message: expect.stringContaining(text),
    fix: expect.stringMatching(/\.$/),
  });
});

test("a node's own address behind NAT is not reported as closed", async () => {
  const { failedStep, step } = await check('shop.test');
  expect([failedStep, step('ports')?.state]).toEqual(['', 'warning']);
});

test('a protected site passes, and the route mentions the protection', async () => {
  const { step } = await check('shop.test', { fields: { protection: [{ site: '*', id: 'a' }] } });
  expect(step('route')).toMatchObject({ state: 'ok', message: expect.stringContaining('protected') });
});

test("a path selects the app, and only the site's own path is requested", async () => {
  const { app, probed } = await check('HTTP://Shop.test./admin/delete?all=1');
  expect([app, probed]).toEqual(['admin', ['https://shop.test/admin']]);
});

test.each(['a.wild.test', '*.wild.test'])(
  'checking %s orders no certificate before DNS is set',
  async (host) => {
    expect(await check(host, { addresses: [] })).toMatchObject({
      app: 'wild',
      failedStep: 'dns',
      probed: [],
    });
  },
);

test.each([
  [[], 'warning', 'covey cluster dns set'],
  [['shop.test'], 'ok', 'which clients on the internet cannot reach'],
])('with the managed zones %j, a private address is %s', async (dnsZones, state, text) => {
  const step = (await check('shop.test', { dnsZones })).step('dns');
  expect(step?.state).toBe(state);
  expect(`${step?.message} ${step?.fix}`).toContain(text);
});

test('a host that no app serves fails at the route', async () => {
  expect((await check('new.test')).step()).toMatchObject({
    name: 'route',
    fix: 'Run `covey domain add APP new.test`.',
  });
});

test.each(['', '127.0.0.1', 'shop.test:8080', 'a b.test', 'a@shop.test', 'shop.test=web', 'a'.repeat(9_000)])(
  'rejects the invalid host %#',
  async (host) => {
    await expect(check(host)).rejects.toMatchObject({ code: 'invalid' });
  },
);

test.each(['bank.test', 'new.test', 'a.wild.test', 'shop.test/admin'])(
  'a tenant cannot check %s',
  async (host) => {
    await expect(check(host, { caller: tenant })).rejects.toMatchObject({
      code: 'not-found',
      message: `None of your apps serves ${host}.`,
    });
  },
);

test.each([
  [tenant, [OWN_ADDRESS]],
  [viewer, [OWN_ADDRESS]],
  [admin, [OWN_ADDRESS, FOREIGN]],
])(
  'for $role, the node connects to an internal address only if the role permits it',
  async (caller, expected) => {
    const { connected, failedStep } = await check('shop.test', { caller, addresses: [OWN_ADDRESS, FOREIGN] });
    expect([[...new Set(connected)], failedStep]).toEqual([expected, 'dns']);
  },
);

test.each([
  ['192.0.2.9', true, true],
  ['2001:db8::9', true, true],
  ['192.0.2.9', false, false],
  ['10.0.0.9', true, false],
  ['::ffff:127.0.0.9', true, false],
  ['64:ff9b::7f00:9', true, false],
  ['fd00::9', true, false],
])('whether a viewer may probe %s, if the host is served (%s), is %s', (address, isServed, expected) => {
  expect(mayProbeAddress(address, viewer, isServed)).toBe(expected);
});
