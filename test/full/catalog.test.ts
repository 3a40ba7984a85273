// Miniflux is installed from the gallery, and then upgraded. The tests run in order, on one app.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { publishCatalog, useOnlyCatalog } from '../e2e/catalogs.ts';
import { covey as coveyOn, eventually, must, record, requestVia, rootCertificate } from '../e2e/support.ts';
import { createLaptop, fetchPage, findLeaks, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { createUserToken, openWebUi, type WebUi } from '../e2e/web-ui.ts';
import { findAccessibilityViolations } from '../integration/ui/browser.ts';
import { GATEWAY } from '../real-apps/client.ts';
import { loadAppImages } from '../real-apps/images.ts';
import { launchChromium } from '../support/chromium.ts';
import { dokployTemplate, readerTemplate, SOCKET_COMPOSE } from '../support/templates.ts';

const APP = 'reader';
const HOST = 'feeds.catalog.lab';
const AUTH_HOST = 'auth.portal.catalog.lab';
const NODE_IMAGE = 'node:26-trixie-slim';
const SERVER =
  '$$s = IO::Socket::INET->new(LocalPort => 8080, Listen => 50, ReuseAddr => 1); $$SIG{PIPE} = "IGNORE"; while ($$c = $$s->accept) { while (<$$c>) { last if /^\\r$$/ } print $$c "HTTP/1.0 200 OK\\r\\n\\r\\nok"; close $$c }';
const OTHERS = { ...dokployTemplate('admin', { compose: SOCKET_COMPOSE }), ...pagesTemplate('api') };
/** Compose, a shell and an env file would each change a part of this value. */
const AWKWARD = `hush $HOME $\{X} $$ "a" 'b' # \\n\nsecond line`;
const cleanup = new AsyncDisposableStack();
let laptop: Laptop;
let ui: WebUi;
let password = '';

const covey = (...args: string[]) => laptop.covey('', ...args);
const variable = (name: string) => covey('exec', APP, 'web', '--', 'printenv', name);
const mountedFiles = () => covey('exec', APP, 'web', '--', 'cat', '/etc/a.ini', '/etc/b.ini');

/** Two web servers with a domain each. The second one has the given service name. */
function pagesTemplate(second: string) {
  const service = `{ image: "debian:trixie-slim", init: true, command: [perl, -MIO::Socket, -e, '${SERVER}'] }`;
  return dokployTemplate('pages', {
    compose: `services:\n  web: ${service}\n  ${second}: ${service}\n`,
    toml: twoDomains(second, 'api'),
  });
}

/** Returns a template's settings with the app's domain for `web`, and a subdomain for a second service. */
function twoDomains(second: string, subdomain: string): string {
  const domain = (name: string, prefix: string) =>
    `[[config.domains]]\nserviceName = "${name}"\nport = 8080\nhost = "${prefix}$\{main}"\n`;
  return `[variables]\nmain = "$\{domain}"\n${domain('web', '')}${domain(second, `${subdomain}.`)}`;
}

/** `auth` responds with the Authorization header. `web` starts only if it gets that through auth's site. */
function portalTemplate(nodeAddress: string) {
  const serve =
    'http.createServer((request, response) => response.end(request.headers.authorization)).listen(8080)';
  const call = `https.get("https://${AUTH_HOST}/", { rejectUnauthorized: false }, ({ statusCode }) => { if (statusCode !== 200) throw new Error("received " + statusCode); ${serve} })`;
  const service = (script: string) => `image: "${NODE_IMAGE}", init: true, command: [node, -e, '${script}']`;
  return dokployTemplate('portal', {
    compose: `services:\n  auth: { ${service(serve)} }\n  web: { ${service(call)}, extra_hosts: ["${AUTH_HOST}:${nodeAddress}"] }\n`,
    toml: twoDomains('auth', 'auth'),
  });
}

/** Runs an installation, and returns each status with which a host responded until it was private. */
async function statusesDuring(hosts: readonly string[], install: () => Promise<void>): Promise<number[]> {
  const ca = await rootCertificate(GATEWAY);
  const statuses = new Set<number>();
  const poll = (host: string) =>
    eventually(
      async () => {
        // A host without a site or a certificate has no response.
        const { status } = await requestVia(GATEWAY, { host, ca }).catch(() => ({ status: 0 }));
        statuses.add(status);
        return status;
      },
      (status) => status === 401,
      180_000,
      50,
    );
  await Promise.all([install(), ...hosts.map(poll)]);
  return [...statuses].filter((status) => status !== 0 && status < 500);
}

/** Expects the first password to work, which needs the database of the installation. */
async function expectLogin(host = HOST): Promise<void> {
  const headers = { authorization: `Basic ${btoa(`operator:${password}`)}` };
  await fetchPage(GATEWAY, host, '/healthcheck');
  const { body } = await requestVia(GATEWAY, {
    host,
    path: '/v1/me',
    ca: await rootCertificate(GATEWAY),
    headers,
  });
  expect(JSON.parse(body)).toMatchObject({ username: 'operator' });
}

async function removeAll(): Promise<void> {
  for (const app of [APP, 'admin', 'pages', 'portal', 'neighbor']) await removeApp(app);
  await coveyOn('node1', 'user', 'remove', 'gallery-admin');
}

beforeAll(async () => {
  await loadAppImages('miniflux');
  await removeAll();
  cleanup.defer(removeAll);
  cleanup.use(await useOnlyCatalog({ ...readerTemplate(), ...OTHERS }));
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  // The gallery shows the node's cached listing, which may be that of another test file.
  await covey('catalog', 'search');
  // Nodes reject browsers until the cluster has a token.
  const token = await createUserToken('gallery-admin', '--role', 'admin');
  await eventually(
    () => laptop.attempt('', ['user', 'whoami'], { COVEY_TOKEN: token }),
    ({ exitCode }) => exitCode === 0,
  );
  ui = await openWebUi(cleanup.use(await launchChromium()), `https://${await lab.address(GATEWAY)}:7700`);
  await ui.signIn(token);
});
afterAll(() => cleanup.disposeAsync());
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await ui.page.evaluate('document.body.innerText'));
});

