import { expect, test } from 'vitest';
import type { AuthenticatedCaller } from '../../../../../src/access/authenticate.ts';
import { NO_LIMITS } from '../../../../../src/access/people.ts';
import type { ProtectionRule } from '../../../../../src/app/protection.ts';
import { viewOf } from '../../../../../src/cluster/view.ts';
import { createSiteAccessCheck } from '../../../../../src/handlers/routes/site-protection/access-check.ts';
import { createSiteSigner } from '../../../../../src/handlers/routes/site-protection/signing.ts';
import { openSiteHandler } from '../../../../../src/handlers/routes/site-protection/single-sign-on.ts';
import { readSiteRequest } from '../../../../../src/handlers/routes/site-protection/site-request.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { holdId } from '../../../../../src/render/haproxy/hold.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const WEB_UI = 'https://covey.example.com';
const tenant = (name: string) => ({ role: 'tenant', tenant: { name, limits: NO_LIMITS } }) as const;

/** Returns a tenant's app that requires the sign-in. Each token and its ID equal its user's name. */
function createSite() {
  const users = new Map<string, Pick<AuthenticatedCaller, 'role' | 'tenant' | 'deployScope' | 'sites'>>([
    ...(['admin', 'operator', 'viewer', 'monitor'] as const).map((role) => [role, { role }] as const),
    ['owner', tenant('owner')],
    ['member', { role: 'site-user', sites: ['shop.com', '*.shop.com/wiki'] }],
    ['rival', tenant('rival')],
    ['ci', { role: 'admin', deployScope: { app: 'shop', appCreatedAt: 0, since: 0 } }],
  ]);
  const authenticate = (name: string) => {
    const user = users.get(name);
    if (user === undefined) throw new CoveyError('denied', 'The token is not valid.');
    return { ...user, name, user: name, tokenId: name };
  };
  const protection: ProtectionRule[] = [{ site: '*', id: 'first' }];
  const domains = ['shop.com', '*.shop.com', 'shop.org'];
  const caddyfile = `# caddy v2\n${domains.join(', ')} {\nrespond ok\n}`;
  const stored = () =>
    JSON.stringify({
      repo_url: 'r',
      branch: 'b',
      master: 'n1',
      owner: 'owner',
      domains,
      caddyfile,
      protection,
    });
  const clock = { now: 0 };
  const loadSigner = async () => createSiteSigner('key', () => clock.now);
  const check = createSiteAccessCheck({
    view: () =>
      viewOf({ apps: [{ key: 'app/shop', value: stored(), modifyIndex: 1 }], members: [], maintenance: [] }),
    loadSigner,
    authenticateToken: authenticate,
    authenticateTokenId: authenticate,
    onSignedIn: () => undefined,
    webUi: () => WEB_UI,
    isOwnCall: async () => false,
  });
  const kv = fakeKv();
  const visit = async (url: string, headers: object = {}) => {
    const { protocol, host, origin } = new URL(url);
    const request = readSiteRequest({
      'covey-app': holdId('shop'),
      'covey-host': host,
      'covey-method': 'GET',
      'covey-uri': url.slice(origin.length),
      'x-forwarded-proto': protocol.slice(0, -1),
      ...headers,
    });
    if (request === undefined) throw new Error(`${url} is malformed.`);
    const { status, headers: { location = '' } = {}, cookies = [] } = await check(request);
    const [cookie = '', shared = ''] = cookies.map((each) => each.replace(/;.*/, ''));
    return { status, location, cookie, shared };
  };
  const openSite = async (ticket: string, user: string, app = 'shop') => {
    kv.write('app/shop', stored());
    const call = { caller: authenticate(user), signal: new AbortController().signal };
    return (await openSiteHandler({ kv }, loadSigner)({ app, ticket }, call)).url ?? '';
  };
  /** Follows the redirect to the web UI, and returns the URL and the cookie for the way back. */
  const signInAtWebUi = async (url: string, user: string) => {
    const { location, cookie } = await visit(url, { accept: 'text/html' });
    const ticket = location.replace(`${WEB_UI}/#/site/shop/`, '');
    return { url: await openSite(ticket, user), cookie, ticket };
  };
  return { users, protection, clock, visit, openSite, signInAtWebUi };
}

const withToken = (token: string) => ({ authorization: `Basic ${btoa(`covey-login:${token}`)}` });

