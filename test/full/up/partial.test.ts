// The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { copyImageToMachines } from '../../../lab/lab.ts';
import { must, requestVia, rootCertificate } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { SHOP_COMPOSE, SHOP_FILES } from '../../e2e/up/shop-project.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'partial';
const HOST = 'partial.apps.lab';
const [FAILED, INVALID] = [2, 65];

// covey saves the file that a test edits in the release, and status would list it from then on.
afterAll(async () => {
  await must('node1', 'sh', '-c', `rm -rf /deploy/.written/${APP}-*`);
});
const { covey, attempt, write } = useProject(APP);
let ca: string;
const confirmed: string[] = [];

const page = (path: string, host = HOST) => fetchPage('node3', host, path);

async function addEntry(): Promise<void> {
  const entry = `entry-${confirmed.length}`;
  const { status } = await requestVia('node3', {
    host: HOST,
    path: `/${entry}`,
    ca,
    form: {},
    within: 40_000,
  });
  if (status !== 200) throw new Error(`Status ${status}`);
  confirmed.push(entry);
}

/** Returns the ID and the start time of each service's container. */
async function containers(): Promise<Record<string, string>> {
  const format = '{{index .Config.Labels "com.docker.compose.service"}} {{.Id}}@{{.State.StartedAt}}';
  const script = `docker inspect -f '${format}' $(docker ps -aq --filter label=com.docker.compose.project=${APP})`;
  const lines = (await must('node1', 'sh', '-c', script)).trim().split('\n');
  const entries = lines.map((line) => line.split(' '));
  expect(new Set(entries.map(([service]) => service)).size).toBe(entries.length);
  return Object.fromEntries(entries);
}

/** Runs a command while a client writes. Returns its output and the services that were started again. */
async function change(args: string[], exitCode = 0) {
  const before = await containers();
  let output = '';
  const run = async () => {
    const result = await attempt(...args);
    output = result.all;
    expect(result.exitCode, output).toBe(exitCode);
  };
  expect(await failuresDuring(run, addEntry), output).toEqual([]);
  const entries = (await page('/all')).split('\n');
  expect(confirmed.filter((entry) => !entries.includes(entry))).toEqual([]);
  const after = await containers();
  const restarted = Object.keys({ ...before, ...after }).filter(
    (service) => before[service] !== after[service],
  );
  return { output, entries, restarted: restarted.sort() };
}

const setVariable = (assignment: string, exitCode = 0) => change(['env', 'set', APP, assignment], exitCode);

beforeAll(async () => {
  await copyImageToMachines('node:26-trixie-slim');
  // The worker gets an anonymous volume.
  const compose = SHOP_COMPOSE.replace(/(worker\n +volumes: \[)/, '$1/scratch, ');
  await write({ ...SHOP_FILES, 'compose.yaml': compose });
  const paths = ['--release-path', './config', '--host-path', 'worker:/scratch'];
  await covey('up', '--domain', `${HOST}=web:8080`, ...paths, ...ON_NODES);
  expect(await page('/')).toBe('first');
  ca = await rootCertificate('node3');
});

it('replaces only the service that gets a new variable, and suggests start-first', async () => {
  const { restarted, output } = await setVariable('TITLE=second');
  expect(restarted).toEqual(['web']);
  expect(output).toContain('--start-first web');
  expect(await page('/')).toBe('second');
});

it('keeps the mounted files of a kept service, also through a restart', async () => {
  expect(await page('/config')).toBe('one');
  await covey('exec', APP, 'store', '--', 'sh', '-c', 'echo edited > /config/store.conf');
  const ids = async () => Object.values(await containers()).map((each) => each.split('@')[0]);
  const before = await ids();
  await change(['restart', APP]);
  expect(await ids()).toEqual(before);
  expect(await page('/config')).toBe('edited\n');
});

it('restarts nothing for a domain, even if it is the first one of its service', async () => {
  const other = 'store.partial.apps.lab';
  expect((await change(['domain', 'add', APP, `${other}=store:9000`])).restarted).toEqual([]);
  expect(await page('/all', other)).toContain('entry-0');
  expect((await change(['domain', 'remove', APP, other])).restarted).toEqual([]);
  const networks = await must(
    'node1',
    'docker',
    'inspect',
    '-f',
    '{{json .NetworkSettings.Networks}}',
    `${APP}-store-1`,
  );
  expect(Object.keys(JSON.parse(networks))).toEqual([`${APP}_default`]);
});

it('replaces a service whose mounted files have changed, and runs the task that follows it', async () => {
  await write({ 'config/store.conf': 'two' });
  expect((await change(['up', '--yes'])).restarted).toEqual(['migrate', 'store']);
  expect(await page('/config')).toBe('two');
});

it('keeps the other services running after a release that exits at once, and prints its error once', async () => {
  const { output, entries, restarted } = await setVariable('BROKEN_WEB=yes', FAILED);
  expect(output.match(/cannot start: from-broken-web/g)).toHaveLength(1);
  expect(output).toContain('did not restore the data, because store, worker may have written to it');
  expect(entries).toContain('from-broken-web');
  expect(restarted).toEqual(['web']);
  expect(await page('/')).toBe('second');
});

it('holds no requests for a background service, and leaves the data alone if it fails', async () => {
  await covey('exec', APP, 'worker', '--', 'touch', '/scratch/kept');
  const { output, entries, restarted } = await setVariable('BROKEN_WORKER=yes', FAILED);
  expect(output).toContain('leaves the data as it is');
  expect(entries).toContain('from-broken-worker');
  expect(restarted).toEqual(['worker']);
  expect(output).not.toMatch(/Requests waited/i);
});

it("keeps a service's anonymous volume through that undo and a replacement", async () => {
  expect((await setVariable('QUEUE=other')).restarted).toEqual(['worker']);
  expect(await covey('exec', APP, 'worker', '--', 'ls', '/scratch')).toBe('kept');
});

it('replaces only the changed service in a rollback of the code', async () => {
  expect((await change(['rollback', APP, '--code-only', '--yes'])).restarted).toEqual(['worker']);
  expect(await covey('exec', APP, 'worker', '--', 'printenv', 'QUEUE')).toBe('mail');
});

it('refuses start-first for a service with a volume', async () => {
  const { output, restarted } = await change(['up', '--yes', '--start-first', 'store'], INVALID);
  expect(output).toContain('`--start-first store` cannot be used with volume data');
  expect(restarted).toEqual([]);
});

it('holds no requests with start-first, also for a broken release', async () => {
  expect((await change(['up', '--yes', '--start-first', 'web'])).restarted).toEqual([]);
  const { output, restarted } = await setVariable('TITLE=third');
  expect(restarted).toEqual(['web']);
  expect(output).not.toMatch(/Requests waited/i);
  expect(await page('/')).toBe('third');
  expect((await setVariable('BROKEN_WEB=yes', FAILED)).restarted).toEqual([]);
});

it('replaces all services with --force-recreate, and then removes the earlier release directories', async () => {
  const { restarted } = await change(['up', '--yes', '--force-recreate']);
  expect(restarted).toEqual(['migrate', 'store', 'web', 'worker']);
  const dirs = await must('node1', 'sh', '-c', `ls -d /deploy/${APP}-*`);
  expect(dirs.trim().split('\n')).toHaveLength(1);
});
