import { expect, test } from 'vitest';
import { parseAccessData } from '../../../src/access/authenticate.ts';
import type { Binding } from '../../../src/access/binding.ts';
import { authenticateDelegator, type Delegator, type LoginState } from '../../../src/access/delegation.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';

const issuer = 'https://id.example.com';
const NOW = Date.parse('2026-03-31T12:00:00Z');
const account = { issuer, subject: '1' };
const signedIn: Binding = { ...account, groupRole: 'operator', groups: ['devs'], signedInOn: '2026-03-01' };
const older: Binding = { ...account, groupRole: 'operator' };

interface Situation extends Partial<LoginState> {
  delegator?: Partial<Delegator>;
  binding?: Binding | null;
  roles?: LoginState['settings']['roles'];
  users?: Record<string, string>;
}

/** Returns zoe's current role, or the error. */
function outcomeOf({ delegator, binding = signedIn, roles, users = {}, ...state }: Situation): string {
  const logins: LoginState = {
    bindings: new Map(binding ? [['zoe', binding]] : []),
    settings: { issuer, roles: roles ?? { devs: 'operator', admins: 'admin' } },
    defaultSignInAt: NOW,
    ...state,
  };
  const person = { name: 'zoe', role: 'operator', from_groups: true, ...delegator };
  try {
    return authenticateDelegator(parseAccessData({ users, tokens: {} }), logins, person, NOW).role;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    return `${code}: ${message}`;
  }
}

const unrecorded = { from_groups: undefined };

test.each<[string, Situation, string]>([
  ['nothing has changed', {}, 'operator'],
  ['the last sign-in had a lower role', { binding: { ...signedIn, groupRole: 'viewer' } }, 'viewer'],
  ['the mapping was lowered', { roles: { devs: 'viewer' } }, 'viewer'],
  ['the mapping was raised since the sign-in', { roles: { devs: 'admin' } }, 'operator'],
  ['only the group "*" remains', { roles: { '*': 'monitor' } }, 'monitor'],
  ['the binding has no groups, and a group has its role', { binding: older }, 'operator'],
  [
    'the binding has no groups, and no group has its role',
    { binding: older, roles: { a: 'viewer' } },
    'viewer',
  ],
  ['a user was added', { binding: account, users: { zoe: '{"role": "admin"}' } }, 'admin'],
  ['a user was added in another case', { binding: account, users: { Zoe: '{"role": "viewer"}' } }, 'viewer'],
  ['a certificate has the same name', { delegator: { from_groups: false }, binding: account }, 'admin'],
  [
    'an older peer stored a certificate',
    { delegator: { ...unrecorded, role: 'admin' }, binding: null },
    'admin',
  ],
  ['a Consul event deployed the app', { delegator: { ...unrecorded, name: 'event 1' } }, 'admin'],
  ['a node deployed the app', { delegator: { ...unrecorded, role: 'peer' }, bindings: undefined }, 'peer'],
])('if %s, automatic deploys have the expected role', (_, situation, role) => {
  expect(outcomeOf(situation)).toBe(role);
});

test.each<[string, Situation, RegExp]>([
  ['the last sign-in had no role', { binding: account }, /^denied: .*granted none/],
  [
    'that happened to an admin of an older peer',
    { delegator: { ...unrecorded, role: 'admin' }, binding: account },
    /^denied: .*granted none/,
  ],
  ['the group left the mapping', { roles: { others: 'operator' } }, /^denied: .*login\.roles/],
  ['single sign-on is off', { settings: { roles: { devs: 'operator' } } }, /^denied: .*login\.issuer/],
  ['the binding is disabled', { binding: {} }, /^denied: .*no account/],
  ["an admin's binding is removed", { delegator: { role: 'admin' }, binding: null }, /^denied: .*no account/],
  ['an older peer stored an operator without a user', { delegator: unrecorded, binding: null }, /^denied/],
  [
    'the last sign-in is too old',
    { binding: { ...signedIn, signedInOn: '2026-02-28' } },
    /^denied: .*30 days/,
  ],
  ['no sign-in has followed the upgrade', { binding: older, defaultSignInAt: 0 }, /^denied: .*30 days/],
  [
    'the person is blocked',
    { users: { ZOE: '{"role": "operator", "blocked": true}' } },
    /^denied: .*blocked/,
  ],
  ['the bindings are not loaded', { bindings: undefined }, /^unavailable/],
])('if %s, automatic deploys have no role', (_, situation, error) => {
  expect(outcomeOf(situation)).toMatch(error);
});