test.each([
  ['admin', 205],
  ['operator', 205],
  ['viewer', 205],
  ['owner', 205],
  ['monitor', 401],
  ['rival', 401],
  ['ci', 401],
  ['unknown', 401],
])('the token of the user %s gets the status %i', async (user, status) => {
  expect(await createSite().visit('https://shop.com/', withToken(user))).toMatchObject({ status });
});

test.each([
  ['https://shop.com/admin', 205],
  ['https://a.shop.com/wiki', 205],
  ['https://a.shop.com/wiki/page?to=/../x', 205],
  ['https://a.shop.com/', 401],
  ['https://a.shop.com/wikileaks', 401],
  ['https://a.shop.com/wiki/../admin', 401],
  ['https://a.shop.com/wiki/%2e%2e/admin', 401],
  ['https://a.shop.com/wiki/..;/admin', 401],
  ['https://a.b.shop.com/wiki', 401],
  ['https://myshop.com/', 401],
])('a site user gets %s with the status %i', async (url, status) => {
  expect(await createSite().visit(url, withToken('member'))).toMatchObject({ status });
});

test("a site user's session is valid only for their current sites", async () => {
  const { visit, signInAtWebUi, users } = createSite();
  const { url, cookie: state } = await signInAtWebUi('https://a.shop.com/wiki', 'member');
  const { cookie } = await visit(url, { cookie: state });
  expect(await visit('https://a.shop.com/wiki/page', { cookie })).toMatchObject({ status: 204 });
  expect(await visit('https://a.shop.com/admin', { cookie })).toMatchObject({ status: 401 });
  users.set('member', { role: 'site-user', sites: ['shop.com'] });
  expect(await visit('https://a.shop.com/wiki/page', { cookie })).toMatchObject({ status: 401 });
});

test("a sign-in covers the app's other hosts in the same domain, from the same address and for the same time", async () => {
  const { visit, clock } = createSite();
  const client = { 'covey-client': '192.0.2.7' };
  const { shared: cookie } = await visit('https://shop.com/', { ...client, ...withToken('member') });
  clock.now = 11 * 60 * 60_000;
  const exchanged = await visit('https://a.shop.com/wiki', { ...client, cookie });
  expect(exchanged).toMatchObject({ status: 204, cookie: expect.stringMatching(/^__Host-/) });
  for (const [url, headers] of [
    ['https://a.shop.com/wiki', { 'covey-client': '192.0.2.8' }],
    ['https://a.shop.com/wiki', { ...client, 'covey-forwarded-for': '192.0.2.8' }],
    ['https://a.shop.com/admin', client],
    ['https://shop.org/', client],
  ] as const)
    expect(await visit(url, { ...headers, cookie })).toMatchObject({ status: 401 });
  expect(await visit('https://a.shop.com/wiki', { cookie: exchanged.cookie })).toMatchObject({ status: 204 });
  clock.now = 12 * 60 * 60_000;
  expect(await visit('https://a.shop.com/wiki', { cookie: exchanged.cookie })).toMatchObject({ status: 401 });
});

test('one single sign-on satisfies all rules that exist at that time', async () => {
  const { visit, signInAtWebUi, protection } = createSite();
  protection.push({ site: '*/admin', id: 'second', adds: true });
  const { url, cookie: state } = await signInAtWebUi('https://shop.com/admin', 'viewer');
  const { cookie } = await visit(url, { cookie: state });
  for (const path of ['/', '/admin'])
    expect(await visit(`https://shop.com${path}`, { cookie })).toMatchObject({ status: 204 });
  protection.fill({ site: '*', id: 'third' }, 0, 1);
  expect(await visit('https://shop.com/admin', { cookie })).toMatchObject({ status: 401 });
});

test.each([
  ['https://shop.org', 200],
  ['https://a.shop.com', 200],
  ['https://shop.com:8443', 401],
  ['http://shop.com', 401],
  ['https://other.com', 401],
  ['null', 401],
])('a CORS preflight from %s gets the status %i from the peer', async (origin, status) => {
  const headers = { 'covey-method': 'OPTIONS', 'access-control-request-method': 'PUT', origin };
  expect(await createSite().visit('https://shop.com/', headers)).toMatchObject({ status });
});

