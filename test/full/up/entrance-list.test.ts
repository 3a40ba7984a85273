// The entrances of one app in the CLI and in the web UI. The tests run in order.
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { createUserToken, openWebUi, type WebUi } from '../../e2e/web-ui.ts';
import { launchChromium } from '../../support/chromium.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'listed';
const HOST = 'listed.lab';
const USER = 'listed-admin';
const ELSEWHERE = '192.0.2.0/24';
const WAIT = { timeout: 60_000, interval: 500 };

const { covey, write } = useProject(APP);
const cleanup = new AsyncDisposableStack();
let ui: WebUi;
let ca: string;

const rowsOf = (output: string) => output.split('\n').map((line) => line.trim().replaceAll(/ {2,}/g, ' | '));

const statusOf = (password?: string) =>
  requestVia('node3', {
    host: HOST,
    path: '/release',
    ca,
    headers: password ? { authorization: `Basic ${btoa(`covey-login:${password}`)}` } : {},
  }).then(({ status }) => status, String);

beforeAll(async () => {
  const compose =
    'services:\n  web:\n    build: .\n    ports: ["7211:8000", "7212:5432"]\n    volumes: ["data:/data"]\nvolumes:\n  data:\n';
  await write({ 'compose.yaml': compose }, NOTES_TEMPLATE);
  ca = await rootCertificate('node1');
  cleanup.defer(async () => void (await runOn('node1', ['covey', 'user', 'remove', USER])));
  const token = await createUserToken(USER, '--role', 'admin');
  ui = await openWebUi(cleanup.use(await launchChromium()), `https://${await lab.address('node1')}:7700`);
  await ui.signIn(token);
});
afterAll(() => cleanup.disposeAsync());

it('the summary, covey domain list and the web UI show the same entrances', async () => {
  const summary = await covey('up', ...ON_NODES, '--no-failover', '--domain', `${HOST}=web:8000`);
  const rows = [
    `${HOST} | site | web:8000 | anyone`,
    '7211 | port | web:8000 | closed (a domain replaces it)',
    '7212 | port | web:5432 | closed',
  ];
  expect(rowsOf(summary).filter((row) => / \| (site|port) \| /.test(row))).toEqual(rows);
  expect(rowsOf(await covey('domain', 'list', APP)).slice(1, 4)).toEqual(rows);
  await ui.open(`app/${APP}/domains`);
  await expect
    .poll(async () => (await ui.textsOf('main tbody td:nth-child(2)')).slice(0, 3), WAIT)
    .toEqual(rows.map((row) => row.split(' | ')[3]));
});

it('the web UI opens a closed port', async () => {
  await ui.click('Actions for 7212');
  await ui.click('Open port 7212');
  await ui.waitForText('closed → anyone (on every node)');
  await ui.submit('Apply and deploy');
  await ui.page.waitForSelector('.toasts > .toast [aria-label=Dismiss]');
  expect(rowsOf(await covey('domain', 'list', APP))).toContain(
    '7212 | port | web:5432 | anyone (on every node)',
  );
});

it("the web UI changes a rule's addresses without losing its password", async () => {
  const output = await covey('domain', 'protect', APP, '--wait');
  expect(rowsOf(output)).toContain(`changed | ${HOST} | site | web:8000 | anyone -> password`);
  const [, password] = /Password: +(\w+)/.exec(output) ?? [];
  await ui.click('Edit the rule for All sites');
  await ui.fill('Addresses', '192.0.2.0/99');
  await ui.page.waitForSelector('dialog [role=alert]');
  await ui.fill('Addresses', ELSEWHERE);
  await ui.submit('Save');
  await expect.poll(() => statusOf(password), WAIT).toBe(403);
  await ui.waitForText(`${ELSEWHERE} and password`);
  await ui.click('Edit the rule for All sites');
  await ui.byRole('radio', 'These addresses need no login, and all other clients do').click();
  await ui.submit('Save');
  await expect.poll(async () => [await statusOf(), await statusOf(password)], WAIT).toEqual([401, 200]);
  const json = await covey('domain', 'list', APP, '--json');
  expect(JSON.parse(json).entrances[0].conditions).toEqual([
    { rule: '*', method: 'password', from: [ELSEWHERE], requiresBoth: false },
  ]);
});

it('the web UI makes a path public, and removes that exception', async () => {
  await ui.click('Protect a site');
  await ui.fill('Site', '/release');
  await ui.byRole('radio', 'Nothing. It is public, for example for webhooks.').click();
  await ui.submit('Save');
  await expect.poll(statusOf, WAIT).toBe(200);
  await ui.click('Remove the rule for /release on all sites');
  await ui.submit('Remove the rule');
  await expect.poll(statusOf, WAIT).toBe(401);
  expect(ui.errors).toEqual([]);
});
