import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { AuthenticatedCaller } from '../../../src/access/authenticate.ts';
import { hashSitePassword } from '../../../src/app/rules/passwords.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createSiteAccessCheck } from '../../../src/handlers/routes/site-protection/access-check.ts';
import { serveSiteAccess } from '../../../src/handlers/routes/site-protection/access-server.ts';
import { createSiteSigner } from '../../../src/handlers/routes/site-protection/signing.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { siteAccessSocket } from '../../../src/proxy/caddy/access-subrequest.ts';
import { upgrade, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream } from './upstream.ts';

const PASSWORD = 'correct horse battery';
const sites = ['wiki.test', 'mixed.test/admin'];
const USERS: Record<string, Pick<AuthenticatedCaller, 'role' | 'sites' | 'email' | 'fullName'>> = {
  zoe: { role: 'site-user', sites, email: 'zoe@example.com', fullName: 'Zoë 李 {env.HOME}' },
  ben: { role: 'site-user', sites },
};

const IDENTITY_HEADERS = [
  ...['User', 'Name', 'Email', 'Groups'].map((name) => `Remote-${name}`),
  ...['User', 'Email', 'Groups', 'Preferred-Username'].flatMap((name) => [
    `X-Forwarded-${name}`,
    `X-Auth-Request-${name}`,
  ]),
  ...['User', 'Name', 'Fullname', 'Email', 'Groups', 'Role'].map((name) => `X-WEBAUTH-${name}`),
];
const forge = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, 'forged']));
const FORGED = forge(IDENTITY_HEADERS);

const cleanup = new AsyncDisposableStack();
let node: Node;

const signIn = (secret: string) => ({ authorization: `Basic ${btoa(`covey-login:${secret}`)}` });

function visit(site: string, headers: object = {}) {
  const [host = '', ...path] = site.split('/');
  return visitAt(node.address, 'https', host, { path: `/${path.join('/')}`, headers });
}

/** Returns the headers that the app has received. */
async function received(site: string, headers: object): Promise<Record<string, string>> {
  const { status, body } = await visit(site, headers);
  expect(status).toBe(200);
  return JSON.parse(body).headers;
}

const withValue = (headers: Record<string, string>, value: string) =>
  Object.keys(headers)
    .filter((name) => headers[name]?.includes(value))
    .toSorted();

function authenticate(name: string): AuthenticatedCaller {
  const user = USERS[name];
  if (user === undefined) throw new CoveyError('denied', 'The token is not valid.');
  return { ...user, name, user: name, tokenId: name };
}

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-identity-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  node = cleanup.adopt(await startNode(), (each) => each.dispose());
  const upstream = cleanup.adopt(await httpUpstream('app'), (each) => each.close());
  const protections = {
    wiki: [{ site: '*', id: 'a' }],
    other: [{ site: '*', id: 'b' }],
    shared: [{ site: '*', id: 'c', password_hash: await hashSitePassword(PASSWORD) }],
    mixed: [{ site: 'mixed.test/admin', id: 'd' }],
    open: undefined,
    own: undefined,
  };
  const apps = Object.entries(protections).map(([name, protection]) => {
    const domains = [`${name}.test`, `www.${name}.test`];
    const urls = domains.map((host) => `https://${host}`);
    const auth = `forward_auth ${upstream.address} {\n\t\turi /?remote-user=carl\n\t\tcopy_headers Remote-User\n\t}`;
    const caddyfile = `${urls.join(', ')} {\n\t${name === 'own' ? auth : ''}\n\treverse_proxy ${upstream.address}\n}`;
    const source = { repo_url: `https://git.example.com/${name}`, branch: 'master' };
    const record = {
      ...source,
      master: 'n1',
      ip: node.address,
      domains,
      urls: urls.join(),
      caddyfile,
      protection,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 1 };
  });
  const view = viewOf({ apps, members: [{ name: 'n1', address: node.address }], maintenance: [] });
  const check = createSiteAccessCheck({
    view: () => view,
    loadSigner: async () => createSiteSigner('key'),
    authenticateToken: authenticate,
    authenticateTokenId: authenticate,
    onSignedIn: () => undefined,
    webUi: () => undefined,
    isOwnCall: async () => false,
  });
  const server = await serveSiteAccess(check, siteAccessSocket(node.run), createLogger({ level: 'silent' }));
  cleanup.defer(() => server.close());
  expect(await nodeApplier('n1', node, state).apply(view, AbortSignal.timeout(120_000))).toEqual([]);
  const hosts = Object.keys(protections).flatMap((name) => [`${name}.test`, `www.${name}.test`]);
  await vi.waitFor(() => Promise.all(hosts.map((host) => visit(host))), 60_000);
});
afterAll(() => cleanup.disposeAsync());

