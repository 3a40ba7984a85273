// One app misbehaves on node1, next to a healthy one. The tests run in order.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { names } from '../../../lab/settings.ts';
import { must, record, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { startTraffic } from '../../e2e/traffic.ts';
import { fetchPage, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { createUserToken, openWebUi } from '../../e2e/web-ui.ts';
import { launchChromium } from '../../support/chromium.ts';
import { fillStore, repairMachine } from '../node-loss/machine-faults.ts';
import { ON_NODES, useProject } from './use-project.ts';

const STORE = '/var/lib/buttervolume';
const WAIT = { timeout: 90_000, interval: 1_000 };
const COMPOSE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    volumes: ["data:/data"]
volumes:
  data:
`;

const [culprit, neighbor] = [useProject('culprit'), useProject('neighbor')];
let traffic: ReturnType<typeof startTraffic>;
let token: string;
const alerts: string[] = [];
const cleanup = new AsyncDisposableStack();

const status = async () => (await culprit.attempt('status')).all.replace(/\s+/g, ' ');

/** Starts a Perl program in the culprit's container. */
async function misbehave(program: string): Promise<void> {
  const all = await must('node1', 'docker', 'ps', '--format', '{{.Names}}');
  const container = all.split('\n').find((name) => /culprit.*web/.test(name)) ?? '';
  await must('node1', 'docker', 'exec', '--detach', container, 'perl', '-e', program);
}

const freeMegabytes = async (node: string) =>
  Number((await must(node, 'df', '--output=avail', '--block-size=1M', STORE)).trim().split('\n').at(-1));

/** Reserves the rest of a store until the test ends. */
async function leaveFree(node: string, megabytes: number): Promise<void> {
  onTestFinished(
    async () => void (await runOn(node, ['sh', '-c', `rm -f ${STORE}/ballast; sync -f ${STORE}`])),
  );
  await must(
    node,
    'fallocate',
    '--length',
    `${(await freeMegabytes(node)) - megabytes}M`,
    `${STORE}/ballast`,
  );
}

async function expectNeighborUnharmed(): Promise<void> {
  expect((await traffic.end()).failed).toEqual([]);
  for (const app of ['neighbor', 'culprit']) expect(await record(app)).toMatchObject({ master: 'node1' });
}

async function watchNeighbor(): Promise<void> {
  traffic = startTraffic('neighbor.lab', '/release', ['node3'], await rootCertificate('node3'));
}

/** Adds a receiver in Slack's format, on this machine's address in the lab network. */
async function receiveAlerts(): Promise<void> {
  const host = (await lab.address('node1')).replace(/\d+$/, '1');
  const server = createServer(async (request, response) => {
    alerts.push(JSON.parse(await text(request)).text);
    response.end();
  });
  await once(cleanup.use(server).listen(0, host), 'listening');
  const url = `http://${host}:${(server.address() as AddressInfo).port}/`;
  await neighbor.write({ 'hook.yml': JSON.stringify({ url, format: 'slack', kinds: ['problem'] }) });
  await neighbor.covey('cluster', 'config', 'set', 'webhooks.night', '--file', 'hook.yml');
  cleanup.defer(
    async () => void (await must('node1', 'covey', 'cluster', 'config', 'remove', 'webhooks.night')),
  );
}

beforeAll(async () => {
  for (const [name, project] of Object.entries({ culprit, neighbor })) {
    await project.write({ 'compose.yaml': COMPOSE }, NOTES_TEMPLATE);
    await project.covey('up', ...ON_NODES, '--domain', `${name}.lab=web:8000`);
  }
}, 600_000);
afterAll(() => traffic?.end());
afterAll(() => cleanup.disposeAsync());

it('lists the resources of both apps', async () => {
  const memoryOf = async () =>
    JSON.parse(await culprit.covey('top', '--json'))
      .resources.filter(({ memoryBytes }) => memoryBytes > 0)
      .map(({ app }) => app);
  await expect.poll(memoryOf, WAIT).toEqual(expect.arrayContaining(['culprit', 'neighbor']));
  expect(await culprit.covey('top')).toMatch(/^culprit +node1 +[\d.]+% /m);
});

it('kills and names the app that leaks memory, and fails over no app', async () => {
  const limitMemory = (size: string) =>
    execa('docker', ['update', '--memory', size, '--memory-swap', size, names.machine('node1')]);
  onTestFinished(async () => void (await limitMemory('1024g')));
  await limitMemory('1500m');
  await watchNeighbor();
  await misbehave('for (1 .. 400) { push @all, "x" x 10e6; select undef, undef, undef, 0.1 }');
  await expect
    .poll(status, WAIT)
    .toContain('service web of culprit was killed, because the node ran out of memory');
  await expectNeighborUnharmed();
});

it('names the app that keeps crashing', async () => {
  token = await createUserToken('night-shift', '--role', 'operator');
  cleanup.defer(async () => void (await runOn('node1', ['covey', 'user', 'remove', 'night-shift'])));
  await receiveAlerts();
  await culprit.write({
    'compose.yaml': COMPOSE.replace(
      'volumes:\n  data:',
      `  worker:
    build: .
    restart: unless-stopped
    command: [sh, -c, "while [ ! -e /data/crash ]; do sleep 1; done; sleep 2; echo worker has given up; exit 3"]
    init: true
    volumes: ["data:/data"]
volumes:
  data:`,
    ),
  });
  await culprit.covey('up', '--yes');
  await culprit.covey('exec', 'culprit', 'web', '--', 'touch', '/data/crash');
  await expect
    .poll(status, WAIT)
    .toContain('service worker of culprit keeps crashing, most recently with status 3');
});

it('leads from the alert of a crash loop to its log and its requests in the web UI, which blocks the client', async () => {
  const site = { host: 'culprit.lab', path: '/exploit', ca: await rootCertificate('node3') };
  await requestVia('node3', site);
  const crashAlerts = () => alerts.filter((each) => /^(?!No longer).*keeps crashing/.test(each));
  await expect.poll(crashAlerts, WAIT).not.toEqual([]);
  await culprit.write({ 'compose.yaml': COMPOSE });
  await culprit.covey('up', '--yes');
  await expect.poll(status, WAIT).not.toContain('keeps crashing');

  expect(crashAlerts()).toHaveLength(1);
  const link = new URL(crashAlerts()[0]?.split('\n').at(-1) ?? '');
  await using browser = await launchChromium();
  const ui = await openWebUi(browser, link.href);
  ui.page.setDefaultTimeout(60_000);
  await ui.signIn(token);
  await ui.waitForText('worker has given up');
  expect(await ui.textsOf('h1')).toEqual([expect.stringContaining('culprit')]);
  await ui.byRole('link', 'Requests').click();
  await ui.waitForText('GET culprit.lab/exploit');
  expect(ui.page.url()).toContain(`/requests/${link.hash.split('/').at(-1)}`);
  const [{ client }] = JSON.parse(
    await culprit.covey('app', 'requests', 'culprit', '--grep', 'exploit', '--json'),
  ).requests;
  await ui.click(`Block ${client}`);
  await ui.submit('Block');
  await expect.poll(async () => (await requestVia('node3', site)).status, WAIT).toBe(403);

  // The list of resolved problems leads to the same log.
  await ui.open('');
  await ui.page.locator('summary::-p-text(recently resolved)').click();
  await ui.page
    .locator('[aria-label="Resolved problems"] li:has(a[href$="/culprit"]) a[href*="/logs/"]')
    .click();
  await ui.waitForText('worker has given up');
  expect(ui.errors).toEqual([]);
});

it('applies limits without an edit of the project, and names the app that reaches one', async () => {
  await culprit.covey('app', 'set', 'culprit', 'limits={processes: 50}', '--yes');
  await watchNeighbor();
  await misbehave('for (1 .. 100) { last if !(fork // 1) } sleep 30');
  await expect
    .poll(status, WAIT)
    .toContain('service web of culprit had 50 processes and threads, which is its limit');
  await expectNeighborUnharmed();
  await culprit.covey('restart', 'culprit');
});

it('stops an app that grows beyond its disk limit, and lets it start again to delete files', async () => {
  await culprit.covey('app', 'set', 'culprit', 'limits={disk: 20M}', '--yes');
  await misbehave('open F, ">", "/data/blob"; for (1 .. 90) { print F "x" x 3e6; F->sync; sleep 1 }');
  await expect.poll(async () => (await record('culprit'))?.stopped, WAIT).toBeTruthy();
  expect(await status()).toContain('and its limit is 20');
  await culprit.covey('start', 'culprit', '--wait');
  await culprit.covey('exec', 'culprit', '--', 'rm', '/data/blob');
  await culprit.covey('app', 'set', 'culprit', 'limits=null', '--yes');
});

it('deletes the older automatic snapshots of the app that has rewritten its files, if the store is nearly full', async () => {
  const listSnapshots = async () => (await must('node1', 'ls', `${STORE}/snapshots`)).trim().split('\n');
  const rounds: string[] = [];
  await culprit.covey('snapshot', 'create', 'culprit', '--wait');
  const manual = (await listSnapshots()).findLast((name) => /^culprit_data@.*5555$/.test(name));
  for (let round = 0; round < 4; round += 1) {
    await culprit.covey('exec', 'culprit', '--', 'sh', '-c', 'head -c 200M /dev/urandom > /data/blob');
    // The date of a replication's snapshot is a multiple of 10 ms.
    rounds.push(
      `culprit_data@${new Date(Date.now() - (5 - round) * 3_600_000).toISOString().slice(0, 19)}.000000`,
    );
    await must(
      'node1',
      'btrfs',
      'subvolume',
      'snapshot',
      '-r',
      `${STORE}/volumes/culprit_data`,
      `${STORE}/snapshots/${rounds.at(-1)}`,
    );
  }
  await culprit.covey('exec', 'culprit', '--', 'rm', '/data/blob');
  await culprit.covey('snapshot', 'create', 'culprit', '--wait');
  await leaveFree('node1', 1_200);
  const warnings = () =>
    must('node1', 'sh', '-c', 'docker logs --since 3m covey-peer 2>&1 | grep warn || true');
  await expect.poll(warnings, WAIT).toContain('Deleting automatic snapshots early');
  await expect.poll(listSnapshots, WAIT).not.toContain(rounds[0]);
  expect(await listSnapshots()).toContain(manual);
});

it("names the app that fills the store, and leaves free space on its replica's node", async () => {
  await leaveFree('node1', 2_500);
  await leaveFree('node2', 1_500);
  await watchNeighbor();
  await misbehave(
    'open F, ">", "/data/blob"; for (1 .. 160) { print F "x" x 10e6; F->sync; select undef, undef, undef, 0.05 }',
  );
  await expect.poll(status, WAIT).toMatch(/the volume store is nearly full, and culprit has grown/i);
  await expect.poll(status, { ...WAIT, timeout: 150_000 }).toMatch(/culprit[^.]*node2.*free/);
  expect(await freeMegabytes('node2')).toBeGreaterThan(250);
  expect((await traffic.end()).failed).toEqual([]);
}, 400_000);

it("holds the neighbor's requests while a store that has filled at once hands it over", async () => {
  await removeApp('culprit');
  if ((await record('neighbor'))?.master !== 'node1')
    await neighbor.covey('move', 'neighbor', '--to', 'node1', '--yes', '--wait');
  await expect
    .poll(() => neighbor.covey('failover', 'show', 'neighbor', '--json'), WAIT)
    .not.toMatch(/"obstacle": ?"\w/);
  onTestFinished(() => repairMachine('node1'));
  await watchNeighbor();
  // BTRFS frees the space of the culprit's snapshots only gradually.
  const masterAfterFilling = async () => {
    await fillStore('node1');
    return (await record('neighbor'))?.master;
  };
  await expect.poll(masterAfterFilling, { timeout: 150_000, interval: 5_000 }).toBe('node2');
  await fetchPage('node3', 'neighbor.lab', '/release');
  expect((await traffic.end()).failed).toEqual([]);
});
