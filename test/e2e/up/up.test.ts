import { chmod, chown } from 'node:fs/promises';
import { join } from 'node:path';
import { dump, load } from 'js-yaml';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { must, NODES, record, runOn } from '../support.ts';
import {
  createLaptop,
  fetchPage,
  findLeaks,
  type Laptop,
  postForm,
  removeApp,
  suggestionIn,
} from './laptop.ts';
import { DATA_DIRECTORIES, NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from './notes-project.ts';

const APP = 'notes';
const HOST = 'notes.up.lab';
const [FIRST_PASSWORD, SECOND_PASSWORD] = ['first-c0ffee-4711', 'second-decaf-0815'];
/** Only root can give the directory to another user. */
const OWNER = process.getuid?.() === 0 ? 999 : (process.getuid?.() ?? 0);
const BACKUPS = '/var/lib/buttervolume/notes-backups';
const FAILED = 2;
let laptop: Laptop;

const inContainer = (script: string) => must('node3', 'covey', 'exec', APP, '--', 'sh', '-c', script);
const markers = DATA_DIRECTORIES.map((directory) => `${directory}/marker`).join(' ');

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    '.env': `PASSWORD=${FIRST_PASSWORD}\n`,
    'data/notes': 'seeded\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  const seeded = join(laptop.pathOf(APP), 'data/notes');
  await chown(seeded, OWNER, -1);
  await chmod(seeded, 0o640);
});
afterAll(async () => {
  await removeApp(APP);
  await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
  for (const node of NODES) await must(node, 'rm', '-rf', BACKUPS);
  await laptop.remove();
});

it('serves an ordinary compose project through every node, on nodes that covey chose', async () => {
  const output = await laptop.covey(APP, 'up', '--domain', HOST, '--yes');
  expect(output).toContain(`https://${HOST}`);
  expect(output).not.toContain(FIRST_PASSWORD);
  for (const node of NODES) expect(await fetchPage(node, HOST, '/notes')).toBe('seeded\n');
  const { master, slave, volumes } = (await record(APP)) ?? {};
  expect(NODES).toContain(master);
  expect(NODES.filter((node) => node !== master)).toContain(slave);
  expect(volumes).toHaveLength(4);
  expect(await inContainer('stat -c "%u %a" /data/notes; echo "$DATABASE_URL"')).toBe(
    `${OWNER} 640\npostgres://notes:${FIRST_PASSWORD}@db/notes\n`,
  );
});

it('deploys new code and variables with a second `up`, and does not seed the data again', async () => {
  await postForm(HOST, '/notes', 'written');
  await inContainer(`echo kept | tee ${markers}`);
  await laptop.write(APP, {
    release: 'two\n',
    '.env': `PASSWORD=${SECOND_PASSWORD}\n`,
    'data/notes': 'stale\n',
  });
  const output = await laptop.covey(APP, 'up');
  expect(output.split(`https://${HOST}\n`)).toEqual([
    expect.any(String),
    expect.stringContaining(`${APP}: done, deploy `),
  ]);
  expect(output).not.toContain('record the release in Consul');
  expect(await fetchPage('node1', HOST, '/release')).toBe('two\n');
  expect(await fetchPage('node1', HOST, '/notes')).toBe('seeded\ntext=written\n');
  expect(await inContainer('echo "$DATABASE_URL"')).toContain(SECOND_PASSWORD);
});

it('changes a setting through the cluster file, and the history says so', async () => {
  const { apps } = load((await laptop.attempt('', ['cluster', 'export'])).stdout);
  expect(apps[APP]).toMatchObject({
    source: `./${APP}`,
    'env-files': { '.env': { PASSWORD: `\${NOTES_PASSWORD}` } },
  });
  const apply = async (settings: object, ...flags: string[]) => {
    await laptop.write('', {
      'cluster.yaml': dump({ apps: { ...apps, [APP]: { ...apps[APP], ...settings } } }),
    });
    return await laptop.attempt('', ['cluster', 'apply', 'cluster.yaml', ...flags]);
  };
  expect(await apply({}, '--plan')).toMatchObject({ exitCode: 0 });
  const changed = { 'failover-test': '30d' };
  expect(await apply(changed, '--plan')).toMatchObject({ exitCode: 1 });
  expect(await apply(changed)).toMatchObject({ exitCode: 0 });
  expect(await laptop.covey('', 'app', 'history', APP)).toMatch(
    /set failover-test .*\n +failover-test: - off, \+ 30d/,
  );
});

