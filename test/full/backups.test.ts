// The backups of an app from `covey app deploy`: their contents, their verification, and the check of
// the repository. The tests run in order.
import { basename } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { postNote } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
  shortName,
} from '../e2e/support.ts';

const HOST = 'backed-up.lab';
const USER = 'backed-up-anna';
/** Each node has its own directory, so a command must run on a node that has the newest backup. */
const BACKUPS = '/var/lib/buttervolume/backed-up';
const POLL = { timeout: 60_000, interval: 500 };

const CONNECT_SCRIPT = 'exit !IO::Socket::INET->new(PeerAddr => shift, Timeout => 5)';
/** The app exits at startup if /data/broken exists, or if it can reach the address in /data/away. */
const START = [
  'test ! -e /data/broken || exit 1',
  `test ! -e /data/away || ! perl -MIO::Socket::INET -e '${CONNECT_SCRIPT}' "$$(cat /data/away)" || exit 1`,
  'exec perl /srv/server.pl',
].join('; ');

const COMPOSE = `${composeFile(HOST, `    command: ${JSON.stringify(['sh', '-c', START])}\n`)}
x-covey:
  backup:
    exclude: [cache, data/tmp]
    before: { command: "cp /data/notes /data/dump && mkdir -p /data/tmp && touch /data/tmp/x" }
    after: { command: [rm, /data/dump] }
`
  .replace('volumes: ["data:/data"]', 'volumes: ["data:/data", "cache:/cache"]')
  .replace('  data:\n    driver', '  cache:\n    driver: anybox/buttervolume:latest\n  data:\n    driver');

/** Every build produces a different image. */
const DOCKERFILE = `FROM debian:trixie-slim
COPY server.pl /srv/
RUN head -c 16 /dev/urandom | sha256sum > /srv/release
`;

let app: PublishedApp;

const backup = (node: NodeName, ...args: string[]) => must(node, 'covey', 'backup', ...args);
const inApp = (...argv: string[]) => must('node3', 'covey', 'exec', app.name, '--', ...argv);
const statusText = async () => (await covey('node3', 'status')).stdout;

async function fetchBody(path: string): Promise<string> {
  const page = await eventually(
    () => requestVia('node3', { host: HOST, path }),
    ({ status }) => status === 200,
  );
  return page.body;
}

/** Checks that the verification left no container, network, volume, image or data on a node. */
async function expectNoCopy(node: NodeName): Promise<void> {
  for (const kind of ['ps --all', 'network ls', 'volume ls', 'image ls'])
    expect(await must(node, 'docker', ...kind.split(' '))).not.toContain('covey-proof');
  const work = ['-maxdepth', '2', '-path', '*/backups/*proof*'];
  expect(await must(node, 'find', '/var/lib/buttervolume', ...work)).toBe('');
}

/** Copies the backup store to another node, to simulate shared storage. */
async function copyBackupStore(from: NodeName, to: NodeName): Promise<void> {
  const input = await must(from, 'sh', '-c', `tar -C ${BACKUPS} -cz . | base64 -w 0`);
  const script = `mkdir -p ${BACKUPS} && base64 -d | tar -C ${BACKUPS} -xz`;
  expect((await runOn(to, ['sh', '-c', script], { input })).exitCode).toBe(0);
}

async function clean(): Promise<void> {
  for (const key of ['covey/backup', `covey/users/${USER}`])
    await must('node1', 'consul', 'kv', 'delete', '-recurse', key);
  await destroy(app.http);
  await dropSnapshots(app);
  for (const node of NODES) await must(node, 'rm', '-rf', BACKUPS);
}

beforeAll(async () => {
  app = await publish('backed-up', { compose: COMPOSE, files: { Dockerfile: DOCKERFILE } });
  await clean();
  await deploy('node3', app.http, '--master', 'node1');
  await postNote('node3', HOST, 'one');
  await must('node1', 'mkdir', BACKUPS);
  // No scheduled job runs outside these hours.
  const hour = `${(new Date().getUTCHours() + 12) % 24}`.padStart(2, '0');
  const store = ['covey', 'backup', 'store', BACKUPS, '--between', `${hour}:00-${hour}:01`, '--zone', 'UTC'];
  const { exitCode, stderr } = await runOn('node1', store, {
    input: 'RESTIC_PASSWORD=correct horse battery',
  });
  expect(exitCode, stderr).toBe(0);
});
afterAll(clean);