it('installs a template from the gallery with only a domain, which is private until it is opened', async () => {
  await ui.open('new');
  await ui.page.waitForSelector('.gallery img');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  await ui.click('feeds');
  expect(await ui.textsOf('.gallery-description')).toEqual(['Reads <b>feeds</b>.']);
  await ui.waitForText('miniflux:covey-lab');
  await ui.page.locator('.gallery a').click();
  await ui.fill('Domain', HOST);
  await ui.click('Review');
  await ui.waitForText('db:/var/lib/postgresql/data');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  expect(await statusesDuring([HOST], () => ui.click('Install'))).toEqual([401]);
  await ui.waitForText(`covey exec ${APP} web -- printenv ADMIN_PASSWORD`);
  await ui.waitForText(`https://${HOST}`);
  password = await variable('ADMIN_PASSWORD');
  await ui.waitForText(`covey domain unprotect ${APP}`);
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  expect(await ui.page.evaluate('document.body.innerText')).not.toContain('CORS');
  await ui.click('Create a password');
  await ui.waitForText('Password (shown only now)');
  const sitePassword = (await ui.textsOf('dialog .command code')).find((text) => /^\w{32}$/.test(text));
  await ui.submit('Save');
  // The app reads the Authorization header too, so the session has to be in the cookie.
  const ca = await rootCertificate(GATEWAY);
  const me = (headers: Record<string, string>) =>
    requestVia(GATEWAY, { host: HOST, path: '/v1/me', ca, headers });
  const signedIn = await eventually(
    () => me({ authorization: `Basic ${btoa(`covey-login:${sitePassword}`)}` }),
    ({ headers }) => headers['set-cookie'] !== undefined,
  );
  const cookie = String(signedIn.headers['set-cookie']).replace(/;.*/, '');
  const authorization = `Basic ${btoa(`operator:${password}`)}`;
  expect([(await me({ authorization })).status, (await me({ authorization, cookie })).status]).toEqual([
    401, 200,
  ]);
  await ui.click('Open to everyone');
  await ui.submit('Remove the rule');
  await expectLogin();
  expect(await covey('exec', APP, 'web', '--', 'cat', '/etc/login.txt')).toBe(`operator:${password}`);
  expect(ui.errors).toEqual([]);
});

it("keeps the app's edit to a mounted file that has a variable", async () => {
  expect(await mountedFiles()).toBe(`host=${HOST}url=https://${password}@${HOST}`);
  await covey('exec', APP, 'web', '--', 'sh', '-c', 'printf " edited " >> /etc/a.ini');
  await covey('move', APP, '--to', (await record(APP))?.slave ?? '', '--yes');
  expect(await mountedFiles()).toBe(`host=${HOST} edited url=https://${password}@${HOST}`);
});

