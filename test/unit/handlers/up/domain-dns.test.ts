import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import {
  checkHostDns,
  createHostResolver,
  domainDnsWarnings,
} from '../../../../src/handlers/up/domain-dns.ts';

const dns: Record<string, string[]> = {
  'shop.example.com': ['192.0.2.9', '10.0.0.1'],
  'covey-probe.shop.example.com': ['192.0.2.7'],
  'old.example.com': ['192.0.2.9'],
  'new.example.com': [],
  'shop.localhost': [],
};

test.each([
  ['shop.example.com:8443', []],
  ['*.shop.example.com', ['resolves to 192.0.2.7']],
  ['shop.localhost', []],
  ['timeout.example.com', []],
  ['old.example.com', ['resolves to 192.0.2.9']],
  ['new.example.com', ['has no DNS record']],
])('the host %s gets the DNS warnings %j', async (host, texts) => {
  const warnings = domainDnsWarnings(await checkHostDns(async (name) => dns[name], [host], ['10.0.0.1']));
  expect(warnings).toMatchObject(
    texts.map((text) => ({ reason: 'domain-not-pointed', message: expect.stringContaining(text) })),
  );
});

test.each([
  ['NXDOMAIN', 3, []],
  ['SERVFAIL', 2, undefined],
  ['nothing', undefined, undefined],
])('if the name server responds with %s, the resolver does not throw', async (_, code, addresses) => {
  const server = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  server.on('message', (query, { port, address }) => {
    if (code === undefined) return;
    query.writeUInt16BE(0x8180 | code, 2);
    server.send(query, port, address);
  });
  await once(server, 'listening');
  const resolve = createHostResolver([`127.0.0.1:${server.address().port}`]);
  expect(await resolve('shop.example.com')).toEqual(addresses);
});
