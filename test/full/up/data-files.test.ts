// The data files of an app from git, in every operation that copies data. The tests run in order.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, eventually, must, NODES, publish, record, runOn } from '../../e2e/support.ts';
import { removeApp, suggestionIn } from '../../e2e/up/laptop.ts';

const APP = 'lowdb';
const BACKUPS = '/var/lib/buttervolume/lowdb-backups';
/** A file next to the code, a mounted file, and a file that the app saves by renaming. */
const FILES = '/app/app.sqlite /srv/store.db /app/db.json';

/** Only the first release is healthy without the first row, so a verification needs the data. */
const COMPOSE_FILE = `services:
  web:
    build: .
    restart: unless-stopped
    stop_signal: SIGKILL
    healthcheck:
      test: grep -q one /app/release || [ $$(cat ${FILES} | grep -c first) = 3 ]
      interval: 1s
    command: [sleep, infinity]
    working_dir: /app
    volumes: [".:/app", "./store.db:/srv/store.db"]
`;

/** Runs the CLI on node1, the only node that has the backup directory. */
const cli = (...args: string[]) => must('node1', 'covey', ...args);
const inApp = (script: string, app = APP) => cli('exec', app, '--', 'sh', '-c', script);
const addRow = (row: string, app = APP) =>
  inApp(
    `echo ${row} | tee -a app.sqlite /srv/store.db | cat db.json - > .db.json.tmp && mv .db.json.tmp db.json`,
    app,
  );

async function expectRows(rows: string, app = APP): Promise<void> {
  expect(await inApp(`for file in ${FILES}; do xargs < $file; done`, app)).toBe(`${rows}\n`.repeat(3));
}

function publishRelease(release: string, branch = 'master') {
  const files = { 'app.sqlite': 'seed\n', 'store.db': 'seed\n', 'db.json': 'seed\n' };
  return publish(APP, { compose: COMPOSE_FILE, release, branch, files });
}

const findPreview = async () => /^lowdb_next\S*/m.exec(await cli('app', 'list'))?.[0] ?? '';

async function clean(): Promise<void> {
  const preview = await findPreview();
  if (preview) await cli('app', 'destroy', preview, '--yes', '--wait');
  await removeApp(APP);
  await cli('node', 'uncordon', 'node2');
  await cli('backup', 'store', '--remove', '--yes');
  for (const node of NODES) await must(node, 'sh', '-c', `rm -rf ${BACKUPS} /deploy/.written/${APP}*`);
}
beforeAll(clean);
afterAll(clean);

it('keeps the data files through a deploy, without a question', async () => {
  const { http } = await publishRelease('one');
  await cli('up', http, '--branch', 'master', '--name', APP, '--master', 'node1', '--no-replica', '--yes');
  await addRow('first');
  await publishRelease('two');
  await cli('up', http, '--branch', 'master', '--name', APP);
  await expectRows('seed first');
});

it('backs up, verifies and restores the data files', async () => {
  await must('node1', 'mkdir', BACKUPS);
  const store = ['covey', 'backup', 'store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
  expect((await runOn('node1', store, { input: 'RESTIC_PASSWORD=correct horse battery' })).exitCode).toBe(0);
  await addRow('second');
  await cli('backup', 'create', APP);
  await addRow('third');
  await cli('backup', 'verify', APP);
  await cli('backup', 'restore', APP, '--yes');
  await expectRows('seed first second');
});

it('gives a preview its own copy of the data files', async () => {
  await addRow('fourth');
  await publishRelease('one', 'next');
  await cli('app', 'preview', APP, 'next');
  const preview = await findPreview();
  await addRow('preview', preview);
  await expectRows('seed first second fourth preview', preview);
  await expectRows('seed first second fourth');
  await cli('app', 'destroy', preview, '--yes', '--wait');
});

it('rolls the data files back, and suggests a command that returns the discarded rows', async () => {
  const { stdout, stderr } = await covey('node1', 'rollback', APP, '--yes');
  await expectRows('seed first');
  await must('node1', 'sh', '-c', `${suggestionIn(stdout + stderr, 'rollback')} --yes`);
  await expectRows('seed first second fourth');
});

it('moves the data files', async () => {
  await addRow('fifth');
  await cli('move', APP, '--to', 'node2', '--replica', 'node3');
  await expectRows('seed first second fourth fifth');
});

it('replicates a file that the app saves by renaming, and reports no problem', async () => {
  await addRow('sixth');
  const replicas = `cat /var/lib/buttervolume/snapshots/${APP}_*/files/db.json`;
  await eventually(
    () => runOn('node3', ['sh', '-c', replicas]),
    ({ stdout }) => stdout.includes('sixth'),
    60_000,
    1_000,
  );
  expect((await covey('node1', 'status')).stdout).not.toMatch(/db\.json|\.written\/lowdb/);
});

it('drains the node of an app that has written next to its code', async () => {
  await inApp('echo 4711 > order');
  await cli('node', 'drain', 'node2', '--yes');
  expect([(await record(APP))?.master, await inApp('cat order')]).toEqual(['node3', '4711\n']);
});
