import { describe, expect, test } from 'vitest';
import { authenticateCaller, parseAccessData } from '../../../../src/access/authenticate.ts';
import { isInDeployScope } from '../../../../src/access/deploy-token.ts';
import { matchesTokenHash, readToken } from '../../../../src/access/token.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import { deployScopeError } from '../../../../src/engine/operations/deploy-scope.ts';
import { commonRequestFields } from '../../../../src/engine/operations/request.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { makeTokenHandler } from '../../../../src/handlers/access/tokens.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWarning } from '../../../../src/lib/warnings.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { createCaCertificate } from '../../../support/ca-certificate.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { callAs, foreignApps, guardedCluster, limits, ownApp, records } from '../../../support/tenants.ts';

const ca = await createCaCertificate();
const { signal } = new AbortController();
const users = {
  root: '{"role": "admin"}',
  anna: '{"role": "viewer"}',
  agency: JSON.stringify({ role: 'tenant', limits }),
};
const SITE = {
  repo_url: 'covey://apps/site',
  branch: 'covey-up',
  master: 'n1',
  slave: 'n2',
  settings: { source: { kind: 'upload', commit: 'a'.repeat(40) } },
};
const keys = { 'app/site': JSON.stringify(SITE) };

/** Creates a token with the real handler, and returns functions that use it. */
async function createToken(user: string, deployApp: string, { allowHostAccess = false } = {}) {
  const kv = fakeKv();
  for (const [name, value] of Object.entries(users)) kv.write(`covey/users/${name}`, value);
  for (const [name, value] of Object.entries({ ...records, site: SITE }))
    kv.write(`app/${name}`, JSON.stringify(value));
  const handler = makeTokenHandler({
    kv,
    logger: createLogger({ level: 'silent' }),
    authority: () => ca,
  });
  const caller = { name: 'root', role: 'admin' } as const;
  const { text = '', notices } = await handler(
    { user, note: '', seconds: 0, deployApp, allowHostAccess },
    { signal, caller },
  );
  const { id } = readToken(text);
  const stored = (await kv.get(`covey/tokens/${id}`))?.value ?? '';
  const access = parseAccessData({ users, tokens: { [id]: stored } });
  async function call(name: string, fields: object, responses = {}) {
    const method = clusterMethods[name as 'Up'];
    const request = method.requestDeserialize(method.requestSerialize(fields));
    const peer = guardedCluster(responses, { keys });
    const replies = await callAs({ token: text }, peer, name, request, access);
    return { replies, request: peer.called[0]?.request };
  }
  return { id, text, notices, stored, access, call };
}

const token = await createToken('root', ownApp);
const siteToken = await createToken('root', 'site');
const own = { repo: records[ownApp].repo_url, branch: 'master' };
const other = { repo: records[foreignApps[0]].repo_url, branch: 'master' };
const up = { app: 'site', source: { upload: 'b'.repeat(40) } };

const OPEN_CALLS = ['Up', 'Push', 'Deploy', 'WhoAmI', 'Apps', 'App', 'Settings', 'Nodes', 'History'];

test.each(Object.keys(clusterMethods).filter((name) => !OPEN_CALLS.includes(name)))(
  "%s is denied for an admin's deploy token",
  async (name) => {
    await expect(token.call(name, { app: ownApp, ...own })).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining(`This token can only deploy ${ownApp}`),
    });
  },
);

