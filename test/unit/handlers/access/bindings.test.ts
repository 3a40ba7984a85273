import { expect, test } from 'vitest';
import type { StaffRole } from '../../../../src/access/people.ts';
import type { SetUserRequest__Output } from '../../../../src/generated/covey/v1/SetUserRequest.ts';
import { bindUserHandler } from '../../../../src/handlers/access/bindings.ts';
import { createLoginSessions } from '../../../../src/handlers/access/login/sessions.ts';
import { removeUserHandler, setUserHandler } from '../../../../src/handlers/access/users.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { createCaCertificate } from '../../../support/ca-certificate.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';

const pem = await createCaCertificate();
const { signal } = new AbortController();
const call: CallContext = { signal, caller: { name: 'alice', role: 'admin' } };
const ISSUER = 'https://id.example.com';
const TAKEN = 'The name bob is bound to another account.';

/** A cluster with these users, all admins, as the previous release stored them. */
function cluster(...users: string[]) {
  const kv = fakeKv();
  for (const name of users) kv.write(`covey/users/${name}`, '{"role": "admin"}');
  const logger = createLogger({ level: 'silent' });
  const deps = {
    kv,
    logger,
    memory: fakeMemory({}),
    members: async () => [],
    authority: () => pem,
  };
  const sessions = createLoginSessions(deps);
  const bind = (subject: string, name: string, role?: StaffRole, issuer = ISSUER) =>
    sessions.bind({ account: { issuer, subject }, name, role, groups: [] }, signal);
  return {
    kv,
    sessions,
    bind,
    /** Returns the name that the account has in the cluster. */
    nameOf: async (...account: Parameters<typeof bind>) => (await bind(...account))?.name,
    rebind: (name: string, fields: object) =>
      bindUserHandler(deps)({ name, subject: '', next: false, disable: false, ...fields }, call),
    set: async (user: object) => (await setUserHandler(deps)({ user } as SetUserRequest__Output, call)).user,
    remove: (name: string) => removeUserHandler(deps)({ name }, call),
  };
}

test('the same subject at another issuer is another account', async () => {
  const { nameOf } = cluster('bob');
  expect(await nameOf('1', 'Bob')).toBe('bob');
  await expect(nameOf('1', 'bob', undefined, 'https://other.example.com')).rejects.toThrow(TAKEN);
});

test('an account that is renamed to the name of another user keeps its own name', async () => {
  const { nameOf } = cluster('bob');
  await nameOf('1', 'eve', 'viewer');
  expect(await nameOf('1', 'bob', 'viewer')).toBe('eve');
  expect(await nameOf('2', 'bob')).toBe('bob');
});

test('two existing users whose names differ only in case are bound separately', async () => {
  const { nameOf } = cluster('bob', 'Bob');
  expect([await nameOf('1', 'Bob'), await nameOf('2', 'bob')]).toEqual(['Bob', 'bob']);
});

test('an account without a user or a role reserves no name', async () => {
  const { nameOf, kv } = cluster();
  expect(await nameOf('1', 'bob')).toBeUndefined();
  expect(await kv.list('covey/')).toEqual([]);
});

test('a binding applies to a user who is created later with another spelling', async () => {
  const { nameOf, set } = cluster();
  await nameOf('1', 'Bob', 'viewer');
  await set({ name: 'bob', role: 'admin' });
  await expect(nameOf('2', 'bob')).rejects.toThrow('is bound to another account');
});

test('an unreadable binding admits no account until it is replaced', async () => {
  const { nameOf, rebind, kv } = cluster('bob');
  kv.write('covey/logins/bob', '{');
  await expect(nameOf('1', 'bob')).rejects.toMatchObject({ code: 'denied' });
  await rebind('bob', { next: true });
  expect(await nameOf('1', 'bob')).toBe('bob');
});