it('gives a service variables that its template does not have, in the CLI and in the web UI', async () => {
  const output = await covey('env', 'set', APP, 'TZ=Europe/Paris');
  expect(output).toContain(`covey env set ${APP} SERVICE:TZ`);
  const mistyped = await laptop.attempt('', ['env', 'set', APP, 'wbe:TZ=Europe/Paris']);
  expect(mistyped.all).toMatch(/has no service wbe.*db, web/s);
  const database = () => covey('exec', APP, 'db', '--', 'hostname');
  const before = await database();
  await covey('env', 'set', APP, `web:NOTE=${AWKWARD}`);
  expect([await variable('NOTE'), await database()]).toEqual([AWKWARD, before]);
  expect(await findLeaks('hush $')).toEqual([]);

  await ui.open(`app/${APP}/variables`);
  await ui.waitForText('web:NOTE');
  await ui.click('Add a variable');
  await ui.fill('Name', 'BATCH_SIZE');
  await ui.page.select('dialog select', 'web');
  await ui.fill('Value', '7');
  await ui.submit('Add to the changes');
  await ui.page.click('[aria-label="Change web:BATCH_SIZE"]');
  await ui.fill('Value', '7');
  await ui.submit('Add to the changes');
  await ui.click('Apply the changes');
  await ui.submit('Apply and deploy');
  await ui.page.waitForSelector('main .alert', { hidden: true });
  await covey('env', 'remove', APP, 'TZ', '--wait');
  expect(await variable('BATCH_SIZE')).toBe('7');
  expect(await covey('env', 'list', APP)).toMatch(/^web:BATCH_SIZE +set by name$/m);
  expect(ui.errors).toEqual([]);
});

it('reports a changed template, and upgrades it through a rehearsal with the same variables', async () => {
  await publishCatalog({ ...readerTemplate(30), ...OTHERS });
  const { all } = await laptop.attempt('', ['app', 'outdated', APP]);
  expect(all).toContain(`covey up catalog:lab/reader --name ${APP}`);
  const output = await covey('up', 'catalog:reader', '--yes');
  expect(output).toMatch(
    /^ {7}ADMIN_PASSWORD.*\+ +POLLING_FREQUENCY.*The release works on.*https:\/\/feeds.*printenv ADMIN_PASSWORD/ms,
  );
  expect([await variable('POLLING_FREQUENCY'), await variable('ADMIN_PASSWORD')]).toEqual(['30', password]);
  expect([await variable('NOTE'), await variable('BATCH_SIZE')]).toEqual([AWKWARD, '7']);
  await expectLogin();
});

it('shows the difference in the web UI, and upgrades there', async () => {
  await publishCatalog({ ...readerTemplate(15), ...OTHERS });
  await ui.open(`app/${APP}/settings`);
  await ui.waitForText('POLLING_FREQUENCY:-15');
  await ui.click('Rehearse the upgrade');
  await ui.submit('Start the rehearsal');
  await ui.click('Deploy the upgrade');
  await ui.submit('Deploy');
  await eventually(
    () => variable('POLLING_FREQUENCY'),
    (value) => value === '15',
    120_000,
    1_000,
  );
  expect(await covey('up', 'catalog:reader', '--plan', '--wait')).toContain('The template has not changed.');
  await expectLogin();
  expect(ui.errors).toEqual([]);
});

it('passes a new domain to the template, and to the mounted files that are not edited', async () => {
  const host = `new.${HOST}`;
  await covey('domain', 'add', APP, host, '--yes');
  const { all } = await laptop.attempt('', ['domain', 'remove', APP, HOST, '--yes']);
  expect(all).toMatch(/web:\/etc\/a.ini was edited.*\/.covey\/configs\/files-a.ini/s);
  expect(await mountedFiles()).toBe(`host=${HOST} edited url=https://${password}@${host}`);
  expect(await covey('exec', APP, 'web', '--', 'cat', '/.covey/configs/files-a.ini')).toBe(`host=${host}`);
  // The new password is written before the start, so the undo has to restore the previous one.
  const failing = ['--env', 'admin_password=other', '--env', 'web:DATABASE_URL=none'];
  const failed = await laptop.attempt('', ['up', 'catalog:reader', '--yes', '--no-rehearse', ...failing]);
  expect(failed.all).toMatch(/reader-web-\d/);
  expect(failed.exitCode).not.toBe(0);
  expect(await mountedFiles()).toBe(`host=${HOST} edited url=https://${password}@${host}`);
  expect(await variable('BASE_URL')).toBe(`https://${host}`);
  await expectLogin(host);
});