test.each([
  ['Deploy', other, 'another app'],
  ['Deploy', { ...own, branch: 'next' }, 'another app'],
  ['Deploy', { ...own, repo: 'https://other.example.com/agency/shop' }, 'another app'],
  ['Deploy', { ...own, fromReplica: true }, 'from-replica'],
  ['Deploy', { ...own, trial: { of: foreignApps[0] } }, 'trial'],
  ['Deploy', { ...own, noSlave: true }, 'no-slave'],
  ['Deploy', { ...own, master: 'n2' }, 'nodes'],
  ['Push', { start: { repo: 'covey://apps/site', branch: 'covey-up' } }, 'another app'],
  ['Push', { start: { ...own, force: true } }, '--force'],
  ['Up', up, 'another app'],
  ['Up', { app: ownApp, source: other }, 'source'],
  ['Up', { ...up, app: ownApp }, 'source'],
  ['App', { app: 'site' }, 'another app'],
  ['Settings', { app: 'site' }, 'another app'],
  ['History', {}, 'another app'],
])('%s with %j is denied', async (name, request, text) => {
  await expect(token.call(name, request)).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringContaining(text),
  });
});

test.each([
  { source: null },
  { source: other },
  { addDomains: ['bank.example.com'] },
  { removeDomains: ['site.example.com'] },
  { paths: [{ path: './data', use: 'release' }] },
  { project: { path: 'other' } },
  { ignoreLabels: ['auth'] },
  { protect: ['*'] },
  { share: ['data'] },
  { slave: 'n3' },
  { noSlave: true },
  { failover: 'off' },
  { durable: 'on' },
  { noStart: true },
  { adopt: true },
  { import: { source: 'root@old:/srv' } },
])('Up with %j is denied', async (fields) => {
  await expect(siteToken.call('Up', { ...up, ...fields })).rejects.toMatchObject({ code: 'denied' });
});

test('an allowed request runs with the stored URL, without nodes and without a comparison', async () => {
  const repo = 'https://job:secret@git.example.com/agency/shop.git';
  const deploy = await token.call('Deploy', { ...own, repo, master: 'n1' });
  expect(deploy.request).toMatchObject({ ...own, master: '', slave: '' });
  expect((await siteToken.call('Up', { ...up, master: 'n1' })).request).toMatchObject({ ...up, master: '' });
  const compare = [{ name: 'PASSWORD', value: Buffer.from('guess') }];
  expect((await token.call('Settings', { app: ownApp, compare })).request).toMatchObject({ compare: [] });
});

test("responses and errors omit other apps, credentials and other users' operations", async () => {
  const warning = `${foreignApps[0]} serves https://me:secret@git.example.com/x`;
  const { replies } = await token.call('Deploy', own, { Deploy: [{ warning }] });
  expect(replies).toEqual([{ warning: 'another app serves https://[redacted]@git.example.com/x' }]);
  await expect(token.call('Deploy', own, { Deploy: new Error(warning) })).rejects.toThrow(/^another app/);
  const mine = { by: `root (token ${token.id})` };
  const History = { operations: [{ by: 'root', output: 'psql' }, mine] };
  expect((await token.call('History', { app: ownApp }, { History })).replies).toEqual([
    { operations: [mine] },
  ]);
});

test('a peer that does not know the field `deploy` rejects the token', () => {
  const { deploy: _, ...older } = JSON.parse(token.stored);
  const access = parseAccessData({ users, tokens: { [token.id]: JSON.stringify(older) } });
  expect(() => authenticateCaller(access, { token: token.text }, 0)).toThrow('is not valid');
});

test('a deploy token never discards unprotected writes', () => {
  const caller = authenticateCaller(token.access, { token: token.text }, 0);
  const request = { wait: false, planOnly: false, discardWrites: true };
  expect(commonRequestFields({ caller, signal }, request, () => undefined).discardsWrites).toBeUndefined();
});

test('a tenant gets a token for their own app only, and a viewer gets none', async () => {
  const { call, notices } = await createToken('agency', ownApp);
  expect(notices?.[1]).toBe('That code runs within the limits of the tenant agency.');
  expect((await call('Deploy', own)).request).toMatchObject(own);
  await expect(call('Destroy', own)).rejects.toMatchObject({ code: 'denied' });
  await expect(createToken('agency', 'site')).rejects.toMatchObject({ code: 'refused' });
  await expect(createToken('anna', 'site')).rejects.toMatchObject({ code: 'refused' });
  await expect(createToken('root', 'missing')).rejects.toMatchObject({ code: 'not-found' });
});

