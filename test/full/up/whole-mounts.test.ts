// An app writes to databases and other files next to its code, and in nested mounts. The tests run in order.

import { rm } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { covey, eventually, must, NODES, record, runOn } from '../../e2e/support.ts';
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
  viewer:
    build: image
    command: [sleep, infinity]
    restart: unless-stopped
    volumes: ["./public:/public:ro", /public/cache, "./site.conf:/etc/site.conf"]
`;

const DATABASES = ['/app/db.sqlite3', '/srv/store.db'];
let app = 'ledger';
let laptop: Laptop;

const cli = (...args: string[]) => laptop.covey('ledger', ...args);
const inApp = (...args: string[]) => must('node3', 'covey', 'exec', app, 'web', '--', ...args);
const shell = (script: string) => inApp('sh', '-ec', `cd /app; ${script}`);
const inViewer = (...args: string[]) => must('node3', 'covey', 'exec', app, 'viewer', '--', ...args);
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
  const code = {
    'public/index.html': 'one\n',
    'site.conf': 'one\n',
    'settings.ini': 'one\n',
    'old.txt': 'old\n',
  };
  await laptop.write('ledger', { ...files, ...code });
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

const WRITTEN = '4711\npaid\naudit\nrenamed\n';
const readWritten = () => shell('cat "last order" logs/payments.csv audit.log db.json');

it('keeps every file that the app writes, and applies the changes of a deploy around them', async () => {
  await shell(
    'echo 4711 > "last order"; mkdir logs; echo paid > logs/payments.csv; echo audit > audit.log; echo renamed > tmp; mv tmp db.json',
  );
  await shell('echo report > report; ln report public/report');
  await laptop.write('ledger', {
    'public/index.html': 'two\n',
    'site.conf': 'two\n',
    'new/file.txt': 'new\n',
  });
  await rm(`${laptop.pathOf('ledger')}/old.txt`);
  await cli('up');
  expect(await readWritten()).toBe(WRITTEN);
  expect(await shell('cat new/file.txt; ls old.txt .git covey.compose.yml 2>/dev/null || true')).toBe(
    'new\n',
  );
  expect(await inViewer('cat', '/public/index.html', '/etc/site.conf', '/public/report')).toBe(
    'two\ntwo\nreport\n',
  );
  await expectRows('seed first');
  expect(await status()).not.toContain('ledger has written');
});

it('asks before it replaces a file that the app has changed too', async () => {
  await shell('echo edited > settings.ini');
  await laptop.write('ledger', { 'settings.ini': 'two\n' });
  const { exitCode, all } = await laptop.attempt('ledger', ['up']);
  expect([exitCode === 0, all]).toEqual([false, expect.stringContaining('./settings.ini')]);
  expect(await shell('cat settings.ini')).toBe('edited\n');
  expect(await cli('up', '--yes')).toContain('replaced/');
  expect(await shell('cat settings.ini')).toBe('two\n');
});

it('reverses the changes of a deploy in a rollback of the code', async () => {
  await shell('echo later > later');
  await cli('rollback', app, '--code-only', '--yes');
  expect(await shell('cat settings.ini later')).toBe('edited\nlater\n');
  await laptop.write('ledger', { 'settings.ini': 'one\n' });
});

it('reverses them in the undo of a failed deploy', async () => {
  await laptop.write('ledger', { 'start.sh': 'exit 3\n', 'added.txt': 'added\n' });
  expect((await laptop.attempt('ledger', ['up'])).exitCode).not.toBe(0);
  expect(await shell('cat start.sh; ls added.txt 2>/dev/null || true')).toBe(START_SCRIPT);
  expect(await readWritten()).toBe(WRITTEN);
  await laptop.write('ledger', { 'start.sh': START_SCRIPT });
});

it("reverses them in the undo of a failed move, and keeps the new master's files", async () => {
  await laptop.write('ledger', { 'start.sh': 'echo moved > /app/moved; exit 3\n' });
  expect(
    (await laptop.attempt('ledger', ['up', '--master', 'node2', '--replica', 'node1'])).exitCode,
  ).not.toBe(0);
  expect(await shell('cat start.sh moved')).toBe(`${START_SCRIPT}moved\n`);
  await expectRows('seed first');
  await laptop.write('ledger', { 'start.sh': START_SCRIPT });
});

it('rehearses a release on a copy of those files', async () => {
  const check = `grep -q paid /app/logs/payments.csv && test -f /app/added.txt || exit 3\n${START_SCRIPT}`;
  await laptop.write('ledger', { 'start.sh': check });
  await cli('up', '--rehearse');
  expect(await shell('ls added.txt 2>/dev/null || true')).toBe('');
});

it("keeps the running release's files when it restores an older snapshot", async () => {
  const snapshots = (await cli('snapshot', 'create', app)).match(/ledger_\S+@\S+[\dZ]/g) ?? [];
  await cli('up');
  await shell('echo gone > gone');
  await cli('snapshot', 'restore', app, ...snapshots.flatMap((name) => ['--snapshot', name]), '--yes');
  expect(await shell('cat added.txt; ls gone 2>/dev/null || true')).toBe('added\n');
});

it('copies files in and out, and protects the volume from Docker while a part is mounted', async () => {
  await cli('cp', './settings.ini', `${app}:web:/app/copied.ini`);
  await cli('cp', `${app}:viewer:/public/report`, './report.out');
  await rm(`${laptop.pathOf('ledger')}/report.out`);
  expect(await shell('cat copied.ini')).toBe('one\n');
  const volume = (await record(app))?.volumes.find((name) => name.includes('code')) ?? '';
  expect((await runOn('node1', ['docker', 'volume', 'rm', volume])).stderr).toContain('in use');
});

it('keeps all files through a rename and a move', async () => {
  await addRow('second');
  await cli('app', 'rename', app, 'journal');
  app = 'journal';
  await cli('move', app, '--to', 'node2', '--replica', 'node3');
  await expectRows('seed first second');
  expect(await readWritten()).toBe(WRITTEN);
});

it('fails over automatically, with every file', async () => {
  await shell('mkdir invoices; echo paid > invoices/1');
  await eventually(
    () => runOn('node3', ['sh', '-c', 'cat /var/lib/buttervolume/snapshots/journal_*/files/invoices/1']),
    ({ stdout }) => stdout.includes('paid'),
    90_000,
    1_000,
  );
  await lab.kill('node2');
  await eventually(
    () => record(app),
    (each) => each?.master === 'node3',
    90_000,
    1_000,
  );
  await expectRows('seed first second');
  expect(await readWritten()).toBe(WRITTEN);
  expect(await shell('cat invoices/1')).toBe('paid\n');
});
