// The tests run in order, on one app with hourly replication.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectAt, postNote } from './placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
  shortName,
} from './support.ts';

const HOST = 'snapshots.lab';
const STORE = '/var/lib/buttervolume';
let app: PublishedApp;
let volume: string;

/** Runs a `covey` command on node3, which is neither master nor slave, and expects success. */
async function run(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await covey('node3', ...args);
  expect([exitCode, stderr]).toEqual([0, '']);
  return stdout;
}
/** Returns the names of the snapshots that an operation reports as saved. */
const savedSnapshots = (stdout: string) =>
  stdout
    .split('\n')
    .flatMap((line) => (line.startsWith('saved snapshot ') ? [line.slice('saved snapshot '.length)] : []));
const restoreOf = (snapshot: string) => ['snapshot', 'restore', app.name, '--snapshot', snapshot];
const notesIn = (node: NodeName, snapshot: string) =>
  must(node, 'cat', `${STORE}/snapshots/${snapshot}/notes`);
const expectServed = (...notes: string[]) => expectAt(app, HOST, { master: 'node1', slave: 'node2', notes });

interface Row {
  node: string;
  name: string;
  kind: string;
  mark: string;
  newest: boolean;
}
async function listSnapshots(): Promise<Row[]> {
  return (JSON.parse(await run('snapshot', 'list', app.name, '--json')) as { snapshots: Row[] }).snapshots;
}

beforeAll(async () => {
  // The app exits at every start if its volume contains the file `broken`.
  const command = `command: ["sh", "-c", "test ! -e /data/broken && exec perl /srv/server.pl"]`;
  const compose = composeFile(HOST).replace('build: .', `build: .\n    ${command}`);
  app = await publish('snapshots', { compose });
  volume = `${app.project}_data`;
  await destroy(app.http);
  await dropSnapshots(app);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await postNote('node3', HOST, 'one');
  // Wait for the snapshot of the first replication. The next one is an hour away.
  await eventually(
    async () =>
      (JSON.parse(await run('volume', 'list', app.name, '--json')) as { volumes: { lagMs: number }[] })
        .volumes,
    ([row]) => row !== undefined && row.lagMs >= 0,
  );
});
afterAll(async () => {
  await runOn('node1', ['btrfs', 'subvolume', 'delete', `${STORE}/volumes/snapshots-trial`]);
  await runOn('node1', ['btrfs', 'subvolume', 'delete', `${STORE}/volumes/snapshots-rescue`]);
  await destroy(app.http);
  await dropSnapshots(app);
});

let firstSnapshot: string;
let safetySnapshot: string;

describe('a restore', () => {
  it('brings back a snapshot’s data after confirmation, and saves the later writes in a safety snapshot', async () => {
    [firstSnapshot = ''] = savedSnapshots(await run('snapshot', 'create', app.name));
    expect(firstSnapshot).toContain(`${volume}@`);
    // A manual snapshot does not wait for the next scheduled replication.
    await eventually(listSnapshots, (rows) =>
      rows.some(({ node, name }) => node === 'node2' && name === firstSnapshot),
    );
    await postNote('node3', HOST, 'two');
    const before = await record(app.name);
    const plan = await run(...restoreOf(firstSnapshot), '--plan');
    expect(plan).toMatch(new RegExp(`Volume data is restored from snapshot ${volume}@.* old\\.`));
    const unconfirmed = await covey('node3', 'snapshot', 'restore', app.name);
    expect(unconfirmed.stderr).toMatch(/Cannot ask for confirmation/);
    await expectServed('one', 'two');

    [safetySnapshot = ''] = savedSnapshots(await run(...restoreOf(firstSnapshot), '--yes'));
    await expectServed('one');
    expect(safetySnapshot).toMatch(/@\+before-restore$/);
    expect(await notesIn('node1', safetySnapshot)).toBe('text=one\ntext=two\n');
    expect(await record(app.name)).toEqual(before);
  });

  it('leaves the restored snapshot and the safety snapshot on the slave too', async () => {
    const namesOn = (rows: Row[], node: string) =>
      rows.filter((row) => row.node === node).map(({ name }) => name);
    const rows = await eventually(listSnapshots, (all) =>
      namesOn(all, 'node2').some((name) => name.endsWith('@+before-restore')),
    );
    expect(namesOn(rows, 'node2')).toContain(firstSnapshot);
  });

  it('is replicated to the slave immediately', async () => {
    const newest = (await listSnapshots()).filter((row) => row.newest);
    expect(newest.map(({ node }) => node).sort()).toEqual(['node1', 'node2']);
    for (const { node, name } of newest) expect(await notesIn(node as NodeName, name)).toBe('text=one\n');
  });

  it('is reverted by a restore of its safety snapshot', async () => {
    await run(...restoreOf(safetySnapshot), '--yes');
    await expectServed('one', 'two');
  });

  it('is undone if the app does not become healthy on the restored data', async () => {
    await must('node1', 'touch', `${STORE}/volumes/${volume}/broken`);
    const [broken = ''] = savedSnapshots(await run('snapshot', 'create', app.name));
    await must('node1', 'rm', `${STORE}/volumes/${volume}/broken`);
    await postNote('node3', HOST, 'three');
    const { exitCode, stderr } = await covey('node3', ...restoreOf(broken), '--yes');
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('The operation was undone.')]);
    await expectServed('one', 'two', 'three');
  });

  it('into another volume succeeds, unless that volume belongs to an app', async () => {
    await run(...restoreOf(firstSnapshot), '--to', 'snapshots-rescue', '--yes');
    expect(await must('node1', 'cat', `${STORE}/volumes/snapshots-rescue/notes`)).toBe('text=one\n');
    const rejected = await covey('node3', 'snapshot', 'restore', app.name, '--to', volume, '--yes');
    expect([rejected.exitCode, rejected.stderr]).toEqual([
      72,
      expect.stringContaining(`Volume data belongs to ${shortName(app)}.`),
    ]);
  });
});

it('a clone is a writable copy, and never overwrites an existing volume', async () => {
  const cloning = ['volume', 'clone', app.name, '--volume', 'data', '--to', 'snapshots-trial'];
  await run(...cloning);
  const notes = `${STORE}/volumes/snapshots-trial/notes`;
  await must('node1', 'sh', '-c', 'echo text=trial >> "$0"', notes);
  expect(await must('node1', 'cat', notes)).toBe('text=one\ntext=two\ntext=three\ntext=trial\n');
  expect((await covey('node3', ...cloning)).exitCode).toBe(73);
  const page = await requestVia('node3', { host: HOST, path: '/notes' });
  expect(page.body).toBe('text=one\ntext=two\ntext=three\n');
});

it('`covey snapshot list` lists the snapshots of all nodes with their kind, even after the app is destroyed', async () => {
  const rows = await listSnapshots();
  expect(new Set(rows.map(({ node }) => node))).toEqual(new Set(['node1', 'node2']));
  expect(rows.find(({ name }) => name === firstSnapshot)).toMatchObject({ kind: 'plain' });
  expect(rows.some(({ kind, mark }) => kind === 'aside' && mark === 'before-restore')).toBe(true);
  await destroy(app.http);
  expect((await listSnapshots()).length).toBeGreaterThanOrEqual(rows.length);
});
