import { expect, test } from 'vitest';
import { loadConfig } from '../../support/config.ts';

const load = (file: string, env = {}) =>
  loadConfig({ env, readFile: () => file, hostname: 'node1', interfaces: {} }).edge;

test.each([
  ['edge: {trusted: [192.0.2.7, "2001:db8::/32"]}', {}, ['192.0.2.7', '2001:db8::/32']],
  ['edge: {trusted: "192.0.2.0/24, ::1"}', {}, ['192.0.2.0/24', '::1']],
  [
    'edge: {trusted: [192.0.2.7]}',
    { COVEY_EDGE_TRUSTED: '10.1.2.3/8,10.0.0.1/32' },
    ['10.1.2.3/8', '10.0.0.1/32'],
  ],
  ['edge: {trusted: []}', {}, []],
])('reads the trusted networks from the file %s and the environment %j', (file, env, trusted) => {
  expect(load(file, env).trusted).toEqual(trusted);
});

test.each([
  ...[
    'example.com',
    '192.0.2',
    '192.0.2.7/33',
    '192.0.2.7/',
    '192.0.2.7/24/24',
    '192.0.2.7 }',
    'fe80::1%eth0',
  ],
  ...['2001:db8::/129', '[::1]', '192.0.2.7:80', '192.0.2.7/+8', '*'],
  // These networks would trust every address.
  ...['0.0.0.0/0', '::/0', '0.0.0.0/00'],
])('rejects %j as a trusted network', (address) => {
  for (const key of ['trusted', 'proxyProtocol']) {
    const file = `edge: {${key}: [192.0.2.1, ${JSON.stringify(address)}]}`;
    expect(() => load(file)).toThrow(
      `edge.${key}.1 from /etc/covey/covey.yml: expected IP addresses and networks`,
    );
  }
});

test('rejects a mapping or a list of numbers as trusted networks', () => {
  expect(() => load('edge: {trusted: {a: 1}}')).toThrow(
    'edge.trusted from /etc/covey/covey.yml: expected IP',
  );
  expect(() => load('edge: {trusted: [7]}')).toThrow('edge.trusted.0 from /etc/covey/covey.yml: expected IP');
});
