// The daily tasks in the web UI, on a real cluster. The tests run in order.
import type { Browser } from 'puppeteer-core';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { useOnlyCatalog } from '../e2e/catalogs.ts';
import { waitForPeer } from '../e2e/peer-settings.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import { configureSftpStore } from '../e2e/sftp-store.ts';
import { eventually, must, NODES, record, runOn } from '../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { createUserToken, openWebUi, type WebUi } from '../e2e/web-ui.ts';
import { dragAppToNode, findAccessibilityViolations } from '../integration/ui/browser.ts';
import { launchChromium } from '../support/chromium.ts';
import { readerTemplate } from '../support/templates.ts';

const APP = 'greeter';
const HOST = 'greeter.ui.lab';
const TENANT_APP = 'brochure';

const COMPOSE = `name: ${APP}
services:
  web:
    image: debian:trixie-slim
    init: true
    ports: ["80:8000"]
    environment: { GREETING: "\${GREETING:-hello}", DB_PASSWORD: "\${DB_PASSWORD}" }
    volumes: ["data:/data"]
    command:
      - perl
      - -MIO::Socket::INET
      - -e
      - |
        die "GREETING is invalid\\n" if $$ENV{GREETING} eq 'broken';
        warn "\\e[32mready\\e[0m\\n";
        my $$server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1);
        while (my $$client = $$server->accept) {
          while (<$$client>) { last if /^\\r/ }
          print $$client "HTTP/1.0 200 OK\\r\\n\\r\\n$$ENV{GREETING}";
        }
volumes:
  data:
`;

const APP_TABS = [
  '',
  'deployments',
  'logs',
  'requests',
  'data',
  'backups',
  'domains',
  'variables',
  'terminal',
  'settings',
];
const pagesWith = (app: string) => [
  ...['', 'apps', 'new/catalog', 'new/compose', 'new/git', 'new/import', 'backups', 'activity', 'search/e'],
  ...APP_TABS.map((tab) => `app/${app}/${tab}`),
  ...['nodes', 'nodes/node1', 'nodes/node1/apps', 'nodes/node1/doctor', 'nodes/node1/if-lost'],
  ...['access', 'access/tokens', 'access/sso', 'access/users/ui-admin'],
  ...['settings', 'settings/notifications', 'settings/dns'],
];

const cleanup = new AsyncDisposableStack();
let laptop: Laptop;
let browser: Browser;
let ui: WebUi;
let token: string;

const openNode1 = async () => openWebUi(browser, `https://${await lab.address('node1')}:7700`);
const inApp = (...command: string[]) => must('node3', 'covey', 'exec', APP, '--', ...command);
const greeting = () => fetchPage('node3', HOST, '/');

async function restartPeer(): Promise<void> {
  await must('node1', 'docker', 'restart', 'covey-peer');
  // `covey app show` alone would succeed too early, because it falls back to another node's peer.
  await waitForPeer('node1');
  await eventually(
    () => runOn('node1', ['covey', 'app', 'show', APP]),
    ({ exitCode }) => exitCode === 0,
  );
}

async function removeAll(): Promise<void> {
  for (const app of [APP, TENANT_APP, 'cloned', 'cloned-renamed']) await removeApp(app);
  await must('node1', 'consul', 'kv', 'delete', '-recurse', 'covey/former-names/');
  // A user may not exist.
  for (const user of ['ui-admin', 'ui-tenant', 'guest'])
    await runOn('node3', ['covey', 'user', 'remove', user]);
}

beforeAll(async () => {
  await removeAll();
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  cleanup.use(await configureSftpStore(laptop.pathOf(''), '--between', '01:00-01:01', '--zone', 'UTC'));
  cleanup.defer(removeAll);
  cleanup.use(await useOnlyCatalog(readerTemplate()));
  token = await createUserToken('ui-admin', '--role', 'admin');
  browser = cleanup.use(await launchChromium());
  ui = await openNode1();
}, 600_000);
afterAll(() => cleanup.disposeAsync());
afterEach(async ({ task }) => {
  for (const page of task.result?.state === 'fail' ? await browser.pages() : [])
    console.error(await page.evaluate('document.body.innerText'));
  expect(ui.errors.splice(0)).toEqual([]);
});

/** Submits the dialog of an operation, and returns the outcome that its toast shows. */
async function runOperation(button: string): Promise<string | undefined> {
  await ui.submit(button);
  const dismiss = await ui.page.locator('.toasts > .toast [aria-label=Dismiss]').waitHandle();
  const [outcome] = await ui.textsOf('.toasts > .toast small');
  await dismiss.click();
  await ui.page.waitForSelector('.toasts > .toast', { hidden: true });
  return outcome;
}

/** Submits the form of a new app, and opens the app once it runs. */
async function createApp({ page, click, byRole, textsOf, open }: WebUi): Promise<void> {
  await page.waitForSelector('main .primary:enabled:not([aria-disabled])');
  await click('Deploy');
  await page.waitForFunction("location.hash.startsWith('#/operation/')");
  await page.waitForSelector('main > .alert:is([data-tone=ok], [data-tone=bad])');
  expect((await textsOf('main > .alert'))[0]).toMatch(/^Done in/);
  await byRole('link', 'Open the app').click();
  await click('Dismiss');
  await open('');
}

