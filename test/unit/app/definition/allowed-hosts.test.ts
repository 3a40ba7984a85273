import { expect, it } from 'vitest';
import { allowedHostsOf } from '../../../../src/app/definition/allowed-hosts.ts';
import { parseCoveyExtension } from '../../../../src/app/settings/extension.ts';

const extension = (entries: unknown) => ({ rehearsal: { 'allow-hosts': entries } });

it('a host without a port gets the web and mail ports, and entries of one host are merged', () => {
  const entries = ['API.example.com', 'db.example.com:5432', 'api.example.com:8443', 'api.example.com:443'];
  expect(allowedHostsOf({ 'x-covey': extension(entries) })).toEqual([
    { host: 'api.example.com', ports: [25, 80, 443, 465, 587, 8443] },
    { host: 'db.example.com', ports: [5432] },
  ]);
});

it.each([{}, { 'x-covey': null }, { 'x-covey': { rehearsal: null } }, { 'x-covey': extension(null) }])(
  'the model %j allows no host',
  (model) => {
    expect(allowedHostsOf(model)).toEqual([]);
  },
);

it.each([
  ...['', 'db', 'localhost', '127.0.0.1', '127.0.0.1:80', '[::1]:80', '*.example.com', 'a..example.com'],
  ...['https://example.com', 'example.com/path', 'example.com:0', 'example.com:65536', 'example.com:'],
  ...['a b.example.com', '$HOST.example.com', 'example.com\n', `${'a.'.repeat(130)}com`],
])('%j is reported as an invalid host, and allows nothing', (entry) => {
  expect(parseCoveyExtension(extension([entry])).problems).toEqual([
    expect.stringMatching(/^x-covey: rehearsal\.allow-hosts\.0: .* is not a valid HOST or HOST:PORT/),
  ]);
  expect(allowedHostsOf({ 'x-covey': extension(['api.example.com', entry]) })).toEqual([]);
});

it('more than 16 hosts are rejected', () => {
  const entries = Array.from({ length: 17 }, (_, index) => `host${index}.example.com`);
  expect(parseCoveyExtension(extension(entries)).problems).toEqual([
    'x-covey: rehearsal.allow-hosts: must have at most 16 entries',
  ]);
});
