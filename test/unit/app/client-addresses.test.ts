import { expect, test } from 'vitest';
import { parseAddressList, parseClientAddresses } from '../../../src/app/client-addresses.ts';
import { resolveClientAddresses } from '../../../src/render/client-addresses.ts';

test('addresses, networks and list names are normalized, and repeated ones are dropped', () => {
  const texts = ['100.64.0.0/10, office', '2001:DB8:0::/32', '192.0.2.7', '::1', '2000::/3', 'office'];
  expect(parseClientAddresses(texts)).toEqual([
    '100.64.0.0/10',
    'office',
    '2001:db8::/32',
    '192.0.2.7',
    '::1',
    '2000::/3',
  ]);
});

test.each([
  ['', 'is not an IP address'],
  [',', 'is not an IP address'],
  ['home.example.com', 'is not an IP address'],
  ['Office', 'is not an IP address'],
  ['192.0.2', 'is not an IP address'],
  ['192.0.02.7', 'is not an IP address'],
  ['192.0.2.0/024', 'is not an IP address'],
  ['fe80::1%eth0', 'is not an IP address'],
  ['192.0.2.0/33', 'more than 32 bits'],
  ['0.0.0.0/0', 'every client'],
  ['::/0', 'every client'],
  ['203.0.113.7/3', 'bits set after its prefix'],
  ['2001:db8::1/64', 'bits set after its prefix'],
  ['::/1', 'IPv4 addresses in IPv6 notation'],
  ['::ffff:192.0.2.7', 'IPv4 addresses in IPv6 notation'],
])('the address %j is rejected', (text, message) => {
  expect(() => parseClientAddresses([text])).toThrow(message);
});

test('a rule with more than 100 addresses is rejected', () => {
  const texts = Array.from({ length: 101 }, (_, index) => `192.0.2.${index}`);
  expect(() => parseClientAddresses(texts)).toThrow('at most 100');
});

test('a list may have comments and line breaks, but no other list, and must not be empty', () => {
  expect(parseAddressList('addresses.a', '192.0.2.0/24 # Paris, France\n::1,10.0.0.1')).toEqual([
    '192.0.2.0/24',
    '::1',
    '10.0.0.1',
  ]);
  expect(() => parseAddressList('addresses.a', 'office')).toThrow('is not an IP address');
  expect(() => parseAddressList('addresses.a', '# none')).toThrow('1 to 1000 entries');
});

test('a missing list and an invalid entry of a record admit no client', () => {
  const from = ['office', 'gone', 'constructor', '10.0.0.0/8', '10.0.0.1\nbind *:1', '0.0.0.0/0'];
  expect(resolveClientAddresses(from, new Map([['office', ['192.0.2.7']]]))).toEqual([
    '192.0.2.7',
    '10.0.0.0/8',
  ]);
});
