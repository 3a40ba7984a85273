import { expect, it } from 'vitest';
import { readApp } from '../../../../../src/cluster/view.ts';
import { findNameServers } from '../../../../../src/handlers/certificates/dns-orders/propagation.ts';
import { dnsOrderSitesOf } from '../../../../../src/handlers/certificates/dns-orders/sites.ts';
import type { ChallengeZone } from '../../../../../src/handlers/certificates/dns-orders/zones.ts';
import { renderCaddyPart, WILDCARD_CERTIFICATE_VARIABLE } from '../../../../../src/render/caddy.ts';
import { recordOnFirstNode } from '../../../../support/records.ts';

const zones = [{ name: 'example.com' }, { name: 'eu.example.com' }] as ChallengeZone[];

function zonesOf(caddyfile: string, internalCa = false): string[] {
  const record = { ...recordOnFirstNode('shop'), domains: ['*.example.com'], caddyfile };
  const apps = [readApp('shop', JSON.stringify(record), 1)];
  return dnsOrderSitesOf({ apps }, zones, internalCa).map(({ zone }) => zone.name);
}

it.each([
  ['*.example.com', ['example.com']],
  ['https://*.Shop.EU.example.com', ['eu.example.com']],
  ['*.bücher.example.com', ['example.com']],
  ['*.badexample.com', []],
  ['http://*.example.com', []],
  ['shop.example.com', ['example.com']],
  ['example.com', ['example.com']],
  ['shop.example.org', []],
  ['a_b.example.com', []],
])('the site %s can get a certificate through the zones %j', (address, expected) => {
  expect(zonesOf(`${address} {\nrespond x\n}`)).toEqual(expected);
});

it.each([
  ['', false, true],
  ['', true, false],
  ['tls ops@example.com', true, true],
  ['tls {\nprotocols tls1.3\n}', false, true],
  ['tls internal', false, false],
  ['tls /srv/a.pem /srv/a.key', false, false],
  ['tls {\non_demand\n}', false, false],
  ['tls {\nca https://ca.example.com/dir\n}', false, false],
  ['tls {\nkey_type rsa2048\n}', false, false],
])('with %j and internalCa %s, a certificate is ordered and loaded: %s', (tls, internalCa, expected) => {
  const caddyfile = `*.example.com {\n${tls}\nrespond x\n}`;
  expect(zonesOf(caddyfile, internalCa).length > 0).toBe(expected);
  for (const maintenance of [false, true]) {
    const text = renderCaddyPart({ name: 'shop', master: 'n1', caddyfile, maintenance }, { internalCa });
    expect(text.includes(WILDCARD_CERTIFICATE_VARIABLE)).toBe(expected);
  }
});

it("finds a zone's name servers, or only the update server of a private zone", async () => {
  const notFound = () => Promise.reject(new Error('ENOTFOUND'));
  const resolver = {
    resolveNs: async (zone: string) => (zone === 'example.com' ? ['a', 'b'] : notFound()),
    resolve4: async (host: string) => (host === 'a' ? ['127.0.0.2'] : notFound()),
    resolve6: async (host: string) => (host === 'b' ? ['::1'] : notFound()),
  } as Parameters<typeof findNameServers>[1];
  const server = '127.0.0.1:5353';
  expect(await findNameServers({ name: 'example.com', server: '' }, resolver)).toEqual(['127.0.0.2', '::1']);
  expect(await findNameServers({ name: 'private.test', server }, resolver)).toEqual(['127.0.0.1:5353']);
  await expect(findNameServers({ name: 'private.test', server: '' }, resolver)).rejects.toThrow(
    'name servers of private.test',
  );
});
