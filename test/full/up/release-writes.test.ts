// An app writes to databases and other files in its release directory. The tests run in order.

import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { readLog } from '../../e2e/container-log.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { covey, eventually, must, NODES, record } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { ON_NODES } from './use-project.ts';

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends sqlite3
STOPSIGNAL SIGKILL
`;

/** The open connections keep SQLite from moving new rows out of the write-ahead logs. */
const START_SCRIPT = `for db in /app/db.sqlite3 /srv/store.db; do
  (echo 'PRAGMA journal_mode=WAL; SELECT count(*) FROM rows;'; sleep infinity) | sqlite3 "$db" &
done
mkdir -p /app/__pycache__ && date > /app/__pycache__/main.pyc && date > /app/server.pid
wait
`;

const COMPOSE_FILE = `services:
  web:
    build: image
    command: [sh, /app/start.sh]
    restart: unless-stopped
    volumes: [".:/app", "./store.db:/srv/store.db"]
`;

const DATABASES = ['/app/db.sqlite3', '/srv/store.db'];
let app = 'ledger';
let laptop: Laptop;

const cli = (...args: string[]) => laptop.covey('ledger', ...args);
const inApp = (...args: string[]) => must('node3', 'covey', 'exec', app, '--', ...args);
const query = (sql: string) =>
  Promise.all(DATABASES.map((db) => inApp('sqlite3', '-cmd', '.timeout 5000', db, sql)));
const addRow = (text: string) => query(`INSERT INTO rows VALUES ('${text}')`);
const status = async () => (await covey('node3', 'status', '--all')).stdout;

async function expectRows(rows: string): Promise<void> {
  expect(await query("SELECT group_concat(text, ' ') FROM rows")).toEqual([`${rows}\n`, `${rows}\n`]);
}

async function bootNode2(): Promise<void> {
  await lab.start('node2');
  await waitForPeer('node2');
}

async function removeAll(): Promise<void> {
  for (const name of ['ledger', 'journal']) await removeApp(name);
  for (const node of NODES)
    await must(node, 'sh', '-c', 'rm -rf /deploy/.written/ledger-* /deploy/.written/journal-*');
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  const files = { 'compose.yaml': COMPOSE_FILE, 'image/Dockerfile': DOCKERFILE, 'start.sh': START_SCRIPT };
  await laptop.write('ledger', files);
  for (const name of ['db.sqlite3', 'store.db']) {
    const database = new DatabaseSync(`${laptop.pathOf('ledger')}/${name}`);
    database.exec("CREATE TABLE rows (text); INSERT INTO rows VALUES ('seed')");
    database.close();
  }
});
afterAll(async () => {
  await bootNode2();
  await removeAll();
  await laptop.remove();
});

it('copies a running database with its write-ahead log when it becomes data', async () => {
  expect(await cli('up', '--release-path', './store.db', ...ON_NODES)).toMatch(/db\.sqlite3 .* replicated/);
  await addRow('first');
  await cli('volume', 'add', app, './store.db');
  await expectRows('seed first');
});

it('refuses to leave an unprotected file behind, and names the command that protects it', async () => {
  await inApp('sh', '-c', 'echo 4711 > "/app/last order"');
  // No service uses this variable, so the container stays, with the file in the earlier release.
  await cli('env', 'set', app, 'A=1');
  for (const args of [
    ['up', '--force-recreate'],
    ['move', app, '--to', 'node2'],
    ['app', 'rename', app, 'journal'],
  ]) {
    const { exitCode, all } = await laptop.attempt('ledger', args);
    expect([args, exitCode === 0, all]).toEqual([args, false, expect.stringContaining('./last order')]);
  }
  const text = await eventually(status, (each) => each.includes('covey volume add'));
  expect(text).toMatch(/ledger .* unreplicated data .* manual/);
  await must('node3', 'sh', '-c', /`(covey volume add [^`]+)`/.exec(text)?.[1] ?? 'false');
  expect(await inApp('cat', '/app/last order')).toBe('4711\n');
});

it('keeps the data files through a rename and a move', async () => {
  await addRow('second');
  await cli('app', 'rename', app, 'journal');
  app = 'journal';
  await cli('move', app, '--to', 'node2', '--replica', 'node3');
  await expectRows('seed first second');
  expect(await inApp('cat', '/app/last order')).toBe('4711\n');
});

it('waits for an operator if the lost master had unprotected writes, and lists them afterwards', async () => {
  await inApp(
    'sh',
    '-c',
    'mkdir /app/invoices && echo paid > /app/invoices/1 && sync /app/invoices/1 /app/invoices /app',
  );
  await eventually(status, (text) => text.includes('./invoices'));
  const since = new Date().toISOString();
  await lab.kill('node2');
  await eventually(
    () => readLog('node3', { since }),
    (log) => log.includes('Cannot fail over the app: only node2 has the data in ./invoices'),
    60_000,
    1_000,
  );
  expect(await status()).toContain('will not fail over automatically');
  expect(await record(app)).toMatchObject({ master: 'node2' });
  expect(await cli('move', app, '--to', 'node3', '--from-replica', '--yes', '--wait')).toContain(
    './invoices',
  );
  await expectRows('seed first second');
  await bootNode2();
  await eventually(
    status,
    (text) => /node2 has files .*\/deploy\/\.written\/journal-/.test(text),
    90_000,
    1_000,
  );
});
