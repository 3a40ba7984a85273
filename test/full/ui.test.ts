import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import axe from 'axe-core';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import {
  composeFile,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
} from '../e2e/support.ts';
import { launchChromium } from '../support/chromium.ts';

const HOST = 'browser.lab';
const SITE = 'pages.lab';
const USER = 'browser';

/** The directory for the screenshots in docs/guides/ui.md. None are taken if it is not set. */
const PICTURES = process.env.COVEY_PICTURES;

/** An app that writes a line to its log. */
const composeWithLog = composeFile(HOST).replace(
  'build: .',
  'build: .\n    command: ["sh", "-c", "echo ready; exec perl /srv/server.pl"]',
);

let app: PublishedApp;
let browser: Browser;
let page: Page;
let token: string;
let site: string;

beforeAll(async () => {
  if (PICTURES) await mkdir(PICTURES, { recursive: true });
  app = await publish('browser', { compose: composeWithLog });
  await destroy(app.http);
  // An earlier run may have created the user.
  await lab.exec('node1', ['covey', 'user', 'add', USER, '--role', 'admin']);
  token = (await must('node1', 'covey', 'token', 'add', USER)).trim();
  site = await deploySite();
  browser = await launchChromium(`--host-resolver-rules=MAP ${SITE} ${await lab.address('node2')}`);
  page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.setViewport({ width: 1200, height: 800 });
}, 600_000);
afterAll(async () => {
  await browser?.close();
  await destroy(app.http);
  await destroy(site);
  await must('node3', 'covey', 'user', 'remove', USER);
});

const byRole = (role: string, name: string) => page.locator(`::-p-aria([name="${name}"][role="${role}"])`);
const waitForText = (text: string) => page.locator(`::-p-text(${text})`).wait();

/** Deploys `examples/pages` as its README describes, and returns the repository URL. */
async function deploySite(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-pages-'));
  try {
    await cp(new URL('../../examples/pages', import.meta.url), directory, { recursive: true });
    const nodes = await Promise.all(NODES.map(async (node) => `https://${await lab.address(node)}:7700`));
    await writeFile(join(directory, '.env'), `SITE=${SITE}\nNODES=${nodes.join(' ')}\n`);
    await writeFile(join(directory, 'web/ca.pem'), await must('node1', 'cat', '/etc/covey/tls/ca.pem'));
    const { http } = await lab.publish(directory, 'pages', 'master');
    await deploy('node1', http, '--master', 'node1');
    return http;
  } finally {
    await rm(directory, { recursive: true });
  }
}

async function signIn(): Promise<void> {
  await page.locator('::-p-aria(Your token)').fill(token);
  await byRole('button', 'Sign in').click();
}

/**
 * Returns the page's accessibility violations in both themes. Also saves a screenshot if `PICTURES`
 * is set.
 */
async function accessibilityViolations(picture: string): Promise<string[]> {
  const found: string[] = [];
  for (const theme of ['dark', 'light']) {
    await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: theme }]);
    // Inject axe this way, because the page allows only its own scripts.
    await page.evaluate(axe.source);
    const { violations } = (await page.evaluate('axe.run()')) as {
      violations: { id: string; nodes: object[] }[];
    };
    found.push(...violations.map(({ id, nodes }) => `${theme}: ${id}, ${JSON.stringify(nodes[0])}`));
  }
  if (PICTURES) await page.screenshot({ path: join(PICTURES, `${picture}.png`) });
  return found;
}

/** Waits for a dialog's plan, submits the dialog and waits until it closes. */
async function confirm(): Promise<void> {
  const submit = page.locator('dialog button[type=submit]');
  await page.locator('dialog details').wait();
  await submit.click();
  await page.waitForSelector('dialog', { hidden: true });
}

it('a user signs in with a token and sees all nodes', async () => {
  await page.goto(`https://${await lab.address('node1')}:7700`);
  await waitForText('Your token');
  expect(await accessibilityViolations('sign-in')).toEqual([]);
  await signIn();
  for (const node of ['node1', 'node2', 'node3']) await waitForText(node);
});

it('deploys an app, showing the plan first and then the progress', async () => {
  await byRole('button', 'Deploy an app').click();
  await page.locator('::-p-aria(Git repository)').fill(app.http);
  await page.locator('::-p-aria(Branch or tag)').fill('master');
  await page.locator('::-p-aria(Master: runs the app)').fill('node1');
  await page.locator('::-p-aria(Slave: stores a replica for failover)').fill('node2');
  await page.locator('dialog details').wait();
  expect(await accessibilityViolations('deploy')).toEqual([]);
  await confirm();
  await waitForText('done in');
  expect((await requestVia('node3', { host: HOST, path: '/release' })).status).toBe(200);
});