test('concurrent first sign-ins bind one account to a name, and one name to an account', async () => {
  const { nameOf, kv } = cluster();
  const rivals = await Promise.allSettled([nameOf('1', 'kim', 'admin'), nameOf('2', 'KIM', 'admin')]);
  expect(rivals.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  expect(await Promise.all([nameOf('3', 'ann', 'admin'), nameOf('3', 'anna', 'admin')])).toEqual([
    'ann',
    'ann',
  ]);
  expect(await kv.list('covey/logins/')).toHaveLength(2);
});

test('rebinding admits the new account, and revokes sessions but not other tokens', async () => {
  const { nameOf, rebind, kv } = cluster('bob');
  await nameOf('1', 'bob');
  kv.write('covey/tokens/session', '{"user": "Bob", "hash": "x", "session": {}}');
  kv.write('covey/tokens/other', '{"user": "eve", "hash": "x", "session": {}}');
  kv.write('covey/tokens/ci', '{"user": "bob", "hash": "x"}');
  expect(await rebind('bob', { subject: '2' })).toMatchObject({ name: 'bob', sessions: ['session'] });
  await expect(nameOf('1', 'bob')).rejects.toThrow(TAKEN);
  expect(await nameOf('2', 'robert')).toBe('bob');
  await expect(nameOf('2', 'bob', undefined, 'https://other.example.com')).rejects.toThrow(TAKEN);
});

test('no account signs in under a name whose login is disabled', async () => {
  const { nameOf, rebind } = cluster('ci');
  await rebind('ci', { disable: true });
  await expect(nameOf('1', 'CI', 'viewer')).rejects.toThrow(
    'Signing in through the provider is disabled for ci.',
  );
});

test('a sign-in that overlaps a rebinding gets no session', async () => {
  const { bind, rebind, sessions, kv } = cluster('bob');
  const binding = await bind('1', 'bob');
  if (binding === undefined) throw new Error('bob was not bound');
  await rebind('bob', { subject: '2' });
  const session = { name: 'bob', claims: {}, by: 'id', milliseconds: 1_000, binding };
  await expect(sessions.begin(session, signal)).rejects.toThrow(
    'The account binding of bob was changed during the sign-in.',
  );
  expect(await kv.list('covey/tokens/')).toEqual([]);
});

test.each([
  ['bob', {}, 'Specify exactly one of `--subject`, `--next` and `--disable`.'],
  ['bob', { next: true, subject: '2' }, 'Specify exactly one'],
  ['bob', { subject: 'x'.repeat(256) }, 'The subject must have at most 255 characters.'],
  ['bob', { subject: '1' }, 'This account is already bound to eve.'],
  ['carl', { next: true }, 'There is no user carl.'],
  ['../x', { next: true }, 'is not a valid user name'],
])('rejects binding %s with %j', async (name, fields, message) => {
  const { nameOf, rebind } = cluster('bob');
  await nameOf('1', 'eve', 'viewer');
  await expect(rebind(name, fields)).rejects.toThrow(message);
});

test('rejects the second of two concurrent rebindings', async () => {
  const { rebind } = cluster('bob', 'eve');
  const both = Promise.all([rebind('bob', { subject: '1' }), rebind('eve', { subject: '1' })]);
  await expect(both).rejects.toThrow('Login bindings were changed concurrently.');
});

test('a removed user stays bound until the name is given to a new user', async () => {
  const { nameOf, remove, set, kv } = cluster('bob');
  await nameOf('1', 'bob');
  kv.write('covey/tokens/session', '{"user": "Bob", "hash": "x", "session": {}}');
  expect(await remove('bob')).toMatchObject({ tokens: ['session'] });
  expect(await nameOf('1', 'robert')).toBe('bob');
  await set({ name: 'bob', role: 'admin' });
  expect(await nameOf('1', 'robert')).toBeUndefined();
  expect(await nameOf('2', 'bob')).toBe('bob');
});

test('blocking a user whose role comes from their groups does not make them an admin', async () => {
  const { nameOf, set } = cluster();
  await nameOf('1', 'Zoe', 'viewer');
  expect(await set({ name: 'zoe', role: 'admin', blocked: true })).toMatchObject({ role: 'viewer' });
  expect(await set({ name: 'lost', role: 'admin', blocked: true })).toMatchObject({ role: 'admin' });
});

test('blocking a site user from a group keeps their role and their sites', async () => {
  const { sessions, set } = cluster();
  const sites = ['wiki.example.com'];
  const account = { issuer: ISSUER, subject: '1' };
  await sessions.bind({ account, name: 'zoe', role: undefined, sites, groups: [] }, signal);
  expect(await set({ name: 'zoe', role: 'admin', blocked: true })).toMatchObject({
    role: 'site-user',
    sites,
  });
});
