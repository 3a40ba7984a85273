import { afterAll, beforeAll, expect, test } from 'vitest';
import { createDnsProvider } from '../../../src/handlers/ingress/dns/zones.ts';
import { startLoopbackDnsServer, type TestDnsServer } from '../../support/dns-server.ts';
import { freePort } from '../../support/free-port.ts';

const { signal } = new AbortController();
let dns: TestDnsServer;
beforeAll(async () => {
  dns = await startLoopbackDnsServer();
}, 300_000);
afterAll(() => dns?.remove());

const txt = { name: '_acme-challenge.covey.test', type: 'TXT', ttl: 5 } as const;

test('adds and removes one TXT value with special characters, and leaves the others', async () => {
  const value = 'a "b" \\ é;\nsend';
  await dns.provider.change(
    [
      { ...txt, action: 'add', value },
      { ...txt, action: 'add', value: 'other' },
    ],
    signal,
  );
  expect((await dns.provider.read([txt], signal))[0]?.values.toSorted()).toEqual([value, 'other']);
  for (let i = 0; i < 2; i++) await dns.provider.change([{ ...txt, action: 'remove', value }], signal);
  expect(await dns.query(txt.name, 'TXT')).toEqual(['other']);
});

test('a name that only a wildcard matches has no records', async () => {
  await dns.update('update add *.w.covey.test. 7 A 127.0.0.9');
  const names = ['*.w.covey.test', 'a.w.covey.test', '*.a.w.covey.test'];
  const sets = await dns.provider.read(
    names.map((name) => ({ name, type: 'A' })),
    signal,
  );
  expect(sets.map(({ values }) => values)).toEqual([['127.0.0.9'], [], []]);
});

test('replaces records only if the expected values are current', async () => {
  const set = (...values: string[]) => ({ ...txt, name: 'guard.covey.test', values });
  expect(await dns.provider.replaceIf?.(set(), [set('a=1', 'b')], signal)).toBe(true);
  for (const outdated of [set(), set('a=1'), set('c')])
    expect(await dns.provider.replaceIf?.(outdated, [set('late')], signal)).toBe(false);
  expect(await dns.provider.replaceIf?.(set('b', 'a=1'), [set('c')], signal)).toBe(true);
  expect(await dns.query('guard.covey.test', 'TXT')).toEqual(['c']);
});

test('reports a wrong key, a foreign zone and a server that is down', async () => {
  const settings = { zone: dns.zone, provider: 'rfc2136', server: dns.server, hook: '' };
  const changes = [{ ...txt, action: 'add', value: 'x' }] as const;
  const wrongKey = createDnsProvider(settings, { ...dns.credentials, TSIG_SECRET: 'd3Jvbmc=' });
  await expect(wrongKey.change(changes, signal)).rejects.toThrow('BADSIG');
  await expect(dns.provider.read([{ name: 'other.test', type: 'A' }], signal)).rejects.toThrow(
    'not authoritative',
  );
  const down = createDnsProvider({ ...settings, server: `127.0.0.1:${await freePort()}` }, dns.credentials);
  await expect(down.change(changes, signal)).rejects.toMatchObject({ code: 'unavailable' });
  await expect(down.read([txt], signal)).rejects.toMatchObject({ code: 'unavailable' });
});
