import { appendFile, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { cliPath } from '../../support/built-package.ts';
import { type FakeImportCluster, serveImportCluster, startOldHost, volumeNameOf } from './import-fixture.ts';
import { certificates, peerArgs, useCertificates } from './run-cli.ts';

useCertificates();
vi.setConfig({ testTimeout: 120_000 });

const RUNNING = ['running on-failure', 'running always'];
const STOPPED = ['exited no', 'exited no'];

// The tests build on each other: the last ones resume the import that the earlier ones interrupt.
let host: Awaited<ReturnType<typeof startOldHost>>;
let cluster: FakeImportCluster;
beforeAll(async () => {
  host = await startOldHost();
  cluster = { volumes: join(host.root, 'volumes'), requests: [] };
});
afterAll(() => host.remove());

/** An import runs dozens of programs, so it gets more time than other commands. */
async function startImport(args: string[], directory = host.directory) {
  const served = await serveImportCluster(cluster);
  const argv = [cliPath, 'app', 'import', `bench:${directory}`, '--yes', ...args, ...peerArgs(served)];
  const env = { ...host.laptopEnv, COVEY_TLS_DIR: certificates.dir('alice') };
  return {
    running: execa(process.execPath, argv, { env, extendEnv: false, reject: false, stdin: 'ignore' }),
  };
}

const runImport = async (args: string[] = [], directory?: string) =>
  await (await startImport(args, directory)).running;
const temporaryFiles = async () =>
  (await readdir(host.laptopEnv.TMPDIR)).filter((name) => name.startsWith('covey'));
const copiedLog = (path: string) => readFile(join(cluster.volumes, volumeNameOf(path), 'log'), 'utf8');

test('a directory that does not exist is reported with the projects that run', async () => {
  const { stderr } = await runImport([], '/no/such/shop');
  expect(stderr).toContain('The directory /no/such/shop does not exist on bench');
  expect(stderr).toContain(host.directory);
});

test('a rehearsal copies the project under another name, and its pause ends', async () => {
  const git = (...args: string[]) =>
    execa('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd: host.directory });
  await git('init');
  await git('remote', 'add', 'origin', 'https://old:horse@git.test/team/shop.git');
  await git('commit', '--allow-empty', '-m', 'First');
  let statesInLastRound: string[] = [];
  cluster.onTransfer = async (isFinal) => {
    if (isFinal) statesInLastRound = await host.states();
  };
  const { stdout, stderr } = await runImport(['--rehearse', '--pause', '--env', 'USER_NAME=chosen']);
  expect(stderr).toBe('');
  expect(stdout).toContain('It can send mail');
  expect(stdout).not.toContain('made-up-value');
  expect(statesInLastRound).toEqual(['paused on-failure', 'paused always']);
  expect(await host.states()).toEqual(RUNNING);
  expect(await copiedLog('./data')).toBe('started\n');
  expect(cluster.requests).toMatchObject([
    {
      app: 'shop-rehearsal',
      source: { origins: [{ directory: host.directory, remote: 'git.test/team/shop', prefix: '.' }] },
      project: { files: ['compose.yaml'], profiles: ['database'] },
      import: { rehearsal: true, images: { web: expect.any(String), db: expect.any(String) } },
      variables: {
        set: [
          { name: 'FROM_SHELL', value: Buffer.from('made-up-value') },
          { name: 'USER_NAME', value: Buffer.from('chosen') },
        ],
        files: [{ path: '.env' }],
      },
    },
    { app: 'shop-rehearsal', source: null, import: null },
  ]);
  expect(await temporaryFiles()).toEqual([]);
});

test('a name that is taken is rejected', async () => {
  const { stderr } = await runImport(['--name', 'shop-rehearsal']);
  expect(stderr).toContain('The name shop-rehearsal is taken');
  expect(await temporaryFiles()).toEqual([]);
});

test('data that does not fit on the master is rejected before an app is created', async () => {
  cluster = { volumes: cluster.volumes, requests: [], storeFreeBytes: 1_000 };
  const { stderr } = await runImport();
  expect(stderr).toContain('the volume store of node1 has 1000 B free');
  expect(cluster.requests).toEqual([]);
});

test('the old app is restarted with its restart policies if the new one does not start', async () => {
  cluster = { volumes: cluster.volumes, requests: [], failsToStart: true };
  const { stderr } = await runImport();
  expect(stderr).toContain('Service web is unhealthy. The old app on bench was restarted.');
  expect(await host.states()).toEqual(RUNNING);
});

test.each([
  ['SIGHUP', RUNNING],
  ['SIGKILL', STOPPED],
] as const)('after %s in the last round, the old containers are %j', async (signal, expected) => {
  const { running } = await startImport([]);
  cluster.onTransfer = async (isFinal) => {
    if (!isFinal) return;
    if (!running.killed) running.kill(signal);
    await running;
  };
  await running;
  expect(await host.states()).toEqual(expected);
});

test('the same command resumes, and copies the writes made during the shutdown and to the source', async () => {
  cluster.failsToStart = false;
  cluster.requests = [];
  cluster.onTransfer = async (isFinal) => {
    if (!isFinal) await appendFile(join(host.directory, 'app.conf'), 'changed\n');
  };
  const { stdout, stderr } = await runImport(['--json']);
  expect(stderr).toBe('');
  const { imported } = JSON.parse(stdout.split('\n').at(-1) ?? '');
  expect(imported).toMatchObject({ app: 'shop', consistent: true, killed: [] });
  expect(imported.downtime.downtimeMs).toBeGreaterThan(0);
  expect(await host.states()).toEqual(STOPPED);
  for (const path of ['./data', 'web:/state'])
    expect(await copiedLog(path)).toBe('started\nstopped\n'.repeat(4));
  expect(new Set(cluster.requests.flatMap(({ source }) => source?.upload ?? [])).size).toBe(2);
  expect(cluster.requests.at(-1)).toMatchObject({ app: 'shop', source: null, import: null });
});

test('repeating a finished import leaves the old app stopped', async () => {
  const { stdout } = await runImport();
  expect(stdout).toContain('shop has already been imported.');
  expect(await host.states()).toEqual(STOPPED);
});
