import { afterAll, beforeAll, expect, it } from 'vitest';
import { postNote } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  requestVia,
  runOn,
  shortName,
} from '../e2e/support.ts';

const HOST = 'backup-proofs.lab';
/** This directory exists only on node2, so all backup commands run there. */
const BACKUPS = '/var/lib/buttervolume/for-proofs';
const CONNECT_SCRIPT = 'exit !IO::Socket::INET->new(PeerAddr => shift, Timeout => 5)';
/**
 * The app exits at startup if /data/broken exists, or if it can reach the address in /data/away.
 */
const START = [
  'test ! -e /data/broken || exit 1',
  `test ! -e /data/away || ! perl -MIO::Socket::INET -e '${CONNECT_SCRIPT}' "$$(cat /data/away)" || exit 1`,
  'exec perl /srv/server.pl',
].join('; ');
let app: PublishedApp;

beforeAll(async () => {
  const command = `    command: ${JSON.stringify(['sh', '-c', START])}\n`;
  app = await publish('backup-proofs', { compose: composeFile(HOST, command) });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await postNote('node2', HOST, 'one');
  await must('node2', 'sh', '-c', `rm -rf ${BACKUPS} && mkdir ${BACKUPS}`);
  const input = 'RESTIC_PASSWORD=correct horse battery staple\n';
  const set = await runOn('node2', ['covey', 'backup-store', BACKUPS], { input });
  expect([set.exitCode, set.stderr]).toEqual([0, '']);
});
afterAll(async () => {
  await destroy(app.http);
  await runOn('node1', ['consul', 'kv', 'delete', '-recurse', 'covey/backup']);
  for (const node of NODES) await runOn(node, ['rm', '-rf', BACKUPS]);
});

/** Checks that the verification left no container, network, volume, image or data on a node. */
async function expectNoCopy(node: string): Promise<void> {
  for (const kind of ['ps --all', 'network ls', 'volume ls', 'image ls'])
    expect(await must(node, 'docker', ...kind.split(' '))).not.toContain('covey-proof');
  expect(await must(node, 'ls', '/var/lib/buttervolume/backups')).not.toContain('proof');
}

/** Copies the backup store to another node, to simulate shared storage. */
async function copyBackupStore(from: string, to: string): Promise<void> {
  const input = await must(from, 'sh', '-c', `tar -C ${BACKUPS} -cz . | base64 -w 0`);
  const script = `mkdir -p ${BACKUPS} && base64 -d | tar -C ${BACKUPS} -xz`;
  expect((await runOn(to, ['sh', '-c', script], { input })).exitCode).toBe(0);
}

it('`covey verify` starts a backup in an isolated network and removes the copy afterwards', async () => {
  const [address = ''] = (await must('node3', 'hostname', '-i')).trim().split(' ');
  const connectCommand = ['perl', '-MIO::Socket::INET', '-e', CONNECT_SCRIPT, `${address}:80`];
  expect((await covey('node2', 'exec', app.name, '--', ...connectCommand)).exitCode).toBe(0);
  const addressFile = `/var/lib/buttervolume/volumes/${app.project}_data/away`;
  await must('node1', 'sh', '-c', `printf %s ${address}:80 > ${addressFile}`);
  expect((await covey('node2', 'backup', app.name)).exitCode).toBe(0);
  const { exitCode, stdout, stderr } = await covey('node2', 'verify', app.name);
  expect([exitCode, stderr]).toEqual([0, '']);
  expect(stdout).toContain(`${app.name}: done`);
  expect((await covey('node2', 'backups')).stdout).toMatch(
    new RegExp(`${app.name} +verified \\d+ s ago in .*: web:8000 responds with 404`),
  );
  await expectNoCopy('node2');
});

it('a backup that fails verification is reported as a problem, and the app keeps running', async () => {
  await must('node1', 'touch', `/var/lib/buttervolume/volumes/${app.project}_data/broken`);
  expect((await covey('node2', 'backup', app.name)).exitCode).toBe(0);
  const { exitCode, stderr } = await covey('node2', 'verify', app.name);
  expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining('covey-proof-web-1 ')]);
  const { stdout } = await eventually(
    () => covey('node3', 'status'),
    (status) =>
      status.stdout.includes(`the backup of ${shortName(app)} failed. The newest verified backup is `),
  );
  expect(stdout).toMatch(/verified .* ago in /);
  expect(await requestVia('node3', { host: HOST, path: '/notes' })).toMatchObject({ body: 'text=one\n' });
  await expectNoCopy('node2');
});

it('the backup of an app without a slave is verified on a node that never ran the app', async () => {
  const appWithoutSlave = await publish('backup-alone', { compose: composeFile('backup-alone.lab') });
  try {
    await deploy('node1', appWithoutSlave.http, '--master', 'node1');
    await copyBackupStore('node2', 'node1');
    expect((await covey('node1', 'backup', appWithoutSlave.name)).exitCode).toBe(0);
    for (const node of ['node2', 'node3']) await copyBackupStore('node1', node);
    const { exitCode, stdout, stderr } = await covey('node1', 'verify', appWithoutSlave.name, '--verbose');
    expect([exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(/node[23] +remove the copy +done/);
    for (const node of ['node2', 'node3']) {
      await expectNoCopy(node);
      expect(await must(node, 'docker', 'image', 'ls')).not.toContain(appWithoutSlave.project);
    }
  } finally {
    await destroy(appWithoutSlave.http);
  }
});
