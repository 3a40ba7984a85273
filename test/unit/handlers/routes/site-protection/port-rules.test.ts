import { expect, test } from 'vitest';
import { inheritAccess } from '../../../../../src/app/entrances/record-change.ts';
import { parseRecord } from '../../../../../src/app/record.ts';
import { assertProtectablePort } from '../../../../../src/app/rules/port-rules.ts';
import { admissionsOf } from '../../../../support/simulated-app.ts';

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

test.each<[string, object, object]>([
  ['its port', { a: plain(5432) }, { 5432: 'office' }],
  [
    'one port of a range',
    { a: entry(['5432-5433'], { peer_port: 5432 }) },
    { 5432: 'office', 5433: 'anyone' },
  ],
  [
    'one of two ports with their own backends',
    { a: entry(['5432', '25'], { peer_port: 5432 }, { peer_port: 25 }) },
    { 5432: 'office', 25: 'anyone' },
  ],
  [
    'its `peer_port` too',
    { a: entry(['5432', '5433'], { peer_port: 5433 }) },
    { 5432: 'office', 5433: 'office' },
  ],
])('the list of entrances shows that a rule covers %s', (_, haproxy, expected) => {
  expect(admissionsOf({ record: recordWith(haproxy) })).toEqual(expected);
});

test('the port of a service on several nodes cannot be protected', () => {
  const balanced = { nodes: ['n1', 'n2'], services: ['db'], hosts: [], ports: ['db'] };
  const record = recordWith({ a: entry(['5432'], { peer_port: 5433 }) }, { balanced });
  expect(() => assertProtectablePort('shop', record, 5432)).toThrow('do not pass through HAProxy');
});

test('a handwritten frontend under another number inherits the rule', () => {
  const { record } = inheritAccess({
    old: recordWith({ a: plain(5432) }),
    next: recordWith({ a: plain(5433) }),
  });
  expect(admissionsOf({ record })).toEqual({ 5433: 'office' });
});
