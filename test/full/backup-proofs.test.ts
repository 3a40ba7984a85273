import { afterAll, beforeAll, expect, it } from 'vitest';
import { sign } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  on,
  type PublishedApp,
  publish,
  shortName,
  through,
} from '../e2e/support.ts';

const HOST = 'backup-proofs.lab';
/** Only node2 sees it, so all that is asked of backups is asked there. */
const BACKUPS = '/var/lib/buttervolume/for-proofs';
const REACH = 'exit !IO::Socket::INET->new(PeerAddr => shift, Timeout => 5)';
/** It does not start if its data says so, nor where it reaches an address that is there. */
const START = [
  'test ! -e /data/broken || exit 1',
  `test ! -e /data/away || ! perl -MIO::Socket::INET -e '${REACH}' "$$(cat /data/away)" || exit 1`,
  'exec perl /srv/server.pl',
].join('; ');
let app: PublishedApp;

beforeAll(async () => {
  const command = `    command: ${JSON.stringify(['sh', '-c', START])}\n`;
  app = await publish('backup-proofs', { compose: composeFile(HOST, command) });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await sign('node2', HOST, 'one');
  await must('node2', 'sh', '-c', `rm -rf ${BACKUPS} && mkdir ${BACKUPS}`);
  const input = 'RESTIC_PASSWORD=correct horse battery staple\n';
  const set = await on('node2', ['covey', 'backup-store', BACKUPS], { input });
  expect([set.exitCode, set.stderr]).toEqual([0, '']);
});
afterAll(async () => {
  await destroy(app.http);
  await on('node1', ['consul', 'kv', 'delete', '-recurse', 'covey/backup']);
  for (const node of NODES) await on(node, ['rm', '-rf', BACKUPS]);
});

/** What a copy could have left on a node. */
async function expectNoCopy(node: string): Promise<void> {
  for (const kind of ['ps --all', 'network ls', 'volume ls', 'image ls'])
    expect(await must(node, 'docker', ...kind.split(' '))).not.toContain('covey-proof');
  expect(await must(node, 'ls', '/var/lib/buttervolume/backups')).not.toContain('proof');
}

/** So that another node sees the same backups, as if they were on a NAS. */
async function share(from: string, to: string): Promise<void> {
  const input = await must(from, 'sh', '-c', `tar -C ${BACKUPS} -cz . | base64 -w 0`);
  const script = `mkdir -p ${BACKUPS} && base64 -d | tar -C ${BACKUPS} -xz`;
  expect((await on(to, ['sh', '-c', script], { input })).exitCode).toBe(0);
}

it('a backup proves itself where nobody comes, and from where it reaches nobody', async () => {
  const [address = ''] = (await must('node3', 'hostname', '-i')).trim().split(' ');
  const ask = ['perl', '-MIO::Socket::INET', '-e', REACH, `${address}:80`];
  expect((await covey('node2', 'exec', app.name, '--', ...ask)).exitCode).toBe(0);
  const away = `/var/lib/buttervolume/volumes/${app.project}_data/away`;
  await must('node1', 'sh', '-c', `printf %s ${address}:80 > ${away}`);
  expect((await covey('node2', 'backup', app.name)).exitCode).toBe(0);
  const { exitCode, stdout, stderr } = await covey('node2', 'verify', app.name);
  expect([exitCode, stderr]).toEqual([0, '']);
  expect(stdout).toContain(`${app.name}: done`);
  expect((await covey('node2', 'backups')).stdout).toMatch(
    new RegExp(`${app.name} +verified \\d+ s ago in .*: web:8000 responds with 404`),
  );
  await expectNoCopy('node2');
});

it('one that does not come up is a problem, and the app goes on', async () => {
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
  expect(await through('node3', { host: HOST, path: '/notes' })).toMatchObject({ body: 'text=one\n' });
  await expectNoCopy('node2');
});

it('the backup of an app without a slave is tried where the app never ran', async () => {
  const alone = await publish('backup-alone', { compose: composeFile('backup-alone.lab') });
  try {
    await deploy('node1', alone.http, '--master', 'node1');
    await share('node2', 'node1');
    expect((await covey('node1', 'backup', alone.name)).exitCode).toBe(0);
    for (const node of ['node2', 'node3']) await share('node1', node);
    const { exitCode, stdout, stderr } = await covey('node1', 'verify', alone.name);
    expect([exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(/node[23] +remove the copy +done/);
    for (const node of ['node2', 'node3']) {
      await expectNoCopy(node);
      expect(await must(node, 'docker', 'image', 'ls')).not.toContain(alone.project);
    }
  } finally {
    await destroy(alone.http);
  }
});
