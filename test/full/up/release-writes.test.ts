import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { covey, eventually, must, NODES, record } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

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
let isNode2Off = false;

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
  if (isNode2Off) await lab.start('node2');
  isNode2Off = false;
  await eventually(
    () => covey('node2', 'health'),
    ({ exitCode }) => exitCode === 0,
    120_000,
  );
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
  await laptop.write('ledger', { ...files, 'main.py': 'one\n' });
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
  const nodes = ['--master', 'node1', '--slave', 'node2'];
  expect(await cli('up', ...nodes, '--release-path', './store.db', '--yes')).toMatch(
    /db\.sqlite3 .* replicated/,
  );
  await addRow('first');
  await cli('volume', 'add', app, './store.db');
  await expectRows('seed first');
});

it('deploys an edit of the code next to a database, without a question about caches', async () => {
  await addRow('second');
  await laptop.write('ledger', { 'main.py': 'two\n' });
  await cli('up');
  expect(await inApp('cat', '/app/main.py')).toBe('two\n');
  await expectRows('seed first second');
});

it('refuses to leave an unprotected file behind, and names the command that protects it', async () => {
  await inApp('sh', '-c', 'echo 4711 > "/app/last order"');
  // No service uses this variable, so the container stays, with the file in the earlier release.
  await cli('env', 'set', app, 'A=1');
  for (const args of [
    ['up', '--force-recreate'],
    ['move', app, '--to', 'node2'],
    ['rename', app, 'journal'],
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
  await addRow('third');
  await cli('rename', app, 'journal');
  app = 'journal';
  await cli('move', app, '--to', 'node2', '--slave', 'node3');
  await expectRows('seed first second third');
  expect(await inApp('cat', '/app/last order')).toBe('4711\n');
});

it('waits for an operator if the lost master had unprotected writes, and lists them afterwards', async () => {
  await inApp('sh', '-c', 'mkdir /app/invoices && echo paid > /app/invoices/1');
  await eventually(status, (text) => text.includes('./invoices'));
  isNode2Off = true;
  await lab.kill('node2');
  await eventually(
    () => must('node3', 'sh', '-c', 'docker logs --since 2m covey-peer 2>&1'),
    (log) => log.includes('Cannot fail over the app: only node2 has the data in ./invoices'),
    60_000,
    1_000,
  );
  expect(await status()).toContain('will not fail over automatically');
  expect(await record(app)).toMatchObject({ master: 'node2' });
  expect(await cli('move', app, '--to', 'node3', '--from-replica', '--yes', '--wait')).toContain(
    './invoices',
  );
  await expectRows('seed first second third');
  await bootNode2();
  await eventually(
    status,
    (text) => /node2 has files .*\/deploy\/\.written\/journal-/.test(text),
    90_000,
    1_000,
  );
});