test('a site user gets no grant for another site, and cannot find out whether an app exists', async () => {
  const { signInAtWebUi, openSite } = createSite();
  await expect(signInAtWebUi('https://a.shop.com/', 'member')).rejects.toThrow(
    'member may not open a.shop.com/.',
  );
  for (const app of ['shop', 'missing'])
    await expect(openSite('x', 'member', app)).rejects.toThrow(
      `a site of ${app} is not valid or has expired`,
    );
});

test('a token is neither requested nor accepted over plain HTTP', async () => {
  expect(await createSite().visit('http://shop.com/', withToken('admin'))).toMatchObject({ status: 403 });
});

test('a request for an app that the records do not protect is not admitted', async () => {
  expect(await createSite().visit('https://shop.com/', { 'covey-app': 'x' })).toMatchObject({ status: 503 });
});

test.each<[string, (site: ReturnType<typeof createSite>) => unknown]>([
  ['its token is revoked', ({ users }) => users.delete('viewer')],
  ['it is 12 hours old', ({ clock }) => Object.assign(clock, { now: 12 * 60 * 60_000 })],
  ['the site is protected again', ({ protection }) => protection.fill({ site: '*', id: 'second' })],
])('a session stops working when %s', async (_, change) => {
  const site = createSite();
  const { cookie } = await site.visit('https://shop.com/', withToken('viewer'));
  expect(await site.visit('https://shop.com/', { cookie })).toMatchObject({ status: 204 });
  change(site);
  const cookies = `${cookie}; ${cookie.replace('first', 'second')}`;
  expect(await site.visit('https://shop.com/', { cookie: cookies })).toMatchObject({ status: 401 });
});

test.each(['https://shop.com/cart?item=1', 'https://shop.com//other.com/'])(
  'single sign-on returns the browser to %s with a session',
  async (start) => {
    const { visit, signInAtWebUi } = createSite();
    const { url, cookie } = await signInAtWebUi(start, 'viewer');
    const returned = await visit(url, { cookie });
    expect(returned).toMatchObject({ status: 302, location: start });
    expect(await visit(start, { cookie: returned.cookie })).toMatchObject({ status: 204 });
  },
);

test('a grant is rejected in another browser, on another host, as a session and after a minute', async () => {
  const { visit, signInAtWebUi, clock } = createSite();
  const { url, cookie } = await signInAtWebUi('https://shop.com/', 'viewer');
  const other = await signInAtWebUi('https://shop.com/', 'viewer');
  expect(await visit(url, { cookie: other.cookie })).toMatchObject({ status: 403 });
  expect(await visit(url.replace('shop.com', 'www.shop.com'), { cookie })).toMatchObject({ status: 403 });
  const asSession = `__Host-covey-access-first=${url.replace(/.*=/, '')}`;
  expect(await visit('https://shop.com/', { cookie: asSession })).toMatchObject({ status: 401 });
  clock.now = 60_000;
  expect(await visit(url, { cookie })).toMatchObject({ status: 403 });
});

test('a ticket with a changed origin gets no grant', async () => {
  const { signInAtWebUi, openSite } = createSite();
  const [payload = '', signature] = (await signInAtWebUi('https://shop.com/', 'viewer')).ticket.split('.');
  const changed = Buffer.from(payload, 'base64url').toString().replace('shop.com', 'other.com');
  const ticket = `${Buffer.from(changed).toString('base64url')}.${signature}`;
  await expect(openSite(ticket, 'viewer')).rejects.toMatchObject({ code: 'invalid' });
});

test('a session is transferred only to an exact host, and only from the address that has asked for it', async () => {
  const { visit } = createSite();
  const from = (client: string, cookie = '') => ({
    'sec-fetch-dest': 'document',
    'covey-client': client,
    cookie,
  });
  const session = (await visit('https://shop.org/', { ...from('192.0.2.1'), ...withToken('admin') })).cookie;
  expect(await visit('https://any.shop.com/', from('192.0.2.1'))).toMatchObject({ status: 401 });
  expect(await visit('https://shop.com/', from('192.0.2.2'))).toMatchObject({ status: 401 });
  const { location, cookie: state } = await visit('https://shop.com/', from('192.0.2.1'));
  const statusAfterTransferFrom = async (client: string) => {
    const reply = await visit(location, from(client, session));
    const { cookie } = await visit(reply.location, from('192.0.2.1', state));
    return (await visit('https://shop.com/', { cookie })).status;
  };
  expect([await statusAfterTransferFrom('192.0.2.2'), await statusAfterTransferFrom('192.0.2.1')]).toEqual([
    401, 204,
  ]);
});