test.each([
  ['the same app', 'shop', { created_at: 1 }, true],
  ['the renamed app', 'store', { created_at: 1, former_names: [{ name: 'shop', until: 20 }] }, true],
  ['a new app with the name', 'shop', { created_at: 30 }, false],
  [
    'an app that took the name',
    'shop',
    { created_at: 1, former_names: [{ name: 'blog', until: 20 }] },
    false,
  ],
  [
    'an app that had the name earlier',
    'old',
    { created_at: 1, former_names: [{ name: 'shop', until: 5 }] },
    false,
  ],
])('whether the scope includes %s', (_, name, record, expected) => {
  expect(isInDeployScope({ app: 'shop', appCreatedAt: 1, since: 10 }, { name, record })).toBe(expected);
});

describe('the right to add access to the node', () => {
  const scopeOf = ({ access, text }: typeof token) =>
    authenticateCaller(access, { token: text }, 0).deployScope;
  /** A peer of 0.4.0 removes this prefix from the hash of every deploy token. */
  const isValidOnOlderPeer = ({ stored, text }: typeof token) =>
    matchesTokenHash(readToken(text).secret, JSON.parse(stored).hash.slice('deploy:'.length));

  test('is missing by default, and an older peer rejects the token', () => {
    expect(scopeOf(siteToken)).toMatchObject({ isRestricted: true });
    expect(isValidOnOlderPeer(siteToken)).toBe(false);
  });

  test('is stored like a token of 0.4.0, which therefore keeps it', async () => {
    const trusted = await createToken('root', 'site', { allowHostAccess: true });
    expect(JSON.parse(trusted.stored).deploy).toEqual({ app: 'site', app_created_at: 0 });
    expect(scopeOf(trusted)).not.toHaveProperty('isRestricted');
    expect(isValidOnOlderPeer(trusted)).toBe(true);
  });

  test('is rejected for a token that is not a deploy token', async () => {
    await expect(createToken('root', '', { allowHostAccess: true })).rejects.toMatchObject({
      code: 'invalid',
    });
  });
});

describe('the plan of a deploy token', () => {
  const old = { ...SITE, urls: 'https://site.example.com', volumes: ['site_data'] };
  const errorOf = (fields: object, warnings: Plan['warnings'] = []) => {
    const existing = { name: 'site', index: 1, record: recordSchema.parse(old) };
    const record = recordSchema.parse({ ...old, ...fields });
    return deployScopeError({ app: 'site', warnings } as Plan, existing, { record })?.message;
  };

  test.each([
    [{ urls: 'https://site.example.com,https://bank.example.com/login' }, 'add site addresses'],
    [{ follow: { not_between: '', zone: '', report: '' } }, 'x-covey.follow'],
    [{ takeover: { after: '30s', max_age: '1h' } }, 'x-covey.takeover'],
    [{ declared: { links: ['bank:5432'] } }, 'x-covey.links'],
    [{ declared: { protect: [] } }, 'x-covey.protect'],
    [{ backup: { every: 'off' } }, 'snapshots and backups'],
    [{ backup: { exclude: ['site_data'] } }, 'snapshots and backups'],
    [{ schedules: [{ volume: 'site_data', retention: '1h:1d' }] }, 'snapshots and backups'],
  ])('is rejected if the compose file results in %j', (fields, text) => {
    expect(errorOf(fields)).toContain(text);
  });

  test('is rejected if it removes a volume', () => {
    const warning = createWarning('volume-removed', { message: 'Volume site_data is removed.' });
    expect(errorOf({ volumes: [] }, [warning])).toContain('drop data');
  });

  test('is allowed if it adds a volume with its own schedule', () => {
    const schedules = [{ volume: 'site_new', retention: '1h:1d' }];
    expect(errorOf({ volumes: ['site_data', 'site_new'], schedules })).toBeUndefined();
  });
});
