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
  through,
} from '../e2e/support.ts';
import { launchChromium } from '../support/chromium.ts';

const HOST = 'browser.lab';
const SITE = 'pages.lab';
const USER = 'browser';

/** The directory for the screenshots in docs/guides/ui.md. None are taken if it is not set. */
const PICTURES = process.env.COVEY_PICTURES;

/** An app with something to read in its log. */
const talking = composeFile(HOST).replace(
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
  app = await publish('browser', { compose: talking });
  await destroy(app.http);
  await lab.exec('node1', ['covey', 'user', 'add', USER, '--role', 'admin']); // an earlier run may have left him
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

const named = (role: string, name: string) => page.locator(`::-p-aria([name="${name}"][role="${role}"])`);
const says = (text: string) => page.locator(`::-p-text(${text})`).wait();

/** `examples/pages`, as its page says. */
async function deploySite(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'covey-pages-'));
  try {
    await cp(new URL('../../examples/pages', import.meta.url), folder, { recursive: true });
    const nodes = await Promise.all(NODES.map(async (node) => `https://${await lab.address(node)}:7700`));
    await writeFile(join(folder, '.env'), `SITE=${SITE}\nNODES=${nodes.join(' ')}\n`);
    await writeFile(join(folder, 'web/ca.pem'), await must('node1', 'cat', '/etc/covey/tls/ca.pem'));
    const { http } = await lab.publish(folder, 'pages', 'master');
    await deploy('node1', http, '--master', 'node1');
    return http;
  } finally {
    await rm(folder, { recursive: true });
  }
}

async function signIn(): Promise<void> {
  await page.locator('::-p-aria(Your token)').fill(token);
  await named('button', 'Sign in').click();
}

/** What a screen reader, or somebody who sees little, would stumble over, in both themes. */
async function barriers(picture: string): Promise<string[]> {
  const found: string[] = [];
  for (const theme of ['dark', 'light']) {
    await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: theme }]);
    // The page itself runs no script but its own.
    await page.evaluate(axe.source);
    const { violations } = (await page.evaluate('axe.run()')) as {
      violations: { id: string; nodes: object[] }[];
    };
    found.push(...violations.map(({ id, nodes }) => `${theme}: ${id}, ${JSON.stringify(nodes[0])}`));
  }
  if (PICTURES) await page.screenshot({ path: join(PICTURES, `${picture}.png`) });
  return found;
}

/** Does what a dialog asks for, once its plan was seen. */
async function confirm(): Promise<void> {
  const submit = page.locator('dialog button[type=submit]');
  await page.locator('dialog details').wait();
  await submit.click();
  await page.waitForSelector('dialog', { hidden: true });
}

it('lets in who has a token, at any node', async () => {
  await page.goto(`https://${await lab.address('node1')}:7700`);
  await says('Your token');
  expect(await barriers('sign-in')).toEqual([]);
  await signIn();
  for (const node of ['node1', 'node2', 'node3']) await says(node);
});

it('deploys an app, with its plan before and its steps as they go', async () => {
  await named('button', 'Deploy an app').click();
  await page.locator('::-p-aria(Git repository)').fill(app.http);
  await page.locator('::-p-aria(Branch or tag)').fill('master');
  await page.locator('::-p-aria(Master: runs the app)').fill('node1');
  await page.locator('::-p-aria(Slave: stores a replica for failover)').fill('node2');
  await page.locator('dialog details').wait();
  expect(await barriers('deploy')).toEqual([]);
  await confirm();
  await says('done in');
  expect((await through('node3', { host: HOST, path: '/release' })).status).toBe(200);
});

it('shows the cluster, the app, and what it writes', async () => {
  await page.locator('.apps a').wait();
  expect(await barriers('cluster')).toEqual([]);
  await named('link', HOST).click();
  await says('Timeline');
  await says('ready');
  await says('95th percentile response time'); // what was asked of it through node3
  expect(await barriers('app')).toEqual([]);
  await named('link', 'History').click();
  await page.locator('.history li').wait();
  expect(await barriers('history')).toEqual([]);
  await page.locator('.history ::-p-text(deploy done)').click();
  await page.locator('.whole .steps li').wait();
});

it('opens a shell in a container, and shows the files of a volume', async () => {
  await named('link', 'Cluster').click();
  await named('link', HOST).click();
  await named('button', 'Terminal in web').click();
  await page.locator('.xterm.focus').wait();
  await page.keyboard.type('echo hi >/data/greeting; echo done$((40+2))\n');
  await says('done42');
  await named('button', 'Files of data').click();
  await named('button', 'greeting').wait();
  await page.locator('summary ::-p-text(Compare the file in git with the deployed file)').click();
  await says('Deployed: covey.compose.yml');
  await says('covey-kept/'); // the image, by its identity
});

it('makes users and their tokens', async () => {
  await named('link', 'Users').click();
  const own = page.locator(`section[aria-label=${USER}]`);
  await own.wait();
  await page.locator('::-p-aria(Name)').fill('guest');
  await named('button', 'Add').click();
  await page.locator('section[aria-label=guest] input').fill('a look');
  expect(await barriers('users')).toEqual([]); // before there is a token to see
  await page.locator('section[aria-label=guest] ::-p-text(Create a token)').click();
  await page.locator('section[aria-label=guest] .token').wait();
  const made = await page.evaluate(
    "document.querySelector('section[aria-label=guest] .token code').textContent",
  );
  const asWho = ['docker', 'exec', '-e', `COVEY_TOKEN=${made}`, 'covey-peer', 'covey', 'whoami'];
  expect(await must('node2', ...asWho)).toContain('guest');
  await page.locator('section[aria-label=guest] ::-p-text(Remove)').click();
  await page.locator('section[aria-label=guest] button.main').click();
  await page.waitForSelector('section[aria-label=guest]', { hidden: true });
});

it('moves an app that is dragged to another node', async () => {
  await named('link', 'Cluster').click();
  const card = await page.locator(`::-p-xpath(//li[@draggable and .//a[text()="${HOST}"]])`).waitHandle();
  const target = await page.locator('::-p-xpath(//article[.//h2="node2"])').waitHandle();
  await target.drop(card);
  await says('will be transferred');
  await confirm();
  await eventually(
    () => record(app.name),
    (now) => now?.master === 'node2',
    120_000,
  );
  // It has something to do behind that, and nothing else is planned for the app meanwhile.
  await page.waitForSelector('progress', { hidden: true });
});

it('goes back to a release', async () => {
  await named('link', HOST).click();
  await page.locator('.states ::-p-text(Roll back)').click();
  await confirm();
  const own = '//details[.//b[starts-with(., "rollback ")]]';
  await page.locator(`::-p-xpath(${own}//span[starts-with(., "done in")])`).wait();
});

it('is a site too, and who has signed in there stays so when a node is lost', async () => {
  await page.goto(`https://${SITE}`);
  await signIn();
  await says('node3');
  await lab.kill('node1');
  try {
    await page.locator('.node.lost').wait();
    // Also for who opens it now. A browser gives up where the networks of its machine change, as
    // they do here.
    await eventually(async () => {
      await page.reload();
      const lost = page.waitForSelector('.node.lost', { timeout: 10_000 });
      return await lost.catch(() => undefined); // not loaded: once more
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