it('protects all sites of an installation on a terminal, and prints the command that opens them', async () => {
  const hosts = ['pages.catalog.lab', 'api.pages.catalog.lab'];
  const args = ['up', 'catalog:pages', '--domain', 'pages.catalog.lab', '--env', 'api:MODE=own'];
  let screen = '';
  const install = async () => {
    screen = await laptop.answer('', args, '\n');
  };
  expect(await statusesDuring(hosts, install)).toEqual([401]);
  const headers = { authorization: `Basic ${btoa(`covey-login:${/Password: +(\w+)/.exec(screen)?.[1]}`)}` };
  const ca = await rootCertificate(GATEWAY);
  for (const host of hosts) expect((await requestVia(GATEWAY, { host, ca, headers })).body).toBe('ok');
  await ui.open('new/catalog/lab/pages');
  await ui.fill('Domain', 'more.catalog.lab');
  await ui.click('Review');
  await ui.waitForText('(CORS)');
  await laptop.paste(screen.trim().split('\n').at(-1) ?? '');
  for (const host of hosts) expect(await fetchPage(GATEWAY, host, '/')).toBe('ok');
});

it('retains the variable of a service that an upgrade removes, so that a rollback has it', async () => {
  await publishCatalog({ ...readerTemplate(15), ...OTHERS, ...pagesTemplate('backend') });
  expect(await covey('up', 'catalog:pages', '--yes')).toMatch(
    /no service api.*covey env remove pages api:MODE/s,
  );
  await covey('env', 'remove', 'pages', 'api:MODE');
  expect(await covey('env', 'list', 'pages')).toContain('pages has no variables.');
  const [first] = JSON.parse(await covey('app', 'releases', 'pages', '--json')).releases;
  await covey('rollback', 'pages', '--to', first.deployId, '--code-only', '--yes');
  expect(await covey('exec', 'pages', 'api', '--', 'printenv', 'MODE')).toBe('own');
});

it('installs a template with access to the node only with explicit consent', async () => {
  await ui.open('new/catalog/lab/admin');
  await ui.waitForText('Service web uses the Docker socket');
  expect(await ui.page.$('main [type=submit]:not(:disabled, [aria-disabled])')).toBeNull();
  expect((await laptop.attempt('', ['up', 'catalog:admin', '--yes'])).all).toContain('--allow-host-access');
  expect(await record('admin')).toBeUndefined();
  await covey('up', 'catalog:admin', '--yes', '--allow-host-access');
  expect(await record('admin')).toBeDefined();
});

it('admits the calls of a private app to its own sites on its node, and no other caller', async () => {
  const [master, other] = [await lab.address('node1'), await lab.address('node2')];
  await lab.copyImageToMachines(NODE_IMAGE);
  await publishCatalog({ ...readerTemplate(15), ...OTHERS, ...portalTemplate(master) });
  const onMaster = ['--master', 'node1', '--no-replica', '--allow-host-access'];
  const args = ['up', 'catalog:portal', '--domain', 'portal.catalog.lab', ...onMaster];
  expect(await laptop.answer('', args, '\n')).toMatch(/portal is private.*CORS/s);

  /** Calls the site at a node's address from a container's network. Returns the body and the status. */
  const call = async (container: string, address: string, ...options: string[]) => {
    const pid = await must('node1', 'docker', 'inspect', '-f', '{{.State.Pid}}', container);
    const curl = ['curl', '-sk', '-w', ' %{http_code}', '--connect-to', `::${address}:`, ...options];
    const request = ['-H', 'Authorization: Bearer own', `https://${AUTH_HOST}/`];
    return await must('node1', 'nsenter', '-t', pid.trim(), '-n', ...curl, ...request);
  };
  const own = 'portal-web-1';
  expect(await call(own, master)).toBe('Bearer own 200');
  expect(await call(own, other)).toMatch(/ 401$/);
  expect(await call(own, master, '-H', 'X-Forwarded-For: 192.0.2.9')).toMatch(/ 401$/);

  await laptop.write('neighbor', {
    'compose.yaml': `services:\n  web: { image: "${NODE_IMAGE}", init: true, command: sleep infinity, networks: [cluster_default] }\nnetworks:\n  cluster_default: { external: true }\n`,
  });
  await laptop.covey('neighbor', 'up', '--master', 'node1', '--no-replica', '--yes');
  const format = '{{range .NetworkSettings.Networks}}{{if .Gateway}}{{.IPAddress}} {{end}}{{end}}';
  const ownAddress =
    (await must('node1', 'docker', 'inspect', '-f', format, own)).trim().split(' ').at(-1) ?? '';
  const forged = ['Covey-Client', 'X-Forwarded-For', 'X-Real-Ip'].map((name) => [name, ownAddress] as const);
  for (const options of [[], ...forged.map((header) => ['-H', header.join(': ')])])
    expect(await call('neighbor-web-1', master, ...options)).toMatch(/ 401$/);
  const visit = { host: AUTH_HOST, ca: await rootCertificate('node1'), headers: Object.fromEntries(forged) };
  for (const node of ['node1', 'node2']) expect((await requestVia(node, visit)).status).toBe(401);
});