async function setGreeting(value: string): Promise<string | undefined> {
  await ui.open(`app/${APP}/variables`);
  await ui.click('Paste a .env file');
  await ui.fill('Content of the .env file', `GREETING=${value}`);
  await ui.submit('Add to the changes');
  await ui.click('Apply the changes');
  return await runOperation('Apply and deploy');
}

/** Returns how many samples of the last two minutes the memory chart of node1 has. */
async function countRecentSamples(): Promise<number> {
  const request = { method: 'POST', headers: { 'x-covey-key': token }, body: '{"range":"hour"}' };
  const { reply } = Object(
    await ui.page.evaluate(`fetch('/api/Loads', ${JSON.stringify(request)}).then((each) => each.json())`),
  );
  return reply.nodes[0].memory.slice(-6).filter((value: number) => value >= 0).length;
}

it('a user signs in with a token and sees all nodes', async () => {
  await ui.waitForText('Your token');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  await ui.signIn(token);
  expect(await ui.textsOf('.node-card b')).toEqual(NODES);
});

it('creates an app from a pasted compose file and a domain', async () => {
  await ui.byRole('link', 'New app').click();
  await ui.byRole('link', 'Compose file').click();
  await ui.fill('Compose file', COMPOSE);
  await ui.fill('Domain', HOST);
  await ui.waitForText('--generate DB_PASSWORD');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  await createApp(ui);
  expect(await greeting()).toBe('hello');
});

it('changes a variable, and lists that change in the deployment', async () => {
  expect(await setGreeting('bonjour')).toMatch(/^Done in/);
  expect(await greeting()).toBe('bonjour');
  await ui.open(`app/${APP}/deployments`);
  await ui.byRole('link', 'Variables changed').click();
  await ui.waitForText('Variable GREETING');
  await ui.page.waitForSelector('.steps li');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
});

it('shows why a deploy has failed, and keeps its output and the charts across a restart of the peer', async () => {
  expect(await setGreeting('broken')).toMatch(/web.* exited/);
  expect(await greeting()).toBe('bonjour');
  await ui.open(`app/${APP}/deployments`);
  await eventually(countRecentSamples, (count) => count >= 5, 180_000);
  await restartPeer();
  expect(await countRecentSamples()).toBeGreaterThanOrEqual(4);
  await ui.byRole('link', 'Show the output').click();
  await ui.page.waitForSelector('.steps [data-tone=bad]');
  await ui.waitForText('GREETING is invalid');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
});

it('rolls the app back to its first release', async () => {
  await ui.open(`app/${APP}/deployments`);
  await ui.page.locator('tbody [aria-label^="Roll back"]').click();
  expect(await runOperation('Roll back')).toMatch(/^Done in/);
  expect(await greeting()).toBe('hello');
  await ui.byRole('link', 'Rollback').wait();
});

it('stops and starts the app', async () => {
  for (const action of ['Stop', 'Start']) {
    await ui.click(action);
    expect(await runOperation(action)).toMatch(/^Done in/);
  }
  expect(await greeting()).toBe('hello');
});

it('shows the logs and the charts, uploads over a private file, and reads it in a terminal', async () => {
  await ui.open(`app/${APP}`);
  await ui.byRole('slider', 'Requests').wait();
  await ui.byRole('link', 'Logs of web').click();
  await ui.page.locator('::-p-xpath(//span[.="ready"])').wait();
  await ui.open(`app/${APP}/data`);
  await inApp('install', '--mode=600', '/dev/null', '/data/menu.txt');
  await ui.byRole('link', 'Files of data').click();
  await laptop.write('files', { 'menu.txt': 'soup of the day' });
  await (await ui.page.waitForSelector('input[type=file]'))?.uploadFile(laptop.pathOf('files/menu.txt'));
  await ui.submit('Overwrite');
  expect(await inApp('stat', '-c', '%a', '/data/menu.txt')).toBe('600\n');
  expect(await findAccessibilityViolations(ui.page)).toEqual([]);
  await ui.open(`app/${APP}/terminal/web`);
  await ui.page.waitForSelector('.xterm.focus');
  await ui.page.keyboard.type('cat /data/menu.txt\n');
  await ui.waitForText('soup of the day');
});

it('moves the app with its data when it is dragged to another node', async () => {
  const target = String((await record(APP))?.slave);
  await ui.open('');
  await dragAppToNode(ui.page, APP, target);
  await ui.waitForText('will be transferred');
  expect(await runOperation('Move')).toMatch(/^Done in/);
  expect(await record(APP)).toMatchObject({ master: target });
  expect(await inApp('cat', '/data/menu.txt')).toBe('soup of the day');
});

