import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { createHostDnsChecks } from '../../../../../src/handlers/sites/domains/host-dns.ts';
import {
  createDomainResolver,
  type DomainResolver,
} from '../../../../../src/handlers/sites/domains/resolver.ts';

const dns: Record<string, string[]> = {
  'shop.example.com': ['10.0.0.1'],
  'stale.example.com': ['10.0.0.1', '2001:db8::9', '192.0.2.9'],
  'covey-probe.shop.example.com': ['192.0.2.7'],
  'old.example.com': ['192.0.2.9'],
  'cdn.example.com': ['198.51.100.1', '2001:db8::5'],
  'vpn.example.com': ['100.64.0.1'],
  'new.example.com': [],
  'shop.localhost': [],
  'shop.example.org': ['10.0.0.1'],
};

const otherCa: DomainResolver['caa'] = async (name) =>
  name === 'example.org' ? [{ tag: 'issue', value: 'ca.example', isCritical: false }] : [];

function checkNewHost(
  host: string,
  { caa = otherCa, directive = 'respond ok', dnsZones = [] as string[] } = {},
) {
  const { checkNewHosts } = createHostDnsChecks({
    resolver: { addresses: async (name) => dns[name], caa },
    addresses: () => ({
      nodes: new Map([['10.0.0.1', 'n1']]),
      recommended: ['10.0.0.1'],
      proxies: ['198.51.100.0/24', '2001:db8::5'],
    }),
    issuer: () => ({ internalCa: false, acme: {}, dnsZones }),
  });
  return checkNewHosts([host], { caddyfile: `${host} {\n${directive}\n}` });
}

test.each([
  ['shop.example.com:8443', 'cluster', []],
  ['stale.example.com', 'mixed', ['the AAAA record 2001:db8::9 and the A record 192.0.2.9']],
  ['*.shop.example.com', 'elsewhere', ['resolves to 192.0.2.7']],
  ['shop.localhost', undefined, []],
  ['timeout.example.com', 'unknown', []],
  ['old.example.com', 'elsewhere', ['resolves to 192.0.2.9']],
  ['cdn.example.com', 'proxy', []],
  ['new.example.com', 'missing', ['has no DNS record']],
])('the new host %s has the state %s and the warnings %j', async (host, state, texts) => {
  const { dns: states, warnings } = await checkNewHost(host);
  expect(states[0]?.state).toBe(state);
  expect(warnings).toMatchObject(
    texts.map((text) => ({ reason: 'domain-not-pointed', message: expect.stringContaining(text) })),
  );
});

test('does not claim that a host in a managed zone needs a record for its certificate', async () => {
  const { warnings } = await checkNewHost('new.example.com', { dnsZones: ['example.com'] });
  expect(warnings).toMatchObject([{ fix: expect.stringContaining('The certificate needs no record.') }]);
  expect(warnings[0]?.message).not.toContain('certificate');
});

test("does not suggest the cluster's address for a host with a private one", async () => {
  const { warnings } = await checkNewHost('vpn.example.com');
  expect(warnings).toMatchObject([{ fix: expect.stringContaining('No change is needed') }]);
  expect(warnings[0]?.fix).not.toContain('10.0.0.1');
});

test('warns about CAA records that exclude the CA, unless the site uses the internal CA', async () => {
  expect((await checkNewHost('shop.example.org')).warnings).toMatchObject([{ reason: 'domain-caa' }]);
  expect((await checkNewHost('shop.example.org', { directive: 'tls internal' })).warnings).toEqual([]);
});

test('a deploy cancels a CAA query that gets no response', async () => {
  const caa: DomainResolver['caa'] = (_, signal) => once(signal, 'abort').then(() => undefined);
  expect(await checkNewHost('shop.example.org', { caa })).toMatchObject({
    dns: [{ state: 'cluster' }],
    warnings: [],
  });
});

test.each([
  ['NXDOMAIN', 3, []],
  ['SERVFAIL', 2, undefined],
  ['nothing', undefined, undefined],
])('if the name server responds with %s, the resolver does not throw', async (_, code, records) => {
  const server = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  server.on('message', (query, { port, address }) => {
    if (code === undefined) return;
    query.writeUInt16BE(0x8180 | code, 2);
    server.send(query, port, address);
  });
  await once(server, 'listening');
  const { addresses, caa } = createDomainResolver(`127.0.0.1:${server.address().port}`);
  const signal = AbortSignal.timeout(1_500);
  const results = await Promise.all([addresses('shop.example.com', signal), caa('example.com', signal)]);
  expect(results).toEqual([records, records]);
});