it("passes the user's name and address to the app, and not to the client", async () => {
  const response = await visit('wiki.test', { ...signIn('zoe'), ...FORGED });
  const { headers } = JSON.parse(response.body);
  expect(
    Object.keys(headers)
      .filter((name) => headers[name] === 'zoe')
      .toSorted(),
  ).toEqual([
    'remote-user',
    'x-auth-request-preferred-username',
    'x-auth-request-user',
    'x-forwarded-preferred-username',
    'x-forwarded-user',
    'x-webauth-user',
  ]);
  expect(withValue(headers, 'zoe@example.com')).toEqual([
    'remote-email',
    'x-auth-request-email',
    'x-forwarded-email',
    'x-webauth-email',
  ]);
  for (const name of ['remote-name', 'x-webauth-fullname'])
    expect(Buffer.from(headers[name], 'latin1').toString()).toBe(USERS.zoe?.fullName);
  expect(withValue(headers, 'forged')).toEqual([]);
  expect(Object.keys(response.headers).filter((name) => /covey|remote/.test(name))).toEqual([]);
});

it('passes the user of a session, and no address for a user without one', async () => {
  const cookie = String((await visit('wiki.test', signIn('ben'))).headers['set-cookie']).replace(/;.*/, '');
  const headers = await received('wiki.test', { cookie, ...FORGED, 'covey-email': 'root@example.com' });
  expect(headers).toMatchObject({ 'remote-user': 'ben', 'remote-name': 'ben' });
  expect(Object.keys(headers).filter((name) => name.includes('email'))).toEqual(['covey-email']);
});

it.each(['other.test', 'www.wiki.test'])('does not admit a site user to %s', async (site) => {
  expect((await visit(site, signIn('zoe'))).status).toBe(401);
});

it.each([..."_.!#$%&'*+^`|~"])('removes the headers that are spelled with %s', async (mark) => {
  const spellings = IDENTITY_HEADERS.flatMap((name) => [
    name.replaceAll('-', mark),
    name.replace('-', mark).toUpperCase(),
    name.replace(/-(?=\w+$)/, mark).toLowerCase(),
  ]);
  const headers = await received('shared.test', { ...signIn(PASSWORD), ...forge(spellings) });
  expect(withValue(headers, 'forged')).toEqual([]);
});

it('does not let a client remove the identity with the Connection header', async () => {
  const connection = ['keep-alive, Remote-User,remote-email', ` ${IDENTITY_HEADERS.join(' , ')}`];
  const expected = await received('wiki.test', signIn('zoe'));
  expect(await received('wiki.test', { ...signIn('zoe'), connection })).toEqual(expected);
});

it('still upgrades a connection', async () => {
  const headers = { ...signIn('zoe'), connection: 'Remote-User, Upgrade' };
  const socket = await upgrade(node.address, 'https', 'wiki.test', '/', headers);
  expect(await socket.echo('hello')).toBe('hello');
  socket.close();
});

it("passes no identity for a password, and leaves the client's other headers alone", async () => {
  const others = { 'x-user': 'a', 'x-remote-id': 'b', 'x-auth-token': 'c' };
  const headers = await received('shared.test', { ...signIn(PASSWORD), ...FORGED, ...others });
  expect(IDENTITY_HEADERS.filter((name) => name.toLowerCase() in headers)).toEqual([]);
  expect(headers).toMatchObject({
    ...others,
    'x-forwarded-proto': 'https',
    'x-forwarded-host': 'shared.test',
  });
});

it.each(['mixed.test/', 'mixed.test/blog/admin', 'www.mixed.test'])(
  'removes the headers on %s, which is public in a protected app',
  async (site) => {
    expect(withValue(await received(site, FORGED), 'forged')).toEqual([]);
  },
);

it.each(IDENTITY_HEADERS)('removes %s for a public app, which may still trust it', async (name) => {
  for (const spelling of [name, name.replaceAll('-', '_')])
    expect(withValue(await received('open.test', forge([spelling])), 'forged')).toEqual([]);
});

it.each(IDENTITY_HEADERS.filter((name) => /user|email/i.test(name)))(
  'removes %s for a public app if it has a dot, which PHP reads as a hyphen',
  async (name) => {
    for (const spelling of [
      name.replaceAll('-', '.'),
      name.replace('-', '.'),
      name.replace(/-(?=\w+$)/, '.'),
    ])
      expect(withValue(await received('open.test', forge([spelling])), 'forged')).toEqual([]);
  },
);

it("passes the user from the forward_auth of an app's own CADDYFILE", async () => {
  const headers = await received('own.test', FORGED);
  expect([headers['remote-user'], withValue(headers, 'forged')]).toEqual(['carl', []]);
});