it('backs up the app, and restores a deleted file from the backup', async () => {
  await ui.open(`app/${APP}/backups`);
  await ui.click('Back up now');
  expect(await runOperation('Back up now')).toMatch(/^Done in/);
  await inApp('rm', '/data/menu.txt');
  await ui.page.locator('tbody [aria-label^="Restore the backup"]').click();
  expect(await runOperation('Restore data')).toMatch(/^Done in/);
  expect(await inApp('cat', '/data/menu.txt')).toBe('soup of the day');
});

it('creates an app from a git URL, and shows the changed code of its next deploy', async () => {
  const publish = async (text: string) => {
    await laptop.write('cloned', { 'compose.yaml': COMPOSE.replace('hello', text) });
    return (await lab.publish(laptop.pathOf('cloned'), 'cloned', 'trunk')).http;
  };
  await ui.open('new/git');
  await ui.fill('Repository URL', await publish('first'));
  await ui.click('Analyze');
  await ui.fill('Domain', 'cloned.ui.lab');
  await ui.waitForText('--generate DB_PASSWORD');
  await createApp(ui);
  await publish('second');
  await ui.open('app/cloned');
  await ui.click('Deploy');
  await ui.submit('Deploy');
  await ui.page.waitForSelector('main > .alert[data-tone=ok]');
  await ui.page.waitForSelector('.file-patch');
  expect(await ui.textsOf('.file-patch div[data-tone=ok]')).toEqual([expect.stringContaining('second')]);
  expect(await fetchPage('node3', 'cloned.ui.lab', '/')).toBe('second');
});

it('renames an app', async () => {
  await ui.open('app/cloned/settings');
  await ui.click('Rename');
  await ui.fill('New name', 'cloned-renamed');
  await ui.click('Show the plan');
  await ui.submit('Rename');
  await eventually(() => record('cloned-renamed'), Boolean, 120_000);
  await ui.page.waitForSelector('main > .alert[data-tone=ok]');
  await ui.open('');
});

it('every page is accessible in both themes, shows no error, and fits three widths', async () => {
  await ui.page.reload();
  for (const path of pagesWith(APP)) {
    await ui.open(path);
    expect.soft(await findAccessibilityViolations(ui.page), path).toEqual([]);
    expect.soft(await ui.textsOf('[role=alert]'), path).toEqual([]);
    for (const width of [390, 820, 1440]) {
      await ui.page.setViewport({ width, height: 900 });
      await ui.waitUntilLoaded();
      expect.soft(await ui.page.evaluate('document.documentElement.scrollWidth'), path).toBe(width);
    }
  }
});

it('creates a viewer, who sees every page without errors and without actions', async () => {
  await ui.open('access');
  await ui.click('Add a user');
  await ui.fill('Name', 'guest');
  await ui.byRole('combobox', 'Role').fill('viewer');
  await ui.submit('Add');
  await ui.click('Create a token');
  await ui.fill('Description', 'a laptop');
  await ui.click('Create');
  await ui.page.waitForSelector('.new-token code');
  const [guestToken = ''] = await ui.textsOf('.new-token code');
  await ui.open('activity');
  await ui.waitForText('guest, viewer');
  const guest = await openNode1();
  await guest.signIn(guestToken);
  for (const path of pagesWith(APP)) {
    await guest.open(path);
    expect.soft(await guest.textsOf('[role=alert], .primary, .danger'), path).toEqual([]);
  }
  expect(guest.errors).toEqual([]);
  await guest.page.close();
});

it("a tenant creates an app, and no page or response contains another user's app", async () => {
  // A tenant's build pulls its base image from a registry.
  const image = `${REGISTRY}/debian:1`;
  await startRegistry('node1');
  onTestFinished(() => stopRegistry('node1'));
  await push('node1', 'debian:trixie-slim', image);
  const limits = ['--domain', '*.tenant.lab', '--repo', 'covey:*', '--node', 'node1'];
  const tenant = await openNode1();
  await tenant.page.evaluateOnNewDocument(`{
    const parse = JSON.parse;
    window.received = '';
    JSON.parse = (text) => ((received += text), parse(text));
  }`);
  await tenant.signIn(await createUserToken('ui-tenant', '--role', 'tenant', ...limits));
  await tenant.open('new/compose');
  await tenant.fill(
    'Compose file',
    COMPOSE.replace(APP, TENANT_APP).replace(
      'image: debian:trixie-slim',
      `build: { dockerfile_inline: "FROM ${image}" }`,
    ),
  );
  await tenant.fill('Domain', 'www.tenant.lab');
  await tenant.waitForText('--generate DB_PASSWORD');
  await createApp(tenant);
  expect(await tenant.textsOf('tbody th b')).toEqual([TENANT_APP]);
  for (const path of pagesWith(TENANT_APP)) {
    await tenant.open(path);
    expect.soft(await tenant.textsOf('[role=alert]'), path).toEqual([]);
  }
  const received = String(await tenant.page.evaluate('received'));
  expect(received).toContain(TENANT_APP);
  expect(received.match(/.{0,80}(greeter|cloned|ui-admin).{0,80}/)).toBeNull();
  await tenant.open(`app/${APP}/variables`);
  await tenant.waitForText('This app does not exist');
  expect(tenant.errors).toEqual([]);
  await tenant.page.close();
});
