import { expect, test } from 'vitest';
import { accountFromClaims, describeGroups, userFromClaims } from '../../../src/access/login.ts';

const mapping = {
  user: 'preferred_username',
  groups: 'groups',
  roles: { staff: 'viewer', ops: 'operator', boss: 'admin' } as const,
};

test.each([
  ['the name, and the highest role of several groups', {}, ['staff', 'boss', 'ops'], 'anna', 'admin'],
  ['the role of a single group that is sent as a string', {}, 'ops', 'anna', 'operator'],
  [
    'no role for unmapped groups, including names of Object properties',
    {},
    ['constructor', 7],
    'anna',
    undefined,
  ],
  ['no role if there are no groups', {}, undefined, 'anna', undefined],
  ['the role that "*" grants to everyone', { roles: { '*': 'viewer' } }, undefined, 'anna', 'viewer'],
  [
    'the name without the configured domain',
    { domain: 'Example.com' },
    undefined,
    'anna@example.com',
    undefined,
  ],
] as const)('derives from the claims %s', (_, more, groups, preferred_username, role) => {
  expect(userFromClaims({ preferred_username, groups }, { ...mapping, ...more })).toEqual({
    name: 'anna',
    role,
  });
});

test.each([
  ['a missing name claim', {}, { sub: '1', email: 'a@b.c' }, 'the claim "preferred_username" is missing.'],
  [
    'a name that is not a valid user name',
    {},
    { preferred_username: 'anna@example.com' },
    'is not a valid user name for this',
  ],
  [
    'a name in another domain',
    { domain: 'example.com' },
    { preferred_username: 'anna@evil.com' },
    'is not a valid user name',
  ],
  [
    'a domain that only ends with the configured one',
    { domain: 'example.com' },
    { preferred_username: 'a@evil-example.com' },
    'is not a valid user name',
  ],
  [
    'a name that is only the domain',
    { domain: 'example.com' },
    { preferred_username: 'example.com' },
    'is not a valid user name',
  ],
  [
    'a name without the required domain',
    { domain: 'example.com' },
    { preferred_username: 'anna' },
    'is not a valid user name',
  ],
  [
    'an unverified email address',
    { user: 'email', domain: 'example.com' },
    { email: 'anna@example.com', email_verified: false },
    'The provider has not verified the address anna@example.com.',
  ],
])('denies a sign-in with %s', (_, more, claims, message) => {
  expect(() => userFromClaims(claims, { ...mapping, ...more })).toThrow(message);
});

const byEmail = { ...mapping, user: 'email', domain: 'example.com' };
const email = 'anna@example.com';

test.each([undefined, null, false, 'false', 0, ''])('denies an address with email_verified %j', (value) => {
  const claims = { email, email_verified: value };
  expect(() => userFromClaims(claims, byEmail)).toThrow('has not verified the address');
  expect(userFromClaims(claims, { ...byEmail, allowUnverifiedEmail: true }).name).toBe('anna');
});

test.each([{ email_verified: true }, { email_verified: 'true' }, { xms_edov: true }])(
  'accepts an address with %j',
  (verified) => {
    expect(userFromClaims({ email, ...verified }, byEmail).name).toBe('anna');
  },
);

const google = { ...byEmail, issuer: 'https://accounts.google.com' };

test.each([undefined, '', 'other.example', ['example.com']])('denies a Google account with hd %j', (hd) => {
  const claims = { email, email_verified: true, hd };
  for (const settings of [google, { ...google, issuer: `${google.issuer}/`, allowUnverifiedEmail: true }])
    expect(() => userFromClaims(claims, settings)).toThrow(
      'The Google account anna@example.com is not managed by the organization example.com.',
    );
});

test('accepts a Google account of the organization, and a Gmail account, which has no hd', () => {
  expect(userFromClaims({ email, email_verified: true, hd: 'Example.com' }, google).name).toBe('anna');
  const gmail = { email: 'anna@gmail.com', email_verified: true };
  expect(userFromClaims(gmail, { ...google, domain: 'gmail.com' }).name).toBe('anna');
});

test('denies a domain that equals the configured one only after Unicode case folding', () => {
  const claims = { preferred_username: 'anna@wor\u212A.example' };
  expect(() => userFromClaims(claims, { ...mapping, domain: 'work.example' })).toThrow(
    'is not a valid user name',
  );
});

test('identifies an account by issuer and subject, and denies one without them', () => {
  expect(accountFromClaims({ iss: 'https://id', sub: '1' })).toEqual({ issuer: 'https://id', subject: '1' });
  expect(() => accountFromClaims({ iss: 'https://id', sub: '' })).toThrow(
    'The provider did not identify your account: "iss" or "sub" is missing.',
  );
});

test.each([
  [{ groups: ['/admins', 'devs'] }, 'sent these groups: "/admins", "devs".'],
  [{ groups: Array.from({ length: 25 }, String) }, ' and 5 more.'],
  [{ _claim_names: { groups: 'src1' } }, 'because the account has too many groups'],
  [{}, 'sent no groups in the claim "groups".'],
])('describes the groups of %j', (claims, text) => {
  expect(describeGroups(claims, mapping)).toContain(text);
});
