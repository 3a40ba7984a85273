// The snapshots of an app from `covey up` follow it to other nodes. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { eventually, must, NODES, type NodeName, runOn } from '../../e2e/support.ts';
import {
  createLaptop,
  fetchPage,
  type Laptop,
  postForm,
  removeApp,
  suggestionIn,
} from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';
import { bringBack, POLL } from '../failover/cluster-state.ts';

const APP = 'followed';
const HOST = 'followed.up.lab';
const SNAPSHOTS = '/var/lib/buttervolume/snapshots';
let laptop: Laptop;
let firstRelease = '';
let afterManualSnapshot = '';
/** The manual snapshots, and those of the releases. */
let history: string[] = [];

const run = (...args: string[]) => laptop.covey(APP, ...args);
const notes = () => fetchPage('node3', HOST, '/notes');

const snapshotsOn = async (node: NodeName) =>
  (await must(node, 'ls', SNAPSHOTS)).split('\n').filter((name) => name.startsWith(`${APP}_`));

const waitForSnapshots = (node: NodeName, names: readonly string[]) =>
  eventually(
    async () => {
      const present = await snapshotsOn(node);
      return names.filter((name) => !present.includes(name));
    },
    (missing) => missing.length === 0,
    60_000,
  );

const deleteOn = (node: NodeName, names: readonly string[]) =>
  must(node, 'btrfs', 'subvolume', 'delete', ...names.map((name) => `${SNAPSHOTS}/${name}`));

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    '.env': 'PASSWORD=first-4711\nUNCHANGED=1\n',
    'data/notes': 'seeded\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  for (const node of NODES) {
    const script = `docker logs covey-peer 2>&1 | grep ${APP} | tail -n 15; ls ${SNAPSHOTS} | grep ${APP}`;
    console.log(node, (await runOn(node, ['sh', '-c', script])).stdout);
  }
});
afterAll(async () => {
  await bringBack('node1');
  await removeApp(APP);
  await laptop.remove();
});

it('copies manual snapshots and those of releases to the slave', async () => {
  await run('up', '--domain', HOST, '--master', 'node1', '--replica', 'node2', '--yes');
  firstRelease = JSON.parse(await run('app', 'releases', APP, '--json')).releases.at(-1).deployId;
  await notes();
  await postForm(HOST, '/notes', 'manual');
  await run('snapshot', 'create', APP);
  afterManualSnapshot = new Date().toISOString();
  await postForm(HOST, '/notes', 'release');
  await run('env', 'set', APP, 'PASSWORD=second-4711');
  await run('domain', 'add', APP, `www.${HOST}`);
  // The dates of replication's snapshots are multiples of 10 ms.
  history = (await snapshotsOn('node1')).filter((name) => !name.endsWith('0000'));
  expect(history.length).toBeGreaterThanOrEqual(8);
  await waitForSnapshots('node2', history);
});

it('lists the settings that a rollback changes, without the values of variables', async () => {
  const plan = await run('rollback', APP, '--to', firstRelease, '--plan');
  expect(plan).toContain('changes variable PASSWORD');
  expect(plan).toContain(`removes domain www.${HOST}`);
  expect(plan).toContain(`--to ${firstRelease} --code-only`);
  expect(plan).not.toMatch(/4711|UNCHANGED/);
});

it('copies the history to a new master', async () => {
  await run('move', APP, '--to', 'node3', '--replica', 'node2');
  await waitForSnapshots('node3', history);
});

it('rolls back to snapshots that only the former master has, and saves the discarded writes', async () => {
  for (const node of ['node2', 'node3'] as const) await deleteOn(node, history);
  expect(await run('app', 'releases', APP)).toContain('on node1');
  await postForm(HOST, '/notes', 'discarded');
  await run('rollback', APP, '--to', firstRelease, '--yes');
  expect(await notes()).toBe('seeded\ntext=manual\ntext=release\n');
  const saved = (await snapshotsOn('node3')).filter((name) => name.endsWith('@+before-rollback'));
  await waitForSnapshots('node2', saved);
  expect(await must('node2', 'sh', '-c', `cat ${SNAPSHOTS}/${APP}_*@+before-rollback/notes`)).toContain(
    'discarded',
  );
});

it('lists each safety snapshot of the rollback once in the status', async () => {
  const saved = (await snapshotsOn('node3')).filter((name) => name.endsWith('@+before-rollback'));
  expect(saved).not.toEqual([]);
  const { details } = JSON.parse((await laptop.attempt(APP, ['status', '--json'])).stdout);
  const listed = details.filter(
    ({ reason, subject }: { reason: string; subject: string }) =>
      reason === 'rolled-back-data' && subject.startsWith(`${APP}_`),
  );
  expect(listed.map(({ subject }: { subject: string }) => subject).sort()).toEqual(saved.toSorted());
});

it('restores a time that only the former master has', async () => {
  await run('snapshot', 'restore', APP, '--at', afterManualSnapshot, '--yes');
  expect(await notes()).toBe('seeded\ntext=manual\n');
});

it('restores earlier data after a failover, and copies the history to the new slave', async () => {
  await run('move', APP, '--to', 'node1', '--replica', 'node2');
  const saved = (await snapshotsOn('node3')).filter((name) => name.includes('@+before-'));
  await waitForSnapshots('node1', saved);
  await waitForSnapshots('node2', saved);
  await deleteOn('node3', saved);
  await run('failover', 'off', APP);
  await lab.partition('node1');
  await eventually(
    () =>
      laptop.attempt(APP, ['move', APP, '--to', 'node2', '--replica', 'node3', '--from-replica', '--yes']),
    ({ exitCode }) => exitCode === 0,
    90_000,
  );
  expect(await notes()).toBe('seeded\ntext=manual\n');
  await waitForSnapshots('node3', saved);
  const discarded = saved.filter((name) => name.endsWith('@+before-rollback'));
  await run('snapshot', 'restore', APP, ...discarded.flatMap((name) => ['--snapshot', name]), '--yes');
  expect(await notes()).toContain('text=discarded');
  await postForm(HOST, '/notes', 'last');
  await run('rollback', APP, '--yes');
  expect(await notes()).toBe('seeded\ntext=manual\ntext=release\ntext=discarded\n');
});

it('stops the app on the old master, which has kept running, when that node reconnects', async () => {
  const containers = () =>
    must('node1', 'docker', 'ps', '-q', '-f', `label=com.docker.compose.project=${APP}`);
  expect(await containers()).not.toBe('');
  const current = await notes();
  await bringBack('node1');
  await expect.poll(containers, POLL).toBe('');
  await expect
    .poll(() => must('node1', 'ls', '/var/lib/buttervolume/volumes'), POLL)
    .not.toContain(`${APP}_`);
  await expect.poll(() => fetchPage('node1', HOST, '/notes'), POLL).toBe(current);
});

it('frees the space of a deleted file with the suggested commands', async () => {
  const inApp = (script: string) => run('exec', APP, '--', 'sh', '-c', script);
  const space = () => run('snapshot', 'list', APP, '--space');
  await inApp('head -c 20M /dev/urandom > /uploads/large');
  await run('snapshot', 'create', APP, '--wait');
  await inApp('rm /uploads/large');
  const output = await space();
  expect(output).toMatch(new RegExp(`node2 +${APP}_uploads +20(\\.0)? MiB`));
  await laptop.paste(suggestionIn(output, 'snapshot create'));
  const remove = () => laptop.paste(`${suggestionIn(output, '--history')} --yes`);
  await expect.poll(() => remove().then(space), POLL).not.toContain('MiB');
});
