import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from './support.ts';

const HOST = 'contents.lab';
/** This directory exists only on node2, so all backup commands run there. */
const BACKUPS = '/var/lib/buttervolume/contents';
const PASSWORD = 'RESTIC_PASSWORD=correct horse battery';

const compose =
  `${composeFile(HOST).replace('volumes: ["data:/data"]', 'volumes: ["data:/data", "cache:/cache"]')}
x-covey:
  backup:
    exclude: [cache, data/tmp]
    before: { command: "cp /data/notes /data/dump && mkdir -p /data/tmp && touch /data/tmp/x" }
    after: { command: [rm, /data/dump] }
`.replace('  data:\n    driver', '  cache:\n    driver: anybox/buttervolume:latest\n  data:\n    driver');

/** Every build produces a different image. */
const DOCKERFILE = `FROM debian:trixie-slim
COPY server.pl /srv/
RUN head -c 16 /dev/urandom | sha256sum > /srv/release
CMD ["perl", "/srv/server.pl"]
`;

let app: PublishedApp;

const clean = async () => {
  await destroy(app.http);
  await dropSnapshots(app);
  await runOn('node2', ['consul', 'kv', 'delete', 'covey/backup-store']);
  await runOn('node2', ['consul', 'kv', 'delete', '-recurse', 'covey/users/contents-']);
  await runOn('node2', ['consul', 'kv', 'delete', '-recurse', 'covey/backup-upkeep/']);
  await runOn('node2', ['rm', '-rf', BACKUPS]);
};

beforeAll(async () => {
  app = await publish('contents', { compose, files: { Dockerfile: DOCKERFILE } });
  await clean();
});
afterAll(clean);

const release = () =>
  eventually(
    () => requestVia('node3', { host: HOST, path: '/release' }),
    ({ status }) => status === 200,
  );

it('a restore from backup brings back the app’s data, its exact image and the cluster’s users', async () => {
  await deploy('node2', app.http, '--master', 'node1', '--slave', 'node2');
  const { body: originalRelease } = await release();
  await requestVia('node3', { host: HOST, path: '/notes', method: 'POST', form: { text: 'kept' } });
  await must('node2', 'mkdir', BACKUPS);
  const set = ['covey', 'backup-store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
  expect((await runOn('node2', set, { input: PASSWORD })).exitCode).toBe(0);
  await must('node2', 'covey', 'user', 'add', 'contents-anna', '--role', 'viewer');
  expect(await must('node2', 'covey', 'backup', '--consul')).toContain(
    'Saved the cluster data in Consul as of ',
  );
  await must('node2', 'covey', 'backup', app.name);
  expect(await must('node2', 'covey', 'backups')).toMatch(new RegExp(`${app.name} .* node2 `));
  expect(await must('node2', 'covey', 'exec', app.name, '--', 'ls', '/data')).toBe('notes\ntmp\n');

  await destroy(app.http);
  await dropSnapshots(app);
  await must('node2', 'consul', 'kv', 'delete', 'covey/users/contents-anna');
  for (const node of NODES) await must(node, 'docker', 'builder', 'prune', '--all', '--force');

  const plan = await must('node2', 'covey', 'restore', '--consul', '--from-backup', '--plan');
  expect(plan).toMatch(/user +contents-anna +will be restored +viewer/);
  await must('node2', 'covey', 'restore', '--consul', '--from-backup', '--yes');
  expect((await covey('node2', 'user', 'list')).stdout).toMatch(/contents-anna +viewer/);

  const restoreOutput = await must('node2', 'covey', 'restore', '--all', '--from-backup', '--yes');
  expect(restoreOutput).toContain('Restored 1 of 1 apps.');
  expect(await record(app.name)).toMatchObject({ master: 'node2', commit: app.commit });
  expect((await release()).body).toBe(originalRelease);
  expect((await requestVia('node3', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
  expect(await must('node2', 'covey', 'exec', app.name, '--', 'ls', '/data', '/cache')).toBe(
    '/cache:\n\n/data:\ndump\nnotes\n',
  );
});

it('the scheduled check finds a damaged repository, and status reports it', async () => {
  await must('node2', 'covey', 'backup-store', '--between', 'none', '--keep', '1d:1w');
  for (const task of ['check', 'prune'])
    await eventually(
      () => runOn('node2', ['consul', 'kv', 'get', `covey/backup-upkeep/${task}`]),
      ({ stdout }) => /^\{"good":.*"node":"node2"/.test(stdout),
    );
  await must('node2', 'sh', '-c', `rm "$(find ${BACKUPS}/data -type f | head -n 1)"`);
  await must('node2', 'consul', 'kv', 'delete', 'covey/backup-upkeep/check');
  const { stdout } = await eventually(
    () => covey('node1', 'status'),
    (status) => status.stdout.includes('The check of the backup repository failed: '),
  );
  expect(stdout).toContain('does not exist');
});
