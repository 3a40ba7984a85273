import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { hashSitePassword } from '../../../src/app/rules/passwords.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createSiteAccessCheck } from '../../../src/handlers/routes/site-protection/access-check.ts';
import { serveSiteAccess } from '../../../src/handlers/routes/site-protection/access-server.ts';
import { createSiteSigner } from '../../../src/handlers/routes/site-protection/signing.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { siteAccessSocket } from '../../../src/proxy/caddy/access-subrequest.ts';
import { launchChromium } from '../../support/chromium.ts';
import { visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { startNode } from './support.ts';
import { listening } from './upstream.ts';

const TOKEN = `covey_${'a'.repeat(12)}_${'b'.repeat(64)}`;
const [SITE_PASSWORD, ADMIN_PASSWORD] = ['correct horse battery', 'another long password'];
const LOGINS = {
  token: { username: 'anna', password: TOKEN },
  site: { username: 'covey-login', password: SITE_PASSWORD },
  admin: { username: 'covey-login', password: ADMIN_PASSWORD },
};
type Login = keyof typeof LOGINS;

const cleanup = new AsyncDisposableStack();
let browser: Browser;
/** The methods of all requests that have reached the apps. */
const methods: string[] = [];

/** An app that allows calls from every origin, and responds with the user and any credentials. */
const appServer = createServer(({ method = '', headers }, response) => {
  methods.push(method);
  const cors = {
    'access-control-allow-origin': headers.origin ?? '',
    'access-control-allow-credentials': 'true',
  };
  const received = [method, headers['remote-user'], headers.cookie, headers.authorization];
  response.writeHead(200, { ...cors, 'content-type': 'text/html' }).end(received.filter(Boolean).join(' '));
});

function authenticate(isValid: boolean) {
  if (!isValid) throw new CoveyError('denied', 'The token is not valid.');
  return { name: 'anna', user: 'anna', role: 'viewer', tokenId: 'id' } as const;
}

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-browser-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  const node = cleanup.adopt(await startNode(), (each) => each.dispose());
  const upstream = cleanup.adopt(await listening(appServer), (each) => each.close());
  const admin = {
    site: '*/admin',
    id: 'c',
    password_hash: await hashSitePassword(ADMIN_PASSWORD),
    adds: true,
  };
  const site = { site: '*', id: 'b', password_hash: await hashSitePassword(SITE_PASSWORD), adds: true };
  const apps = {
    wiki: {
      domains: ['wiki.test', 'api.wiki.test', 'pages.test'],
      protection: [{ site: '*', id: 'a', adds: true }, admin],
    },
    shop: { domains: ['shop.firm.test', 'api.firm.test', 'store.test'], protection: [site, admin] },
    other: { domains: ['other.wiki.test'] },
  };
  const entries = Object.entries(apps).map(([name, fields]) => {
    const urls = fields.domains.map((host) => `https://${host}`);
    const caddyfile = `${urls.join(', ')} {\n\treverse_proxy ${upstream.address}\n}`;
    const source = { repo_url: `https://git.example.com/${name}`, branch: 'master' };
    const record = { ...source, master: 'n1', ip: node.address, urls: urls.join(), caddyfile, ...fields };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 1 };
  });
  const view = viewOf({ apps: entries, members: [{ name: 'n1', address: node.address }], maintenance: [] });
  const check = createSiteAccessCheck({
    view: () => view,
    loadSigner: async () => createSiteSigner('key'),
    authenticateToken: (token) => authenticate(token === TOKEN),
    authenticateTokenId: (id) => authenticate(id === 'id'),
    onSignedIn: () => undefined,
    webUi: () => undefined,
    isOwnCall: async () => false,
    addressLists: () => new Map(),
    checkProofKey: () => 'key',
  });
  const server = await serveSiteAccess(check, siteAccessSocket(node.run), createLogger({ level: 'silent' }));
  cleanup.defer(() => server.close());
  expect(await nodeApplier('n1', node, state).apply(view, AbortSignal.timeout(120_000))).toEqual([]);
  const hosts = Object.values(apps).flatMap(({ domains }) => domains);
  await vi.waitFor(() => Promise.all(hosts.map((host) => visitAt(node.address, 'https', host))), 60_000);
  const flags = [`--host-resolver-rules=MAP *.test ${node.address}, MAP * ~NOTFOUND`, '--no-proxy-server'];
  browser = cleanup.adopt(await launchChromium(...flags), (each) => each.close());
});
afterAll(() => cleanup.disposeAsync());

async function newPage(): Promise<Page> {
  const context = await browser.createBrowserContext();
  onTestFinished(() => context.close());
  return context.newPage();
}