it("runs a one-off command on the app's data", async () => {
  expect(await laptop.covey(APP, 'run', APP, 'web', '--', 'cat', '/data/notes')).toContain('text=written');
});

it('undoes a failed deploy, and keeps what its service has written', async () => {
  const before = await record(APP);
  const command =
    'command: [sh, -c, "echo broken >> /data/notes && tail -n 1 /data/notes | tr a-z A-Z; exit 1"]';
  await laptop.write(APP, { 'compose.yaml': notesCompose().replace('build: .', `build: .\n    ${command}`) });
  const { exitCode, all } = await laptop.attempt(APP, ['up']);
  expect([exitCode, all]).toEqual([FAILED, expect.stringContaining('BROKEN')]);
  expect(await record(APP)).toMatchObject({ deploy_id: before?.deploy_id });
  expect(await fetchPage('node1', HOST, '/notes')).toMatch(/^seeded\ntext=written\n(broken\n)+$/);
  await laptop.paste(`${suggestionIn(all, 'snapshot restore')} --yes`);
  expect(await fetchPage('node1', HOST, '/notes')).toBe('seeded\ntext=written\n');
});

it.each([
  [
    'a volume',
    notesCompose()
      .replace(/^.*uploads:.*\n/gm, '')
      .replace(/^volumes:\n/m, ''),
    [],
  ],
  ['the replica', notesCompose(), ['--no-replica']],
])('asks before a redeploy removes %s, and records no failure', async (_, compose, flags) => {
  const state = async () => [await record(APP), await laptop.covey(APP, 'app', 'history', APP, '--json')];
  const before = await state();
  await laptop.write(APP, { 'compose.yaml': compose });
  const { exitCode, all } = await laptop.attempt(APP, ['up', ...flags]);
  expect([exitCode, all]).toEqual([65, expect.stringContaining('This deploy affects data:')]);
  expect(await state()).toEqual(before);
});

it('moves the app with the data of every volume, and keeps a replica', async () => {
  const before = await record(APP);
  const output = await laptop.covey(APP, 'move', APP, '--to', String(before?.slave));
  expect(output).toContain(`Plan: move ${APP} to ${before?.slave}\n`);
  expect(output).toMatch(/Requests waited up to [\d.]+ s\. Largest cause \([\d.]+ s\): \w/);
  expect(await record(APP)).toMatchObject({ master: before?.slave, slave: before?.master });
  expect(await fetchPage('node2', HOST, '/notes')).toBe('seeded\ntext=written\n');
  expect(await inContainer(`cat ${markers}`)).toBe('kept\nkept\nkept\n');
});

it('rolls the variables back with the code', async () => {
  await laptop.covey(APP, 'rollback', APP, '--code-only', '--yes');
  expect(await fetchPage('node1', HOST, '/release')).toBe('one\n');
  expect(await inContainer('echo "$DATABASE_URL"')).toContain(FIRST_PASSWORD);
});

it('restores the data and the variables from a backup, after the app and its snapshots are gone', async () => {
  // The slave uploads the backup, and only that node has the directory.
  const slave = String((await record(APP))?.slave);
  await must(slave, 'mkdir', BACKUPS);
  const store = ['covey', 'backup', 'store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
  const { exitCode, stderr } = await runOn(slave, store, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(exitCode, stderr).toBe(0);
  await must(slave, 'covey', 'backup', 'create', APP);
  await removeApp(APP);
  await must(slave, 'consul', 'kv', 'delete', '-recurse', `covey/secrets/${APP}/`);
  await must(slave, 'covey', 'backup', 'restore', APP, '--yes');
  expect(await fetchPage('node1', HOST, '/notes')).toBe('seeded\ntext=written\n');
  expect(await inContainer(`cat ${markers}`)).toBe('kept\nkept\nkept\n');
  expect(await inContainer('echo "$DATABASE_URL"')).toContain(FIRST_PASSWORD);
  expect(await laptop.covey('', 'cluster', 'export')).toContain('failover-test: 30d');
});

it('stores no value of a variable in Consul, in logs or in files of a node', async () => {
  expect([...(await findLeaks(FIRST_PASSWORD)), ...(await findLeaks(SECOND_PASSWORD))]).toEqual([]);
});
