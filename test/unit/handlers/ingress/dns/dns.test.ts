import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { chooseAddresses } from '../../../../../src/handlers/ingress/dns/addresses.ts';
import { dnsIfLost, dnsWithdrawal, dnsZoneProblems } from '../../../../../src/handlers/ingress/dns/report.ts';
import { requestedZoneSettings } from '../../../../../src/handlers/ingress/dns/requested-zone.ts';
import {
  nextChanges,
  planZone,
  type ZoneRecords,
} from '../../../../../src/handlers/ingress/dns/zone-plan.ts';
import { createDnsProvider, parseDnsZoneState } from '../../../../../src/handlers/ingress/dns/zones.ts';
import type { IngressNode } from '../../../../../src/handlers/ingress/serving-nodes.ts';
import { ingressNode, setDnsRequest } from '../../../../support/ingress.ts';

const name = 'a.covey.test';
const settingsOf = (changes: object) =>
  requestedZoneSettings(
    setDnsRequest({ provider: 'rfc2136', server: '127.0.0.1', addNames: [name], ...changes }),
    undefined,
    'anna',
  );
const settings = { ...settingsOf({}), owner: 'own' };
const published = (...numbers: number[]) =>
  numbers.map((number) => ({ node: `n${number}`, address: `127.0.0.${number}` }));
const recordsOf = (claims: string[], values: string[], type: 'A' | 'AAAA' | 'CNAME' = 'A'): ZoneRecords => ({
  registry: {
    name: '_covey.covey.test',
    type: 'TXT',
    values: claims.map((owner) => `covey/${owner}/name/${name}`),
    ttl: 60,
  },
  sets: [{ name, type, values, ttl: 60 }],
});

test.each<[string, Partial<IngressNode>, Partial<IngressNode>, number[]]>([
  ['adds a serving node', {}, {}, [1, 2]],
  [
    'retains a restarting node, whose addresses are unknown',
    { health: 'uncertain', addresses: [] },
    {},
    [1, 2],
  ],
  ['does not add an uncertain node', {}, { health: 'uncertain' }, [1]],
  ['does not add a recovering node', {}, { health: 'recovering' }, [1]],
  ['removes a drained node', { isWithdrawn: true }, {}, [2]],
  ['retains the last drained node', { isWithdrawn: true }, { isWithdrawn: true }, [1]],
  ['prefers a recovering node to a dead one', { health: 'down' }, { health: 'recovering' }, [2]],
  ['prefers a drained node to a dead one', { health: 'down' }, { isWithdrawn: true }, [2]],
])('chooseAddresses %s', (_, first, second, expected) => {
  expect(chooseAddresses([ingressNode(1, first), ingressNode(2, second)], published(1))).toEqual(
    published(...expected),
  );
});

test.each([
  ['leaves a public address in place', [{ node: 'n1', address: '203.0.113.1' }], []],
  ['replaces a private address', published(1), published(2)],
  ['is the first address', [], published(2)],
])('if only a node with a private default address serves, it %s', (_, before, expected) => {
  const nodes = [
    ingressNode(1, { health: 'down', addresses: [] }),
    ingressNode(2, { hasPrivateDefault: true }),
  ];
  expect(chooseAddresses(nodes, before)).toEqual(expected);
});

test.each([
  ['does not own', recordsOf([], ['127.0.0.9']), []],
  ['another covey cluster', recordsOf(['other'], []), []],
  ['CNAME', recordsOf([], ['b.covey.test'], 'CNAME'), [name]],
])('a name is left alone for the reason "%s"', (reason, records, adopt) => {
  const plan = planZone(settings, records, { addresses: ['127.0.0.1'], adopt });
  expect([plan.blocked, nextChanges(plan)]).toEqual([
    [{ name, reason: expect.stringContaining(reason) }],
    [],
  ]);
});

test.each([
  ['proxy', 'DNS only'],
  ['alias', 'Delete the alias'],
] as const)(
  'a managed name that gets a %s retains its records and its claim, and is reported',
  (feature, fix) => {
    const { registry, sets } = recordsOf(['own'], ['127.0.0.9']);
    const records = { registry, sets: sets.map((set) => ({ ...set, feature })) };
    const plan = planZone(settings, records, { addresses: ['127.0.0.1', '::1'], adopt: [] });
    expect(nextChanges(plan)).toEqual([]);
    const state = {
      ...parseDnsZoneState(),
      applied: settings.version,
      blocked: plan.blocked,
      published: published(1, 2),
    };
    const zone = { zone: settings.zone, index: 1, settings, state };
    expect(dnsZoneProblems(zone)).toMatchObject([{ subject: name, fix: expect.stringContaining(fix) }]);
    expect(dnsIfLost(zone, { node: 'n1', keepsMajority: true })).toContain(`${name} may still lead to n1`);
  },
);

