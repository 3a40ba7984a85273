// An app that writes next to its code and has nested mounts. Up to format 5, each data path had its own volume.

import { expect, it } from 'vitest';
import { pipe } from '../../../lab/run.ts';
import { names } from '../../../lab/settings.ts';
import { covey, must, record, runOn } from '../../e2e/support.ts';
import type { StoredApp } from './git-app.ts';
import { projectOnNode } from './project.ts';

const APP = 'mounted';
const COMPOSE_FILE = `services:
  web:
    image: debian:trixie-slim
    command: [sleep, infinity]
    stop_signal: SIGKILL
    working_dir: /app
    volumes: ["./app:/app", "./data:/data"]
  media:
    image: debian:trixie-slim
    command: [sleep, infinity]
    stop_signal: SIGKILL
    volumes: ["./data/media:/media", "./media.conf:/etc/media.conf"]
`;
const DATA_FILES = 'app.sqlite db.json uploads/list /data/list /data/media/list';

const { up, writeProject } = projectOnNode(APP);
const cli = (...args: string[]) => must('node1', 'covey', ...args);
const inWeb = (script: string) => must('node2', 'covey', 'exec', APP, 'web', '--', 'sh', '-ec', script);
/** The app saves db.json by a rename. */
const addRow = (row: string) =>
  inWeb(`for file in ${DATA_FILES}; do echo ${row} >>$file; done; cp db.json new; mv new db.json`);

async function expectApp(release: string, rows: string): Promise<void> {
  expect(await inWeb(`cat main.py; for file in ${DATA_FILES}; do xargs <$file; done`)).toBe(
    `${release}\n${`${rows}\n`.repeat(5)}`,
  );
}

async function write(): Promise<void> {
  const seeds = ['app/app.sqlite', 'app/db.json', 'app/uploads/list', 'data/list', 'data/media/list'];
  await writeProject({
    'compose.yaml': COMPOSE_FILE,
    'app/main.py': 'one\n',
    'media.conf': 'quiet\n',
    ...Object.fromEntries(seeds.map((path) => [path, 'seed\n'])),
  });
  await up('--master', 'node3', '--slave', 'node2', '--no-failover', '--yes');
  await addRow('first');
  await inWeb('mkdir logs; echo paid >logs/payments.csv');
}

/** Backs the app up on its replica, and gives its master a copy of that store. */
async function createBackup(): Promise<void> {
  const store = '/var/lib/buttervolume/mounted-backups';
  await must('node2', 'mkdir', store);
  const setStore = ['covey', 'backup', 'store', store, '--between', '01:00-01:01', '--zone', 'UTC'];
  const stored = await runOn('node2', setStore, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(stored.exitCode, stored.stderr).toBe(0);
  await must('node2', 'covey', 'backup', 'create', APP, '--wait');
  await pipe(
    ['docker', 'exec', names.machine('node2'), 'tar', '-cPf', '-', store],
    ['docker', 'exec', '-i', names.machine('node3'), 'tar', '-xPf', '-'],
  );
}

function declareTests(): void {
  let beforeSecondRow = '';

  it('is not moved away from the files in its release directory', async () => {
    expect((await record(APP))?.volumes).toHaveLength(5);
    const { exitCode, stderr } = await covey('node1', 'move', APP, '--to', 'node1');
    expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining('./app/logs/payments.csv')]);
    // A failover would leave them behind too.
    const unreplicated = async () => JSON.parse(await cli('app', 'show', APP, '--json')).app.unreplicated;
    await expect.poll(unreplicated, { timeout: 30_000 }).toEqual(['./app/logs/payments.csv']);
  });

  it('gets one volume for each outermost mount in its next deploy, with all its files', async () => {
    await cli('snapshot', 'create', APP, '--stop');
    beforeSecondRow = new Date().toISOString();
    await addRow('second');
    await createBackup();
    await writeProject({ 'app/main.py': 'two\n' });
    await up('--rehearse');
    await up();
    await expectApp('two', 'seed first second');
    expect((await record(APP))?.volumes).toHaveLength(3);
    expect(
      await inWeb('ln /data/list /data/media/link; ln app.sqlite uploads/link; cat logs/payments.csv'),
    ).toBe('paid\n');
    expect(await must('node2', 'covey', 'exec', APP, 'media', '--', 'cat', '/media/link')).toContain(
      'second',
    );
    expect(await must('node3', 'sh', '-c', 'ls /deploy/.written 2>/dev/null || true')).not.toContain(APP);
  });

  it('restores the snapshots of its former volumes into their new places', async () => {
    await addRow('discarded');
    await cli('rollback', APP, '--data-only', '--yes');
    await expectApp('two', 'seed first second');
    await cli('snapshot', 'restore', APP, '--at', beforeSecondRow, '--yes');
    await expectApp('two', 'seed first');
    // The newest snapshots have the merged data.
    await addRow('discarded');
    await cli('rollback', APP, '--data-only', '--yes');
    await cli('snapshot', 'restore', APP, '--yes');
    await expectApp('two', 'seed first second');
    expect(await inWeb('cat logs/payments.csv')).toBe('paid\n');
  });

  it('restores a backup of its former volumes', async () => {
    await addRow('discarded');
    await must('node3', 'covey', 'backup', 'restore', APP, '--yes');
    await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
    await expectApp('two', 'seed first second');
  });

  it('returns to the old release with its data, and converts again', async () => {
    await addRow('discarded');
    await cli('rollback', APP, '--yes');
    await expectApp('one', 'seed first second');
    await addRow('third');
    await up();
    await expectApp('two', 'seed first second third');
  });

  it('keeps its volumes in a rollback of the code, and moves with them', async () => {
    await addRow('fourth');
    await cli('rollback', APP, '--code-only', '--yes');
    await cli('move', APP, '--to', 'node1');
    await expectApp('one', 'seed first second third fourth');
  });
}

export const mountedApp: StoredApp = {
  title: 'an app with nested mounts',
  name: () => APP,
  write,
  declareTests,
};
