import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createDnsOrders } from '../../../../../src/handlers/certificates/dns-orders/dns-orders.ts';
import type { LegoOrder } from '../../../../../src/handlers/certificates/dns-orders/lego.ts';
import {
  type DnsOrderDeps,
  ensureDnsCertificate,
} from '../../../../../src/handlers/certificates/dns-orders/order.ts';
import type { DnsOrderSite } from '../../../../../src/handlers/certificates/dns-orders/sites.ts';
import {
  dnsOrderKey,
  parseDnsOrderState,
} from '../../../../../src/handlers/certificates/dns-orders/state.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../src/lib/durations.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { createWatched } from '../../../../../src/lib/watched.ts';
import { openCaddyStorage } from '../../../../../src/proxy/certificates/storage.ts';
import { createSiteCa } from '../../../../support/certificates.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { recordOnFirstNode, viewOfRecords } from '../../../../support/records.ts';

const HOST = '*.shop.example.com';
const ca = await createSiteCa();
const failed = (message: string) => new CoveyError('failed', message);

async function setUp() {
  const dir = await mkdtemp(join(tmpdir(), 'covey-wildcard-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const clock = { now: Date.now() };
  const kv = fakeKv();
  const issue = () => ca.certificate('shop', { age: Date.now() - clock.now });
  const order = vi.fn((_order: LegoOrder, _signal: AbortSignal) => issue());
  const zone = {
    name: 'example.com',
    version: '1',
    server: '',
    findParentWildcard: vi.fn(),
    addText: vi.fn(),
    removeText: vi.fn(),
  };
  const site: DnsOrderSite = { app: 'shop', master: 'n1', owner: undefined, host: HOST, zone };
  const storageOf = (node: string) => openCaddyStorage(join(dir, node));
  const depsOf = (node: string): DnsOrderDeps => ({
    config: { node, state: dir, acme: { ca: 'https://127.0.0.1:9/dir', nameServers: ['127.0.0.1:9'] } },
    kv,
    storage: storageOf(node),
    fetchCertificates: async (from, hosts) => {
      const found = await storageOf(from).certificates(hosts);
      return Promise.all(
        found.map(async (each) => ({ ...each, outcome: await storageOf(node).store(each) })),
      );
    },
    tenantDomains: async (tenant) => (tenant === 'agency' ? ['*.example.com'] : ['shop.example.com']),
    reload: () => undefined,
    logger: createLogger({ level: 'silent' }),
    now: () => clock.now,
    order,
  });
  return {
    clock,
    kv,
    order,
    issue,
    zone,
    site,
    depsOf,
    ensure: (node = 'n1', signal = new AbortController().signal) =>
      ensureDnsCertificate(depsOf(node), site, signal),
    state: () => parseDnsOrderState(kv.entries.get(dnsOrderKey(HOST))),
    stored: (node: string) => storageOf(node).certificates([HOST]),
    loseStorage: () => rm(join(dir, 'n1'), { recursive: true, force: true }),
  };
}

it('orders once, and again when a third of the lifetime is left', async () => {
  const { ensure, order, clock, stored, state } = await setUp();
  await ensure();
  const first = await stored('n1');
  const renewAt = await ensure();
  expect((renewAt - clock.now) / (730 * DAY_MS)).toBeCloseTo(2 / 3);
  expect(order).toHaveBeenCalledExactlyOnceWith(
    expect.objectContaining({ email: 'hostmaster@example.com' }),
    expect.anything(),
  );
  clock.now = renewAt;
  await ensure();
  expect(await stored('n1')).not.toEqual(first);
  expect(state()).toMatchObject({ attempts: 0, isOrdering: false, issued: [{}, {}] });
});

it('doubles the delay after each failure up to 6 hours, also for another node', async () => {
  const { ensure, order, clock } = await setUp();
  order.mockRejectedValue(failed('The CA is down.'));
  for (const minutes of [5, 10, 20, 40, 80, 160, 320, 360]) {
    const next = clock.now + minutes * MINUTE_MS;
    expect([await ensure(), await ensure(), await ensure('n2')]).toEqual([next, next, next]);
    clock.now = next;
  }
  expect(order).toHaveBeenCalledTimes(8);
});

it('retries at once after the DNS settings have changed, and clears the failure', async () => {
  const { ensure, order, zone, state } = await setUp();
  order.mockRejectedValueOnce(failed('Wrong key.'));
  await ensure();
  expect(state().failure).toEqual({ cause: 'order', detail: 'Wrong key.' });
  zone.version = '2';
  await ensure();
  expect(state().failure).toBeUndefined();
});

it.each([
  ['retry after 2030-01-02 06:00:00 UTC: see the docs', 30],
  ['retry after 2030-01-01T10:00:00Z', 10],
  ['retry after 2099-01-01 00:00:00 UTC', 168],
  ['too many orders', 3],
])('after the rate limit "%s", waits %d hours even if the settings change', async (text, hours) => {
  const { ensure, order, zone, clock } = await setUp();
  clock.now = Date.parse('2030-01-01T00:00:00Z');
  order.mockRejectedValue(failed(`429 :: urn:ietf:params:acme:error:rateLimited :: ${text}`));
  await ensure();
  zone.version = '2';
  expect(await ensure()).toBe(clock.now + hours * HOUR_MS);
  expect(order).toHaveBeenCalledOnce();
});

it('stops ordering for a week after three certificates were lost', async () => {
  const { ensure, order, loseStorage, state, clock } = await setUp();
  for (let round = 0; round < 5; round++) {
    await ensure();
    await loseStorage();
  }
  expect(order).toHaveBeenCalledTimes(3);
  expect(state()).toMatchObject({ failure: { cause: 'rate-limit' }, retryAt: clock.now + 7 * DAY_MS });
});

it('backs off if a new certificate is already due for renewal', async () => {
  const { ensure, order, state } = await setUp();
  order.mockImplementation(() => ca.certificate('shop', { age: 700 * DAY_MS }));
  await ensure();
  await ensure();
  expect(order).toHaveBeenCalledOnce();
  expect(state().failure?.detail).toContain('Check the clock of n1');
});

it("a second master waits for the first one's order and copies its certificate", async () => {
  const { ensure, order, issue, stored, clock } = await setUp();
  order.mockImplementationOnce(async () => {
    clock.now += 10 * MINUTE_MS;
    await ensure('n2');
    return issue();
  });
  await ensure();
  await ensure('n2');
  expect(await stored('n2')).toHaveLength(1);
  expect(order).toHaveBeenCalledOnce();
});

it.each([
  ['agency', 1, undefined],
  ['other', 0, 'not-allowed'],
])("for the tenant %s, places %d orders according to the tenant's domains", async (owner, count, cause) => {
  const { ensure, order, site, state } = await setUp();
  site.owner = owner;
  await ensure();
  expect(order).toHaveBeenCalledTimes(count);
  expect(state().failure?.cause).toBe(cause);
});

it('orders nothing if the challenge would hide a parent wildcard record', async () => {
  const { ensure, order, zone, state } = await setUp();
  zone.findParentWildcard.mockResolvedValue('*.example.com');
  await ensure();
  expect(order).not.toHaveBeenCalled();
  expect(state().failure).toEqual({
    cause: 'parent-wildcard',
    detail: expect.stringContaining('Add DNS records'),
  });
});

it('orders nothing if Consul accepts no write', async () => {
  const { ensure, order, kv } = await setUp();
  kv.cas = () => Promise.reject(new CoveyError('unavailable', 'No leader.'));
  await expect(ensure()).rejects.toMatchObject({ code: 'unavailable' });
  expect(order).not.toHaveBeenCalled();
});

it('removes the TXT record of a failed attempt once the provider works again', async () => {
  const { ensure, order, issue, zone, state, clock } = await setUp();
  order.mockImplementationOnce(({ present }, signal) => present('value', signal).then(issue));
  zone.addText.mockRejectedValueOnce(failed('The provider timed out.'));
  zone.removeText.mockRejectedValueOnce(failed('The provider is down.'));
  clock.now = await ensure();
  expect(state()).toMatchObject({ challenges: ['value'], failure: { cause: 'provider' } });
  await ensure('n2');
  expect(zone.removeText).toHaveBeenNthCalledWith(
    2,
    '_acme-challenge.shop.example.com',
    'value',
    expect.anything(),
  );
  expect(state().challenges).toEqual([]);
});

it('an interrupted order removes its TXT record and is not reported as a failure', async () => {
  const { ensure, order, issue, zone, state, clock } = await setUp();
  const stop = new AbortController();
  order.mockImplementationOnce(({ present }, signal) => present('value', signal).then(issue));
  zone.addText.mockImplementation(() => stop.abort());
  zone.removeText.mockImplementation((_name, _value, signal) => signal.throwIfAborted());
  await ensure('n1', stop.signal);
  expect(state()).toMatchObject({ challenges: [], isOrdering: false, retryAt: clock.now + MINUTE_MS });
  expect(state().failure).toBeUndefined();
});

it('an unreadable state in Consul does not prevent an order', async () => {
  const { ensure, kv, stored } = await setUp();
  kv.write(dnsOrderKey(HOST), '{');
  await ensure();
  expect(await stored('n1')).toHaveLength(1);
});

it('only the master has a job, which renews when due, and the state of an unused wildcard is removed', async () => {
  const { depsOf, zone, kv, clock, order, state } = await setUp();
  const { signal } = new AbortController();
  kv.watch = async function* (prefix) {
    yield { index: 1, entries: await kv.list(prefix) };
  };
  const wildcards = createDnsOrders({
    ...depsOf('n1'),
    acme: createWatched(depsOf('n1').config.acme),
    storage: openCaddyStorage(join(depsOf('n1').config.state, 'n1')),
    zones: createWatched([zone]),
    missing: createWatched(new Map()),
    internalCa: false,
  });
  const shop = { ...recordOnFirstNode('shop'), domains: [HOST], caddyfile: `${HOST} {\nrespond x\n}` };
  /** Runs the due jobs, and returns their number. */
  const runDue = async (changes: object = {}) => {
    await wildcards.watch(signal);
    const jobs = await wildcards.jobKind.jobs(viewOfRecords(new Map([['shop', { ...shop, ...changes }]])));
    return (await Promise.all(jobs.filter(({ due }) => due <= clock.now).map(({ run }) => run(signal))))
      .length;
  };
  expect(await runDue({ master: 'n2' })).toBe(0);
  expect([await runDue(), await runDue(), await runDue()]).toEqual([1, 1, 0]);
  expect(order).toHaveBeenCalledOnce();
  clock.now = state().issued[0]?.renewAt ?? 0;
  await runDue();
  expect(order).toHaveBeenCalledTimes(2);
  expect(await runDue({ caddyfile: '' })).toBe(0);
  clock.now += 800 * DAY_MS;
  await runDue({ caddyfile: '' });
  expect(kv.entries.size).toBe(0);
});
