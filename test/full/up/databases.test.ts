import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { run } from '../../../lab/run.ts';
import { covey, eventually, must, record, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, findLeaks, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';

// An app with PostgreSQL in ./data and its password in an ignored .env.
const APP = 'book';
const HOST = 'book.up.lab';
const PASSWORD = 'postgres-sesame-4711';
/** The directory exists only on node3, which is the last master of the app. */
const BACKUPS = '/var/lib/buttervolume/up-backups';

const COMPOSE_FILE = `services:
  web:
    build: web
    ports: ["8000:8000"]
    environment:
      DATABASE: postgresql://book:\${DB_PASSWORD}@db/book
    depends_on:
      db: { condition: service_healthy }
  db:
    build: db
    environment:
      POSTGRES_USER: book
      POSTGRES_PASSWORD: \${DB_PASSWORD}
    volumes:
      - ./data:/var/lib/postgresql
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "book"]
      interval: 2s
      retries: 60
`;

let laptop: Laptop;
const notes: string[] = [];

async function writeRows(text: string): Promise<void> {
  await postForm(HOST, '/notes', text);
  notes.push(text);
}

async function expectEveryRow(): Promise<void> {
  const rows: { text: string }[] = JSON.parse(await fetchPage('node3', HOST, '/notes'));
  expect(rows.map(({ text }) => text)).toEqual(notes);
}

async function cleanUp(): Promise<void> {
  await removeApp(APP);
  await runOn('node3', ['consul', 'kv', 'delete', 'covey/backup-store']);
  await runOn('node3', ['rm', '-rf', BACKUPS]);
}

async function startNode2(): Promise<void> {
  await lab.start('node2');
  await eventually(
    () => covey('node2', 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
}

beforeAll(async () => {
  laptop = await createLaptop();
  await cleanUp();
  await laptop.write(`${APP}/web`, {}, 'examples/guestbook/web');
  await laptop.write(`${APP}/db`, {}, 'examples/guestbook/db');
  await laptop.write(APP, {
    'compose.yaml': COMPOSE_FILE,
    '.env': `DB_PASSWORD=${PASSWORD}\n`,
    '.gitignore': '.env\ndata/\n',
  });
  await lab.loadBaseImages(laptop.pathOf(APP));
  await run(['git', 'init', '--quiet'], { cwd: laptop.pathOf(APP) });
});
afterAll(async () => {
  await startNode2();
  await cleanUp();
  await laptop.remove();
});

it('runs the app with one command', async () => {
  await laptop.covey(
    APP,
    'up',
    '--domain',
    HOST,
    '--master',
    'node1',
    '--slave',
    'node2',
    '--no-failover',
    '--yes',
  );
  await fetchPage('node3', HOST, '/notes');
  await writeRows('after the first up');
  await expectEveryRow();
});

it('keeps every row in a second `up`', async () => {
  await laptop.write(APP, { 'NOTES.md': 'The second release.\n' });
  await laptop.covey(APP, 'up');
  await expectEveryRow();
});

it('returns to the rows of the first release in a rollback', async () => {
  await postForm(HOST, '/notes', 'only in the second release');
  await laptop.covey(APP, 'rollback', APP, '--yes');
  await expectEveryRow();
  await writeRows('after the rollback');
});

it('keeps every row in a move', async () => {
  await laptop.covey(APP, 'move', APP, '--to', 'node2', '--slave', 'node3');
  await expectEveryRow();
  await writeRows('after the move');
});

it('replicates a row within a minute, and keeps it in a failover', async () => {
  const writtenAt = Date.now();
  await eventually(
    async () => JSON.parse(await must('node2', 'covey', 'volumes', APP, '--json')).volumes,
    (volumes: { lagMs: number }[]) =>
      volumes.every(({ lagMs }) => lagMs >= 0 && Date.now() - lagMs > writtenAt + 2_000),
    60_000,
    1_000,
  );
  await lab.kill('node2');
  await eventually(
    () => must('node3', 'covey', 'nodes'),
    (output) => /^node2 .*failed/m.test(output),
    120_000,
  );
  await laptop.covey(APP, 'move', APP, '--to', 'node3', '--from-replica', '--yes');
  await expectEveryRow();
  await writeRows('after the failover');
  await startNode2();
});

it('creates a new replica of the app after the failover', async () => {
  await eventually(
    () => record(APP),
    ({ slave }) => Boolean(slave),
    180_000,
    1_000,
  );
});

it('restores the app with its settings and every row from a backup', async () => {
  await must('node3', 'mkdir', BACKUPS);
  const store = ['covey', 'backup-store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
  expect((await runOn('node3', store, { input: 'RESTIC_PASSWORD=correct horse battery' })).exitCode).toBe(0);
  // A slave would upload the backup.
  await laptop.covey(APP, 'move', APP, '--to', 'node3', '--no-slave');
  await must('node3', 'covey', 'backup', APP);
  await removeApp(APP);
  await must('node3', 'consul', 'kv', 'delete', '-recurse', `covey/secrets/${APP}/`);
  await must('node3', 'covey', 'restore', APP, '--from-backup', '--yes');
  expect(await record(APP)).toMatchObject({ settings: { domains: [{ host: HOST }] } });
  await expectEveryRow();
  expect(await findLeaks(PASSWORD)).toEqual([]);
});
