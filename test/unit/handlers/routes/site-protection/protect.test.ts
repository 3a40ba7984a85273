import { expect, test } from 'vitest';
import type { Description } from '../../../../../src/app/description/table.ts';
import { describeProtection } from '../../../../../src/app/protection.ts';
import { matchesSitePassword } from '../../../../../src/app/rules/passwords.ts';
import { joinObservers } from '../../../../../src/engine/operations/log.ts';
import type { ProtectRequest__Output as ProtectRequest } from '../../../../../src/generated/covey/v1/ProtectRequest.ts';
import { protectHandler } from '../../../../../src/handlers/routes/site-protection/protect.ts';
import { configure } from '../../../../../src/handlers/up/requested-changes.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakePeers } from '../../../../support/peers.ts';

const PASSWORD = 'correct horse battery';
const signal = new AbortController().signal;

function createCluster({
  isMasterDown = false,
  version = '0.6.0',
  protection = undefined as object[] | undefined,
} = {}) {
  const kv = fakeKv();
  const record = { repo_url: 'r', branch: 'b', master: 'n1', deploy_id: 'd1', domains: ['a.com', 'b.com'] };
  const frontend = { mode: 'tcp', bind: ['*:5432'] };
  const haproxy = { db: { frontend, backends: [{ ct: 'db-1', port: 5432, peer_port: 5432 }] } };
  kv.write('app/shop', JSON.stringify({ ...record, haproxy, protection }));
  kv.write('covey/config', JSON.stringify({ 'addresses.office': { value: '192.0.2.0/24' } }));
  const entries = [{ key: 'peer', value: JSON.stringify({ version, address: '' }) }];
  const guard = { op: 'check-not-exists', key: 'lock-lost' };
  const context = fakeContext({
    node: 'n1',
    kv,
    observer: joinObservers([], createLogger({ level: 'silent' })),
    acquire: async () => ({ signal, fence: 1, guard, release: async () => undefined }),
    members: async () => [{ name: 'n1', address: '10.0.0.1', state: 'alive' }],
    gossip: { states: () => new Map([['n1', { entries }]]), contacts: () => new Map() },
    performerFor: () => ({}),
    peer: fakePeers({
      AwaitGeneration: async () => {
        if (isMasterDown) throw new CoveyError('unavailable', 'The peer is down.');
        return { error: '' };
      },
    }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, hold: 1_000, acknowledge: 1_000 },
  });
  const defaults = {
    app: 'shop',
    site: '',
    access: 'sign-in',
    password: '',
    from: [],
    port: 0,
    wait: false,
    planOnly: false,
    requestId: '',
  };
  const call = { signal, caller: { name: 'anna', role: 'admin' } } as const;
  const stored = async () => JSON.parse((await kv.get('app/shop'))?.value ?? '');
  return {
    kv,
    stored,
    set: (changes: Description) =>
      configure(
        context,
        { app: 'shop', requestId: 'r1', by: 'anna', signal, emit: () => undefined },
        changes,
      ),
    protect: (request: Partial<ProtectRequest>) =>
      Array.fromAsync(protectHandler(context)({ ...defaults, ...request }, call)),
  };
}

test('rules are added, replaced and removed without a new release, and no key has the password', async () => {
  const { kv, protect, stored } = createCluster();
  await protect({ site: 'a.com' });
  await protect({ site: 'b.com' });
  await protect({ site: 'https://A.com/', access: 'password', password: PASSWORD });
  expect(await stored()).toMatchObject({
    deploy_id: 'd1',
    protection: [{ site: 'b.com' }, { site: 'a.com', password_hash: expect.stringMatching(/^scrypt/) }],
  });
  expect(JSON.stringify(await kv.list(''))).not.toContain(PASSWORD);
  await protect({ site: 'a.com', access: 'public' });
  expect((await stored()).protection).toMatchObject([{ site: 'b.com' }]);
  await protect({ access: 'public' });
  expect((await stored()).protection).toEqual([]);
});