/** Opens a URL, and types the logins into the browser's prompts. Returns the page's text. */
async function open(page: Page, url: string, ...logins: Login[]): Promise<string> {
  const session = await page.createCDPSession();
  session.on('Fetch.requestPaused', ({ requestId }) => session.send('Fetch.continueRequest', { requestId }));
  session.on('Fetch.authRequired', ({ requestId }) => {
    const login = logins.shift();
    const authChallengeResponse = login
      ? ({ response: 'ProvideCredentials', ...LOGINS[login] } as const)
      : ({ response: 'CancelAuth' } as const);
    void session.send('Fetch.continueWithAuth', { requestId, authChallengeResponse });
  });
  await session.send('Fetch.enable', { handleAuthRequests: true, patterns: [{ resourceType: 'Document' }] });
  const response = await page.goto(url);
  const text = await response?.text();
  // While requests are intercepted, Chromium could skip CORS preflights.
  await session.detach();
  expect(logins).toEqual([]);
  return text ?? '';
}

const callFrom = (page: Page, url: string) =>
  page.evaluate(
    (target) =>
      fetch(target, { method: 'PUT', credentials: 'include', headers: { authorization: 'Bearer own' } }).then(
        (response) => response.text(),
        () => 'blocked',
      ),
    url,
  );

it.each<[string, string, Login, string]>([
  ['wiki.test', 'api.wiki.test', 'token', ' anna'],
  ['api.wiki.test', 'wiki.test', 'token', ' anna'],
  ['shop.firm.test', 'api.firm.test', 'site', ''],
])(
  'after a sign-in at %s, its page calls %s, which opens without a prompt',
  async (first, second, login, user) => {
    const page = await newPage();
    expect(await open(page, `https://${first}/`, login)).toBe(`GET${user}`);
    expect(await callFrom(page, `https://${second}/items`)).toBe(`PUT${user} Bearer own`);
    expect(await open(page, `https://${second}/`)).toBe(`GET${user}`);
    expect(methods).not.toContain('OPTIONS');
  },
);

it.each<[string, string, Login[], string]>([
  ['wiki.test/', 'pages.test/a?b=c', ['token'], 'GET anna'],
  ['pages.test/admin/x', 'wiki.test/admin/y', ['token', 'admin'], 'GET anna'],
  ['shop.firm.test/', 'store.test/', ['site'], 'GET'],
])(
  'after a sign-in at %s, %s in another domain opens without a prompt',
  async (first, second, logins, text) => {
    const page = await newPage();
    expect(await open(page, `https://${first}`, ...logins)).toBe(text);
    expect([await open(page, `https://${second}`), page.url()]).toEqual([text, `https://${second}`]);
  },
);

it('another domain gets only the sessions that the browser has', async () => {
  const page = await newPage();
  await open(page, 'https://shop.firm.test/', 'site');
  expect(await open(page, 'https://store.test/admin/')).toContain('the password for /admin');
  expect(await open(page, 'https://pages.test/')).toContain('This site is private');
});

it('another browser with the same address must sign in, also with the link that carries a session', async () => {
  const page = await newPage();
  await open(page, 'https://wiki.test/secret', 'token');
  const urls: string[] = [];
  page.on('request', (request) => urls.push(request.url()));
  await open(page, 'https://pages.test/');
  expect(urls.join()).not.toContain('secret');
  const link = urls.find((url) => url.includes('covey-sessions')) ?? 'about:blank';
  const other = await newPage();
  for (const url of [link, 'https://pages.test/', link])
    expect(await open(other, url)).toContain('This site is private');
  expect([await open(other, 'https://pages.test/a', 'token'), other.url()]).toEqual([
    'GET anna',
    'https://pages.test/a',
  ]);
});

it('another app in the same domain receives no cookie, and its page cannot call the app', async () => {
  const page = await newPage();
  await open(page, 'https://wiki.test/', 'token');
  expect(await open(page, 'https://other.wiki.test/')).toBe('GET');
  expect(await callFrom(page, 'https://api.wiki.test/items')).toBe('blocked');
});

it.each<[string, Login[], string]>([
  ['shop.firm.test', ['site', 'admin'], 'GET'],
  ['shop.firm.test', ['admin', 'site'], 'GET'],
  ['wiki.test', ['token', 'admin'], 'GET anna'],
  ['wiki.test', ['admin', 'token'], 'GET anna'],
])('%s/admin asks once for each of %j', async (host, logins, text) => {
  const page = await newPage();
  expect(await open(page, `https://${host}/admin/`, ...logins)).toBe(text);
  for (const path of ['/', '/admin/users']) expect(await open(page, `https://${host}${path}`)).toBe(text);
});

it.each<Login>(['site', 'admin'])(
  'the %s password alone does not open a path that needs two',
  async (login) => {
    expect(await open(await newPage(), 'https://shop.firm.test/admin/', login)).toContain(
      'This site is private',
    );
  },
);
