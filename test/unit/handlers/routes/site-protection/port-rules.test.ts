import { expect, test } from 'vitest';
import { parseRecord } from '../../../../../src/app/record.ts';
import {
  assertPortsStayProtected,
  assertProtectablePort,
} from '../../../../../src/handlers/routes/site-protection/port-rules.ts';
import { protectionWarnings } from '../../../../../src/handlers/routes/site-protection/warnings.ts';

const entry = (binds: readonly string[], ...backends: object[]) => ({
  frontend: { mode: 'tcp', bind: binds.map((bind) => `*:${bind}`) },
  backends: backends.map((backend, index) => ({ name: `b${index}`, ct: 'db-1', port: 5432, ...backend })),
});
const plain = (port: number) => entry([`${port}`], { peer_port: port });

const recordWith = (haproxy: object, fields = {}) =>
  parseRecord(
    'shop',
    JSON.stringify({
      ...{ repo_url: 'r', branch: 'b', master: 'n1', ct: { db: 'db-1' }, haproxy },
      ...{ port_protection: [{ port: 5432, from: ['office'] }], ...fields },
    }),
  );

const withSites = { protection: [{ site: '*', id: 'a' }] };

test.each<[string, object, object, string[]]>([
  ['a generated port', { a: plain(5432) }, withSites, []],
  [
    'an unprotected port of a private app',
    { a: plain(5432), b: plain(25) },
    withSites,
    ['the HAPROXY section b'],
  ],
  [
    'an unprotected port from the compose file',
    { a: plain(5432), 'shop-port-25': plain(25) },
    withSites,
    ['does not apply to port 25.'],
  ],
  [
    'a range with one protected port',
    { a: entry(['5432-5433'], { peer_port: 5432 }) },
    withSites,
    ['the HAPROXY section a'],
  ],
  ['a backend for each port', { a: entry(['5432', '25'], { peer_port: 5432 }, { peer_port: 25 }) }, {}, []],
  [
    'another peer_port',
    { a: entry(['5432', '5433'], { peer_port: 5433 }) },
    withSites,
    ['also applies to 5433'],
  ],
  [
    'a health check',
    { a: entry(['5432'], { peer_port: 5432, server_option: 'check' }) },
    {},
    ['also admits the other nodes'],
  ],
  ['a closed port', {}, {}, ['has no effect']],
])('the warnings about %s', (_, haproxy, fields, expected) => {
  const messages = protectionWarnings(recordWith(haproxy, fields)).map(({ message }) => message);
  expect(messages).toEqual(expected.map((text) => expect.stringContaining(text)));
});

test('the port of a service on several nodes cannot be protected', () => {
  const balanced = { nodes: ['n1', 'n2'], services: ['db'], hosts: [], ports: ['db'] };
  const record = recordWith({ a: entry(['5432'], { peer_port: 5433 }) }, { balanced });
  expect(() => assertProtectablePort('shop', record, 5432)).toThrow('do not pass through HAProxy');
});

const published = (address: string) => [{ service: 'db', from: 5432, to: 5432, protocol: 'tcp', address }];
const deploy = (haproxy: object, ports = published('127.0.0.1'), fields = {}) =>
  assertPortsStayProtected('shop', {
    old: recordWith({ a: plain(5432) }),
    next: recordWith(haproxy, fields),
    published: ports,
  });

test('a release is rejected if it opens a protected port under another number, or through Docker', () => {
  expect(() => deploy({ a: plain(5433) })).toThrow('another port number');
  expect(() => deploy({}, published('192.0.2.7'))).toThrow('no longer pass through HAProxy');
});

test('a release may close a protected port, or move it to another protected port', () => {
  const rules = [5432, 5433].map((port) => ({ port, from: ['office'] }));
  expect(() => deploy({})).not.toThrow();
  expect(() => deploy({ a: plain(5433) }, [], { port_protection: rules })).not.toThrow();
});