test.each<[Partial<ProtectRequest>, string]>([
  [{ app: 'other' }, 'There is no app other'],
  [{ site: 'c.com' }, 'no site on the host c.com'],
  [{ access: '' }, 'not a valid kind of access'],
  [{ access: 'password' }, '12 to 256 characters'],
  [{ password: PASSWORD }, 'A password cannot be used'],
  [{ site: 'a.com', access: 'public' }, 'no protected site a.com'],
  [{ access: 'unchanged' }, 'no protected site *'],
  [{ access: 'public', exception: true }, 'needs a host or a path'],
  [{ site: 'c.com/hook', access: 'public', exception: true }, 'no site on the host c.com'],
  [{ requiresBoth: true }, 'has only one of them'],
  [{ access: 'addresses' }, 'at least one address'],
  [{ access: 'public', from: ['office'] }, 'Addresses cannot be used'],
  [{ from: ['home'] }, 'no address list home'],
  [{ from: ['10.0.0.0/33'] }, 'more than 32 bits'],
  [{ port: 5432, from: ['office'] }, 'cannot have a password or the sign-in'],
  [{ port: 5432, site: 'a.com', access: 'addresses', from: ['office'] }, 'in one request'],
  [{ port: 70_000, access: 'addresses', from: ['office'] }, 'not a single TCP port'],
  [{ site: '53/udp', access: 'addresses', from: ['office'] }, 'not a single TCP port'],
  [{ port: 25, access: 'addresses', from: ['office'] }, 'Cannot protect port 25'],
  [{ port: 5432, access: 'public' }, 'no protected port 5432'],
])('the request %j is rejected and changes nothing', async (request, message) => {
  const { protect, stored } = createCluster();
  await expect(protect(request)).rejects.toThrow(message);
  expect(await stored()).not.toHaveProperty('protection');
  expect(await stored()).not.toHaveProperty('port_protection');
});

test('protection is refused while a node is too old', async () => {
  await expect(createCluster({ version: '0.3.0' }).protect({})).rejects.toThrow('n1 runs 0.3.0');
});

test('the call fails if the master has not applied the stored protection', async () => {
  const { protect, stored } = createCluster({ isMasterDown: true });
  await expect(protect({})).rejects.toThrow('may still be public');
  expect((await stored()).protection).toHaveLength(1);
});

test('a rule with only addresses has a hash that no password matches, for peers that ignore addresses', async () => {
  const { protect, stored } = createCluster();
  await protect({ access: 'addresses', from: ['office', '10.0.0.0/8'] });
  const [{ from, password_hash: hash }] = (await stored()).protection;
  expect(from).toEqual(['office', '10.0.0.0/8']);
  expect(await matchesSitePassword(hash, hash)).toBe(false);
});

test('a port stays protected when all sites become public, until a request names it', async () => {
  const { protect, stored } = createCluster();
  await protect({ port: 5432, access: 'addresses', from: ['10.0.0.1'] });
  await protect({ site: '5432', access: 'addresses', from: ['office'] });
  await protect({ access: 'public' });
  expect((await stored()).port_protection).toEqual([{ port: 5432, from: ['office'] }]);
  await protect({ port: 5432, access: 'public' });
  expect((await stored()).port_protection).toEqual([]);
});

const withPassword = { access: 'password', password: PASSWORD };
const onlyOffice = { access: 'addresses', from: ['office'] };

const either = { ...withPassword, from: ['office'] };
const both = { ...either, requiresBoth: true };
const described = (method: string, fields = {}) => ({ site: '*', method, ...fields });
const describedEither = described('password', { from: ['office'] });
const describedBoth = { ...describedEither, requiresBoth: true };

