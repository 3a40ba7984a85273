// Miniflux is installed from the gallery, and then upgraded. The tests run in order, on one app.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { publishCatalog, useOnlyCatalog } from '../e2e/catalogs.ts';
import { covey as coveyOn, eventually, record, requestVia, rootCertificate } from '../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { createUserToken, openWebUi, type WebUi } from '../e2e/web-ui.ts';
import { findAccessibilityViolations } from '../integration/ui/browser.ts';
import { GATEWAY } from '../real-apps/client.ts';
import { loadAppImages } from '../real-apps/images.ts';
import { launchChromium } from '../support/chromium.ts';
import { dokployTemplate, readerTemplate, SOCKET_COMPOSE } from '../support/templates.ts';

const APP = 'reader';
const HOST = 'feeds.catalog.lab';
const OTHERS = dokployTemplate('admin', { compose: SOCKET_COMPOSE });
const cleanup = new AsyncDisposableStack();
let laptop: Laptop;
let ui: WebUi;
let password = '';

const covey = (...args: string[]) => laptop.covey('', ...args);
const variable = (name: string) => covey('exec', APP, 'web', '--', 'printenv', name);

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
  for (const app of [APP, 'admin']) await removeApp(app);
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

it('installs a template from the gallery with only a domain, and shows its URL and login', async () => {
  await ui.open('new');
  await ui.page.waitForSelector('.gallery img');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  await ui.click('feeds');
  expect(await ui.textsOf('.gallery-description')).toEqual(['Reads <b>feeds</b>.']);
  await ui.page.locator('.gallery a').click();
  await ui.fill('Domain', HOST);
  await ui.click('Review');
  await ui.waitForText('db:/var/lib/postgresql/data');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  await ui.click('Install');
  await ui.waitForText(`covey exec ${APP} web -- printenv ADMIN_PASSWORD`);
  await ui.waitForText(`https://${HOST}`);
  password = await variable('ADMIN_PASSWORD');
  await expectLogin();
  expect(await covey('exec', APP, 'web', '--', 'cat', '/etc/login.txt')).toBe(`operator:${password}`);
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

it('passes a new domain to the template', async () => {
  const host = `new.${HOST}`;
  await covey('domain', 'add', APP, host, '--yes');
  await covey('domain', 'remove', APP, HOST, '--yes');
  expect(await variable('BASE_URL')).toBe(`https://${host}`);
  await expectLogin(host);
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