it('shows the cluster, an app with its logs, and the history', async () => {
  await page.locator('.apps a').wait();
  expect(await accessibilityViolations('cluster')).toEqual([]);
  await byRole('link', HOST).click();
  await waitForText('Timeline');
  await waitForText('ready');
  await waitForText('95th percentile response time'); // The statistics come from the request sent through node3.
  expect(await accessibilityViolations('app')).toEqual([]);
  await byRole('link', 'History').click();
  await page.locator('.history li').wait();
  expect(await accessibilityViolations('history')).toEqual([]);
  await page.locator('.history ::-p-text(deploy done)').click();
  await page.locator('.whole .steps li').wait();
});

it('opens a shell in a container, and shows the files of a volume', async () => {
  await byRole('link', 'Cluster').click();
  await byRole('link', HOST).click();
  await byRole('button', 'Terminal in web').click();
  await page.locator('.xterm.focus').wait();
  await page.keyboard.type('echo hi >/data/greeting; echo done$((40+2))\n');
  await waitForText('done42');
  await byRole('button', 'Files of data').click();
  await byRole('button', 'greeting').wait();
  await page.locator('summary ::-p-text(Compare the file in git with the deployed file)').click();
  await waitForText('Deployed: covey.compose.yml');
  await waitForText('covey-kept/'); // The deployed file names the pinned image.
});

it('creates a user and a token, and removes the user', async () => {
  await byRole('link', 'Users').click();
  const own = page.locator(`section[aria-label=${USER}]`);
  await own.wait();
  await page.locator('::-p-aria(Name)').fill('guest');
  await byRole('button', 'Add').click();
  await page.locator('section[aria-label=guest] input').fill('a look');
  // Check before a token is displayed, so that the screenshot contains none.
  expect(await accessibilityViolations('users')).toEqual([]);
  await page.locator('section[aria-label=guest] ::-p-text(Create a token)').click();
  await page.locator('section[aria-label=guest] .token').wait();
  const newToken = await page.evaluate(
    "document.querySelector('section[aria-label=guest] .token code').textContent",
  );
  const whoamiCommand = ['docker', 'exec', '-e', `COVEY_TOKEN=${newToken}`, 'covey-peer', 'covey', 'whoami'];
  expect(await must('node2', ...whoamiCommand)).toContain('guest');
  await page.locator('section[aria-label=guest] ::-p-text(Remove)').click();
  await page.locator('section[aria-label=guest] button.main').click();
  await page.waitForSelector('section[aria-label=guest]', { hidden: true });
});

it('moves an app that is dragged to another node', async () => {
  await byRole('link', 'Cluster').click();
  const card = await page.locator(`::-p-xpath(//li[@draggable and .//a[text()="${HOST}"]])`).waitHandle();
  const target = await page.locator('::-p-xpath(//article[.//h2="node2"])').waitHandle();
  await target.drop(card);
  await waitForText('will be transferred');
  await confirm();
  await eventually(
    () => record(app.name),
    (now) => now?.master === 'node2',
    120_000,
  );
  // The move continues after its commit, and no other operation can be planned until it finishes.
  await page.waitForSelector('progress', { hidden: true });
});

it('rolls an app back to its previous release', async () => {
  await byRole('link', HOST).click();
  await page.locator('.states ::-p-text(Roll back)').click();
  await confirm();
  const own = '//details[.//b[starts-with(., "rollback ")]]';
  await page.locator(`::-p-xpath(${own}//span[starts-with(., "done in")])`).wait();
});

it('keeps a user signed in after a node is lost if the web UI is served as a site', async () => {
  await page.goto(`https://${SITE}`);
  await signIn();
  await waitForText('node3');
  await lab.kill('node1');
  try {
    await page.locator('.node.lost').wait();
    // A fresh page load must work too. Retry, because the browser aborts a load when the host's
    // networks change, as they do here.
    await eventually(async () => {
      await page.reload();
      const lost = page.waitForSelector('.node.lost', { timeout: 10_000 });
      return await lost.catch(() => undefined); // The page did not load, so try again.
    }, Boolean);
  } finally {
    await lab.start('node1');
  }
  await eventually(
    () => page.evaluate("document.querySelectorAll('.node.lost').length"),
    (lost) => lost === 0,
    180_000,
  );
});