test('another spelling of an IPv6 address is not drift', () => {
  const records = recordsOf(['own'], ['0:0:0:0:0:0:0:1'], 'AAAA');
  expect(nextChanges(planZone(settings, records, { addresses: ['::1'], adopt: [] }))).toEqual([]);
});

test('single changes never empty a set, even if the provider ignores some', async () => {
  const all = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
  const rounds = fc.array(fc.record({ addresses: fc.subarray(all), ignored: fc.subarray(all) }));
  await fc.assert(
    fc.property(fc.subarray(all, { minLength: 1 }), rounds, (initial, targets) => {
      const values = new Set(initial);
      for (const { addresses, ignored } of targets)
        for (const { action, value } of nextChanges(
          planZone(settings, recordsOf(['own'], [...values]), { addresses, adopt: [] }),
        )) {
          if (!ignored.includes(value)) values[action === 'add' ? 'add' : 'delete'](value);
          expect(values.size).toBeGreaterThan(0);
        }
    }),
  );
});

test.each([
  [{ zone: '*.covey.test' }, 'not a zone'],
  [{ zone: 'covey.test/x' }, 'not a valid DNS name'],
  [{ addNames: ['xcovey.test'] }, 'not in the zone'],
  [{ addNames: ['a\nsend.covey.test'] }, 'invalid hostname'],
  [{ addNames: Array.from({ length: 21 }, (_, index) => `n${index}.covey.test`) }, 'at most 20'],
  [{ removeNames: ['b.covey.test'] }, 'not managed'],
  [{ ttl: 3_601 }, 'too long'],
  [{ provider: '' }, 'provider is missing'],
  [{ server: '' }, '`--server`'],
  [{ server: '127.0.0.1:0' }, 'not a valid DNS server'],
  [{ provider: 'hook', server: '', hook: 'hook --flag' }, 'not a valid hook'],
  [{ credentials: { 'a b': 'c' } }, 'credentials are invalid'],
  [{}, 'TSIG key'],
])('rejects the zone settings %j', (changes, message) => {
  expect(() => createDnsProvider(settingsOf(changes), {})).toThrow(message);
});

const zoneWith = (state: object) => ({
  zone: 'covey.test',
  index: 1,
  settings,
  state: parseDnsZoneState(JSON.stringify(state)),
});

test.each([
  ['pending', { published: published(2) }],
  ['done', { published: published(2), withdrawn: ['n1'] }],
  ['impossible', { published: published(1), withdrawn: ['n1'] }],
])('a withdrawal is %s in the state %j', (expected, state) => {
  expect(dnsWithdrawal([zoneWith(state)], 'n1', false)).toMatchObject([{ state: expected }]);
});

test.each([
  ['would be removed', published(1, 2), true],
  ['no majority', published(1, 2), false],
  ['only node', published(1), true],
])('`--if-lost` reports "%s"', (text, addresses, keepsMajority) => {
  expect(dnsIfLost(zoneWith({ published: addresses }), { node: 'n1', keepsMajority })).toContain(text);
});

test.each([
  [60, [], 'cache for 60 s'],
  [0, ['dns-ttl-unknown'], 'a time that the provider does not report'],
])('records with a TTL of %i s have the problems %j', (ttl, reasons, cached) => {
  const records = {
    ...recordsOf(['own'], []),
    sets: [{ name, type: 'A' as const, values: ['127.0.0.1'], ttl }],
  };
  const plan = planZone(settings, records, { addresses: ['127.0.0.1'], adopt: [] });
  const state = {
    ...parseDnsZoneState(undefined),
    ...plan,
    applied: settings.version,
    published: published(1, 2),
  };
  const zone = { zone: settings.zone, settings, state };
  expect(dnsZoneProblems(zone).map(({ reason }) => reason)).toEqual(reasons);
  expect(dnsIfLost(zone, { node: 'n1', keepsMajority: true })).toContain(cached);
});
