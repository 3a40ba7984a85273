// Miniflux is installed from the gallery, and then upgraded and moved. The tests run in order, on one app.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { publishCatalog, useOnlyCatalog } from '../e2e/catalogs.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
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
  for (const app of [APP, 'admin', 'hosted']) await removeApp(app);
  for (const user of ['gallery-admin', 'agency']) await coveyOn('node1', 'user', 'remove', user);
}

beforeAll(async () => {
  await loadAppImages('miniflux');
  await removeAll();
  cleanup.defer(removeAll);
  cleanup.use(await useOnlyCatalog({ ...readerTemplate(), ...OTHERS }));
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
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

it('keeps the running release if the rehearsal of a changed template fails', async () => {
  const before = await record(APP);
  const broken = Object.entries(readerTemplate(30)).map(([path, text]) => [
    path,
    text.replace('@db/reader', '@db/missing'),
  ]);
  await publishCatalog({ ...Object.fromEntries(broken), ...OTHERS });
  const { exitCode, all } = await laptop.attempt('', ['up', 'catalog:reader', '--yes']);
  expect(exitCode, all).not.toBe(0);
  expect(all).toMatch(/database "missing" does not exist/);
  expect(await record(APP)).toEqual(before);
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

it('gives the app its new domain, and moves it with its data', async () => {
  const host = `new.${HOST}`;
  await covey('domain', 'add', APP, host, '--yes');
  await covey('domain', 'remove', APP, HOST, '--yes');
  expect(await variable('BASE_URL')).toBe(`https://${host}`);
  await covey('move', APP, '--to', String((await record(APP))?.slave), '--yes');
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

it('lets a tenant install the templates that their limits allow', async () => {
  // A tenant's `image` is always pulled, and may not name the lab's registry, which is on loopback.
  await startRegistry('node1');
  cleanup.defer(() => stopRegistry('node1'));
  for (const image of ['miniflux/miniflux:covey-lab', 'postgres:17-covey-lab'])
    await push('node1', image, `${REGISTRY}/${image}`);
  const files = Object.entries(readerTemplate()).map(([path, text]) => [
    path,
    text.replace(/image: (.+)/g, `build: { dockerfile_inline: "FROM ${REGISTRY}/$1" }`),
  ]);
  await publishCatalog({ ...Object.fromEntries(files), ...OTHERS });
  const host = 'feeds.agency.lab';
  const token = await createUserToken('agency', '--role', 'tenant', '--repo', 'covey:*', '--domain', host);
  const asTenant = (...args: string[]) => laptop.attempt('', args, { COVEY_TOKEN: token });
  const { all: listing } = await eventually(
    () => asTenant('catalog', 'search'),
    ({ exitCode }) => exitCode === 0,
  );
  expect(listing.match(/^lab\/\w+/gm)).toEqual(['lab/reader']);
  const flags = ['--name', 'hosted', '--domain', host, '--master', 'node1', '--yes'];
  const { exitCode, all } = await asTenant('up', 'catalog:reader', ...flags);
  expect(exitCode, all).toBe(0);
  expect(await record('hosted')).toMatchObject({ owner: 'agency' });
  password = await covey('exec', 'hosted', 'web', '--', 'printenv', 'ADMIN_PASSWORD');
  await expectLogin(host);
});