it('a backup is verified in an isolated network, on a node that never ran the app', async () => {
  const [address = ''] = (await must('node3', 'hostname', '-i')).trim().split(' ');
  await inApp('perl', '-MIO::Socket::INET', '-e', CONNECT_SCRIPT, `${address}:80`);
  await inApp('sh', '-c', `printf %s ${address}:80 > /data/away`);
  await backup('node1', 'create', app.name);
  await inApp('rm', '/data/away');
  expect(await inApp('ls', '/data')).toBe('notes\ntmp\n');

  for (const node of ['node2', 'node3'] as const) await copyBackupStore('node1', node);
  const { exitCode, stdout, stderr } = await covey('node1', 'backup', 'verify', app.name, '--verbose');
  expect([exitCode, stderr]).toEqual([0, '']);
  expect(stdout).toMatch(/node[23] +remove the copy +done/);
  expect(await backup('node1', 'list')).toMatch(
    new RegExp(`${app.name} +verified \\d+ s ago in .*: web:8000 responds with 404`),
  );
  for (const node of ['node2', 'node3'] as const) {
    await expectNoCopy(node);
    expect(await must(node, 'docker', 'image', 'ls')).not.toContain(app.project);
  }
});

it('a backup that fails verification is reported as a problem, and the app keeps running', async () => {
  // From now on, the slave uploads and verifies the backups.
  await must('node3', 'covey', 'move', app.name, '--to', 'node1', '--replica', 'node2', '--wait');
  await inApp('touch', '/data/broken');
  await backup('node2', 'create', app.name, '--wait');
  await inApp('rm', '/data/broken');
  // The `after` command has removed the dump on the master.
  expect(await inApp('ls', '/data')).toBe('notes\ntmp\n');
  const { exitCode, stderr } = await covey('node2', 'backup', 'verify', app.name);
  expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining('covey-proof-web-1 ')]);
  const problem = `the backup of ${shortName(app)} failed. The newest verified backup is `;
  const status = await eventually(statusText, (text) => text.includes(problem));
  expect(status).toMatch(/verified .* ago in /);
  expect(await requestVia('node3', { host: HOST, path: '/notes' })).toMatchObject({ body: 'text=one\n' });
  await expectNoCopy('node2');
});

it("a restore brings back the app's data, its exact image and the cluster's users", async () => {
  const release = await fetchBody('/release');
  await must('node2', 'covey', 'user', 'add', USER, '--role', 'viewer');
  expect(await backup('node2', 'create', '--consul')).toContain('Saved the cluster data in Consul as of ');
  await backup('node2', 'create', app.name, '--wait');
  expect(await backup('node2', 'list')).toMatch(new RegExp(`${app.name} .* node2 `));

  await destroy(app.http);
  await dropSnapshots(app);
  await must('node2', 'consul', 'kv', 'delete', `covey/users/${USER}`);
  for (const node of NODES) await must(node, 'docker', 'builder', 'prune', '--all', '--force');

  const plan = await backup('node2', 'restore', '--consul', '--plan');
  expect(plan).toMatch(new RegExp(`user +${USER} +will be restored +viewer`));
  await backup('node2', 'restore', '--consul', '--yes');
  expect(await must('node2', 'covey', 'user', 'list')).toMatch(new RegExp(`${USER} +viewer`));

  expect(await backup('node2', 'restore', '--all', '--yes')).toContain('Restored 1 of 1 apps.');
  expect(await record(app.name)).toMatchObject({ master: 'node2', commit: app.commit });
  expect(await fetchBody('/release')).toBe(release);
  expect(await fetchBody('/notes')).toBe('text=one\n');
  expect(await inApp('ls', '/data', '/cache')).toBe('/cache:\n\n/data:\ndump\nnotes\n');
});

it('the scheduled check finds a damaged repository, and status reports it', async () => {
  await backup('node2', 'store', '--between', 'none', '--keep', '1d:1w');
  for (const task of ['check', 'prune'])
    await expect
      .poll(() => must('node2', 'consul', 'kv', 'get', `covey/backup-upkeep/${task}`), POLL)
      .toMatch(/^\{"good":.*"node":"node2"/);
  const [pack = ''] = (await must('node2', 'find', `${BACKUPS}/data`, '-type', 'f')).split('\n');
  await must('node2', 'rm', pack);
  await must('node2', 'consul', 'kv', 'delete', 'covey/backup-upkeep/check');
  const status = await eventually(statusText, (text) =>
    text.includes('The check of the backup repository failed: '),
  );
  // restic's wording depends on whether the pack had file contents or directories.
  expect(status).toContain(basename(pack).slice(0, 10));
});
