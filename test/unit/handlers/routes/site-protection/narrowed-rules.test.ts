import { expect, it } from 'vitest';
import { NO_PASSWORD, type ProtectionRule } from '../../../../../src/app/protection.ts';
import {
  hasNarrowedSites,
  narrowedPortsOf,
} from '../../../../../src/handlers/routes/site-protection/narrowed-rules.ts';

const rule = (site: string, fields: Partial<ProtectionRule> = {}): ProtectionRule => ({
  site,
  id: crypto.randomUUID(),
  ...fields,
});
const only = (site: string, ...from: string[]) => rule(site, { password_hash: NO_PASSWORD, from });
const password = (hash: string, fields = {}) => rule('*', { password_hash: hash, ...fields });
const [OFFICE, DESK] = ['192.0.2.0/24', '192.0.2.7'];
const hook = rule('a.test/hook', { public: true });

it.each<[string, boolean, ProtectionRule[], ProtectionRule[]]>([
  ['a first rule', true, [], [rule('*')]],
  ['a removed rule', false, [rule('*')], []],
  ['the same rule again', false, [rule('*')], [rule('*')]],
  ['a new password', true, [password('a')], [password('b')]],
  ['the sign-in instead of a password', true, [password('a')], [rule('*')]],
  ['an address beside a password', false, [password('a')], [password('a', { from: [DESK] })]],
  [
    'an address and a password together',
    true,
    [password('a')],
    [password('a', { from: [DESK], requires_both: true })],
  ],
  ['a larger network', false, [only('*', DESK)], [only('*', OFFICE, '2001:db8::/32')]],
  ['a smaller network', true, [only('*', OFFICE)], [only('*', DESK)]],
  [
    'a further rule for a path',
    true,
    [rule('*')],
    [rule('*'), { ...only('a.test/admin', DESK), adds: true }],
  ],
  ['a new public path', false, [rule('*')], [rule('*'), hook]],
  ['a removed public path', true, [rule('*'), hook], [rule('*')]],
  ['a rule for a host that the app did not have', false, [], [rule('new.test')]],
  ['a rule for a host under its wildcard', true, [], [rule('x.wild.test')]],
])('%s narrows the sites: %s', (_, isNarrower, before, now) => {
  const stateOf = (protection: ProtectionRule[]) => ({
    record: { protection, domains: ['a.test', '*.wild.test'] },
    lists: undefined,
  });
  expect(hasNarrowedSites(stateOf(before), stateOf(now))).toBe(isNarrower);
});

it('a port is narrowed by a new rule, and by an address list that loses a client', () => {
  const stateOf = (ports: number[], ...office: string[]) => ({
    record: { port_protection: ports.map((port) => ({ port, from: ['office'] })), domains: [] },
    lists: new Map([['office', office]]),
  });
  expect(narrowedPortsOf(stateOf([22], DESK), stateOf([22, 23], OFFICE))).toEqual([
    { port: 23, networks: [OFFICE] },
  ]);
  expect(narrowedPortsOf(stateOf([22], OFFICE), stateOf([22], DESK))).toEqual([
    { port: 22, networks: [DESK] },
  ]);
});
