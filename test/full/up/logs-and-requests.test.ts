// An operator finds out what happened to an app, and blocks a client. The tests run in order.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { NODES, record, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { createUserToken, openWebUi } from '../../e2e/web-ui.ts';
import { launchChromium } from '../../support/chromium.ts';
import { ON_NODES, useProject } from './use-project.ts';

const [APP, HOST] = ['traced', 'traced.lab'];
const WAIT = { timeout: 30_000, interval: 500 };

const { covey, attempt, write } = useProject(APP);
const spread = ['spread-a', 'spread-b', 'spread-c'].map((name) => ({ name, ...useProject(name) }));
let ca: string;
let client: string;

const compose = (release: string) => `services:
  web:
    build: .
    restart: unless-stopped
    command: [sh, -c, "echo started ${release}; echo other >&2; exec perl /srv/server.pl"]
    ports: ["80:8000"]
    volumes: ["data:/data"]
volumes:
  data:
`;

const statusOf = async (path: string, node = 'node3') =>
  (await requestVia(node, { host: HOST, path, ca })).status;
const statusesOnAllNodes = () => Promise.all(NODES.map((node) => statusOf('/release', node)));

beforeAll(async () => {
  ca = await rootCertificate('node1');
  await write({ 'compose.yaml': compose('first') }, NOTES_TEMPLATE);
  await covey('up', ...ON_NODES, '--domain', `${HOST}=web:8000`);
  await fetchPage('node3', HOST, '/release');
}, 600_000);
afterAll(() => runOn('node1', ['covey', 'cluster', 'config', 'remove', 'block']));

it('finds the output of containers that deploys and a move have removed', async () => {
  await statusOf('/before-the-move?token=secret');
  for (const release of ['second', 'third']) {
    await write({ 'compose.yaml': compose(release) });
    await covey('up', '--yes');
  }
  await covey('move', APP, '--to', 'node2', '--yes', '--wait');
  const found = await covey('logs', APP, '--since', '1h', '--grep', '^STARTED');
  expect(found.match(/started \w+|other/g)).toEqual(
    ['first', 'second', 'third', 'third'].map((each) => `started ${each}`),
  );
  expect(await covey('logs', APP, '--until', '1h')).not.toContain('started');
  expect(await covey('logs', APP, '--since', '20d')).toContain('deleted after 14 days');
  expect((await attempt('logs', APP, '--grep', '(')).all).toContain('The pattern is not valid');
});

it('lists requests without their queries, and their top clients', async () => {
  const listed = await covey('app', 'requests', APP, '--grep', ' 404 ');
  expect(listed).toContain(`GET ${HOST}/before-the-move`);
  expect(listed).not.toContain('secret');
  const { requests } = JSON.parse(await covey('app', 'requests', APP, '--grep', 'before-the-move', '--json'));
  expect(requests).toHaveLength(1);
  client = requests[0].client;
  expect(await covey('app', 'requests', APP, '--top')).toContain(client);
});

it.each([
  ['the app', ['app', 'block', APP]],
  ['all apps', ['cluster', 'block']],
])('blocks a client from %s on every node, and ends the block', async (_, command) => {
  await covey(...command, client, '--for', '1h');
  await expect.poll(statusesOnAllNodes, WAIT).toEqual([403, 403, 403]);
  expect(await covey(...command)).toContain(`${client} until`);
  await covey(...command, client, '--remove');
  await expect.poll(statusesOnAllNodes, WAIT).toEqual([200, 200, 200]);
});

it.each([
  ['the app', ['app', 'block', APP]],
  ['all apps', ['cluster', 'block']],
])('keeps all blocks from %s that are added at the same time', async (_, command) => {
  const bots = ['192.0.2.1', '192.0.2.2', '192.0.2.3', '192.0.2.4'];
  await Promise.all(bots.map((bot) => covey(...command, bot)));
  expect(JSON.parse(await covey(...command, '--json')).blocks.toSorted()).toEqual(bots);
  await covey(...command, ...bots, '--remove');
  expect(await covey(...command)).toBe('No client is blocked.');
});

it('counts a rate limit across the nodes, and keeps it and the cap in a move', async () => {
  await covey('app', 'set', APP, 'rate-limits={/notes: 2/h}', 'concurrency=2', '--yes');
  await covey('move', APP, '--to', 'node1', '--yes', '--wait');
  const statuses: number[] = [];
  for (const node of NODES) statuses.push(await statusOf('/notes', node));
  expect(statuses).toEqual([200, 200, 429]);
  expect(new Set(await Promise.all(Array.from({ length: 30 }, () => statusOf('/release'))))).toEqual(
    new Set([200]),
  );
});

it('keeps the blocks, the limits and the logs in a rollback, a restore and a rename', async () => {
  await covey('app', 'block', APP, '192.0.2.9');
  await covey('snapshot', 'create', APP, '--wait');
  await covey('rollback', APP, '--yes', '--wait');
  await covey('snapshot', 'restore', APP, '--yes', '--wait');
  await covey('app', 'rename', APP, 'retraced', '--yes', '--wait');
  onTestFinished(async () => void (await covey('app', 'rename', 'retraced', APP, '--yes', '--wait')));
  expect(await record('retraced')).toMatchObject({ blocks: ['192.0.2.9'], concurrency: 2 });
  expect(await covey('logs', 'retraced', '--since', '1h')).toContain('started first');
  expect(await covey('app', 'requests', 'retraced', '--grep', ' 404 ')).toContain('/before-the-move');
  expect(await Promise.all([1, 2, 3].map(() => statusOf('/notes')))).toContain(429);
});

it('shows the logs and the requests in the web UI, which blocks the client', async () => {
  onTestFinished(async () => void (await runOn('node1', ['covey', 'user', 'remove', 'tracer'])));
  const token = await createUserToken('tracer', '--role', 'operator');
  await using browser = await launchChromium();
  const ui = await openWebUi(browser, `https://${await lab.address('node1')}:7700`);
  ui.page.setDefaultTimeout(30_000);
  await ui.signIn(token);
  await ui.open('apps');
  expect(await ui.textsOf('table[aria-label=Resources] tbody a')).toContain(APP);
  await ui.open(`app/${APP}/logs`);
  await ui.byRole('combobox', 'Containers').fill('archive');
  await ui.waitForText('started first');
  await ui.fill('Regular expression', 'nothing like this');
  await ui.page.keyboard.press('Enter');
  await ui.waitForText('No log lines');
  await ui.open(`app/${APP}/requests`);
  await ui.waitForText(`GET ${HOST}/notes`);
  await ui.click(`Block ${client}`);
  await ui.submit('Block');
  await expect.poll(() => statusOf('/release'), WAIT).toBe(403);
  await ui.waitForText('Blocked clients');
  await ui.open(`app/${APP}/settings`);
  await ui.click('Edit concurrency');
  await ui.fill('Value', '7');
  await ui.submit('Save');
  expect(await record(APP)).toMatchObject({ concurrency: 7 });
  expect(ui.errors).toEqual([]);
});

it('spreads the first deploys that run at once', async () => {
  for (const each of spread) await each.write({ 'compose.yaml': compose('x') }, NOTES_TEMPLATE);
  await Promise.all(spread.map((each) => each.covey('up', '--domain', `${each.name}.lab=web:8000`, '--yes')));
  const masters = await Promise.all(spread.map(async ({ name }) => (await record(name))?.master));
  expect(new Set(masters).size).toBeGreaterThan(1);
});