test.each<[string, Partial<ProtectRequest>, Partial<ProtectRequest>, object, boolean]>([
  ['addresses for a site with a password', withPassword, onlyOffice, describedBoth, true],
  ['addresses for a site with the sign-in', {}, onlyOffice, { ...describedBoth, method: 'sign-in' }, true],
  ['addresses for a site that admits either', either, onlyOffice, describedBoth, true],
  ['a password for a site with addresses', onlyOffice, withPassword, describedBoth, false],
  ['a new password for a site that requires both', both, withPassword, describedBoth, false],
  ['a new password for a site that admits either', either, withPassword, describedEither, false],
  ['both parts for a site that requires both', both, either, describedBoth, false],
  ['the alternative', both, { access: 'unchanged', requiresBoth: false }, describedEither, true],
  ['a form without addresses', both, { access: 'unchanged', replace: true }, described('password'), true],
  [
    'a form with only addresses',
    both,
    { ...onlyOffice, replace: true },
    described('addresses', { from: ['office'] }),
    false,
  ],
])('a request with %s leaves the expected rule', async (_, first, second, expected, keepsSessions) => {
  const { protect, stored } = createCluster();
  await protect(first);
  const [before] = (await stored()).protection;
  await protect(second);
  const [after] = (await stored()).protection;
  expect(describeProtection(await stored())).toEqual([expected]);
  expect([after.id === before.id, after.password_hash === before.password_hash]).toEqual([
    keepsSessions,
    keepsSessions,
  ]);
});

test.each([withPassword, onlyOffice])(
  'both parts for a site with only $access need a flag',
  async (first) => {
    const { protect } = createCluster();
    await protect(first);
    await expect(protect(either)).rejects.toMatchObject({
      code: 'refused',
      hint: expect.stringContaining('--either'),
    });
  },
);

test('a path becomes public under a wider rule only on purpose, and can inherit that rule again', async () => {
  const { protect, stored } = createCluster();
  await protect({});
  await protect({ site: '/hook', ...onlyOffice });
  const unprotect = { site: '/Hook', access: 'public' };
  await protect(unprotect);
  await expect(protect(unprotect)).rejects.toMatchObject({
    code: 'refused',
    hint: expect.stringContaining('covey domain unprotect shop /Hook --public'),
  });
  await protect({ ...unprotect, exception: true });
  await protect(unprotect);
  // A peer of 0.5.0 reads this hash as a password that nobody has.
  expect((await stored()).protection).toMatchObject([
    { site: '*' },
    { site: '*/Hook', public: true, password_hash: '!' },
  ]);
  await protect({ site: '/hook', access: 'inherit' });
  expect((await stored()).protection).toMatchObject([{ site: '*' }]);
});

test('a rule of 0.5.0 stays an exception until it is tightened, but does not become one', async () => {
  const services: object[] = [];
  const protection = ['a.com', 'a.com/admin', 'b.com/admin'].map((site) => ({ site, id: site, services }));
  const { protect, stored } = createCluster({ protection });
  const exceptions = async () =>
    describeProtection(await stored()).flatMap(({ site, exception }) => (exception ? site : []));
  await protect(withPassword);
  await protect({ site: 'a.com/admin', ...withPassword });
  expect(await exceptions()).toEqual(['a.com/admin']);
  await protect({ site: 'a.com/admin', access: 'unchanged', exception: false });
  expect(await exceptions()).toEqual([]);
  expect((await stored()).protection.at(-1)).toMatchObject({ site: 'a.com/admin', services });
});

test.each<Partial<ProtectRequest>>([
  { site: 'a.com', ...onlyOffice },
  { site: 'a.com/admin' },
  { site: '' },
  { site: '/admin', exception: true },
  { site: 'a.com/hook', access: 'public', exception: true },
])('the request %j is refused while a node has version 0.5.0', async (request) => {
  const { protect } = createCluster({ version: '0.5.0' });
  await protect({ site: 'a.com' });
  await protect({ site: 'b.com', ...either });
  await expect(protect(request)).rejects.toThrow('a newer version of covey on n1');
});

test('a change of the setting `protect` fails if the master cannot confirm its rules', async () => {
  const { set, stored } = createCluster({ isMasterDown: true });
  await expect(set({ protect: [{ site: 'a.com' }] })).rejects.toThrow('may still be public');
  expect((await stored()).protection).toMatchObject([{ site: 'a.com' }]);
});
