import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { crashCoordinator } from './coordinator.ts';
import { arm, disarm } from './fault-injection.ts';
import { expectAt, postNote } from './placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
  shortName,
} from './support.ts';

const HOST = 'rollback.lab';
const deployment = ['--master', 'node1', '--slave', 'node2'];
let app: PublishedApp;

/** Runs a `covey` command on node3, which is neither master nor slave, and expects success. */
async function run(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await covey('node3', ...args);
  expect([exitCode, stderr]).toEqual([0, '']);
  return stdout;
}
/** Publishes and deploys a commit that serves `text` as its release name. */
async function deployRelease(text: string): Promise<void> {
  app = await publish('rollback', { compose: composeFile(HOST), release: text });
  await deploy('node3', app.http, ...deployment);
}
/** Checks the served release and notes, and that no node has leftovers. */
async function expectServed(text: string, ...notes: string[]): Promise<void> {
  expect((await requestVia('node2', { host: HOST, path: '/release' })).body).toBe(`${text}\n`);
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes });
}
async function image(): Promise<string> {
  const [container = ''] = (
    await must(
      'node1',
      'docker',
      'ps',
      '--quiet',
      '--filter',
      `label=com.docker.compose.project=${app.project}`,
    )
  ).split('\n');
  return (await must('node1', 'docker', 'inspect', '--format', '{{.Image}}', container)).trim();
}

interface Row {
  deployId: string;
  endedAt: number;
  missing: string[];
  hasImages: boolean;
}
async function listReleases(): Promise<Row[]> {
  return (JSON.parse(await run('releases', app.name, '--json')) as { releases: Row[] }).releases;
}

let images: string[];
let firstDeployId = '';

beforeAll(async () => {
  app = await publish('rollback', { compose: composeFile(HOST), release: 'one' });
  await destroy(app.http);
  await dropSnapshots(app);
  await deploy('node3', app.http, ...deployment);
  await postNote('node3', HOST, 'first');
  const one = await image();
  firstDeployId = String((await record(app.name))?.deploy_id);
  await deployRelease('two');
  await postNote('node3', HOST, 'second');
  images = [one, await image()];
  expect(images[1]).not.toBe(one);
});
afterEach(() => disarm('node3'));
afterAll(async () => {
  await runOn('node3', ['docker', 'start', 'covey-peer']);
  await destroy(app.http);
  const retainedImages = await must('node1', 'docker', 'images', '--quiet', `covey-kept/${app.project}`);
  expect(retainedImages).toBe('');
  expect((await runOn('node1', ['consul', 'kv', 'get', `covey/releases/${app.name}`])).exitCode).not.toBe(0);
});

describe('a rollback', () => {
  it('shows its plan and the data loss, and changes nothing without confirmation', async () => {
    const rows = await listReleases();
    expect(rows.map(({ deployId }) => deployId)).toEqual([
      firstDeployId,
      (await record(app.name))?.deploy_id,
    ]);
    expect(rows.every(({ missing, hasImages }) => missing.length === 0 && hasImages)).toBe(true);
    const plan = await run('rollback', app.name, '--plan');
    expect(plan).toMatch(new RegExp(`${shortName(app)} is rolled back from [0-9a-f]{10} .*to [0-9a-f]{10} `));
    expect(plan).toMatch(
      new RegExp(`Volume data is restored from snapshot ${app.project}_data@.* loses the writes`),
    );
    expect(plan).not.toContain('built again');
    expect((await covey('node3', 'rollback', app.name)).stderr).toMatch(/Cannot ask for confirmation/);
    await expectServed('two', 'first', 'second');
  });

  it('that fails leaves the current release and its data unchanged', async () => {
    await arm('node3', 'end:health@node1', 'fail');
    const { exitCode, stderr } = await covey('node3', 'rollback', app.name, '--yes');
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('The operation was undone.')]);
    await expectServed('two', 'first', 'second');
    expect(await image()).toBe(images[1]);
  });

  it('is undone if its coordinator dies', async () => {
    const command = ['rollback', app.name, '--yes'];
    await crashCoordinator({ node: 'node3', point: 'end:restore@node1', command, of: app });
    await expectServed('two', 'first', 'second');
  });

  it('restores the code, data and images, and a second rollback reverts the first', async () => {
    await run('rollback', app.name, '--yes');
    await expectServed('one', 'first');
    expect(await image()).toBe(images[0]);
    await run('rollback', app.name, '--yes');
    await expectServed('two', 'first', 'second');
    expect(await image()).toBe(images[1]);
  });

  it('keeps the data with --code-only, and keeps the code with --data-only', async () => {
    await run('rollback', app.name, '--to', firstDeployId.slice(0, 8), '--code-only', '--yes');
    await expectServed('one', 'first', 'second');
    await run('rollback', app.name, '--to', firstDeployId, '--data-only', '--yes');
    await expectServed('one', 'first');
  });
});
