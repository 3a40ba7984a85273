import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { run } from '../../../lab/run.ts';
import { covey, eventually, must, record, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, findLeaks, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import type { PublishedPage } from '../../real-apps/client.ts';
import { wordpress } from '../../real-apps/wordpress/client.ts';

// WordPress on MariaDB, and an app with PostgreSQL in ./data and its password in an ignored .env.
const [BLOG, BOOK] = ['blog', 'book'];
const APPS = [BLOG, BOOK];
const hostOf = (app: string) => `${app}.up.lab`;
const PASSWORD = 'postgres-sesame-4711';
/** The directory exists only on node3, which is the last master of both apps. */
const BACKUPS = '/var/lib/buttervolume/up-backups';

const BLOG_COMPOSE = `services:
  wordpress:
    build: web
    container_name: wordpress
    restart: always
    ports: ["80:80"]
    environment:
      SITE: ${hostOf(BLOG)}
    volumes:
      - uploads:/var/lib/wordpress/wp-content/uploads
      - secret:/secret
    depends_on:
      db: { condition: service_healthy }
  db:
    build: db
    restart: always
    volumes:
      - db_data:/var/lib/mysql
      - secret:/secret
    healthcheck:
      test: ["CMD", "mariadb-admin", "ping", "--silent"]
      interval: 2s
      retries: 60
volumes:
  uploads:
  secret:
  db_data:
`;

const BOOK_COMPOSE = `services:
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
let site: Browser;
const pages: PublishedPage[] = [];
const notes: string[] = [];

async function writeRows(text: string): Promise<void> {
  pages.push(await wordpress.write(site, 'node3', text));
  await postForm(hostOf(BOOK), '/notes', text);
  notes.push(text);
}

async function expectEveryRow(): Promise<void> {
  for (const { text, page, picture } of pages) {
    expect(await fetchPage('node3', hostOf(BLOG), page)).toContain(text);
    expect(await fetchPage('node3', hostOf(BLOG), picture)).toContain('PNG');
  }
  const rows: { text: string }[] = JSON.parse(await fetchPage('node3', hostOf(BOOK), '/notes'));
  expect(rows.map(({ text }) => text)).toEqual(notes);
}

async function cleanUp(): Promise<void> {
  for (const app of APPS) await removeApp(app);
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
  await laptop.write(`${BLOG}/web`, {}, 'examples/wordpress/web');
  await laptop.write(`${BLOG}/db`, {}, 'examples/wordpress/db');
  await laptop.write(BLOG, { 'docker-compose.yml': BLOG_COMPOSE });
  await laptop.write(`${BOOK}/web`, {}, 'examples/guestbook/web');
  await laptop.write(`${BOOK}/db`, {}, 'examples/guestbook/db');
  await laptop.write(BOOK, {
    'compose.yaml': BOOK_COMPOSE,
    '.env': `DB_PASSWORD=${PASSWORD}\n`,
    '.gitignore': '.env\ndata/\n',
  });
  await lab.loadBaseImages(laptop.pathOf(BLOG));
  await run(['git', 'init', '--quiet'], { cwd: laptop.pathOf(BOOK) });
});
afterAll(async () => {
  await startNode2();
  await cleanUp();
  await laptop.remove();
});

it('runs both apps with one command each', async () => {
  for (const app of APPS)
    await laptop.covey(
      app,
      'up',
      '--domain',
      hostOf(app),
      '--master',
      'node1',
      '--slave',
      'node2',
      '--no-failover',
      '--yes',
    );
  await fetchPage('node3', hostOf(BLOG), '/wp-admin/install.php');
  site = await browser(hostOf(BLOG));
  await wordpress.setUp(site, 'node3');
  await wordpress.logIn(site, 'node3');
  await fetchPage('node3', hostOf(BOOK), '/notes');
  await writeRows('after the first up');
  await expectEveryRow();
});

it('keeps every row in a second `up`', async () => {
  for (const app of APPS) {
    await laptop.write(app, { 'NOTES.md': 'The second release.\n' });
    await laptop.covey(app, 'up');
  }
  await expectEveryRow();
});

it('returns to the rows of the first release in a rollback', async () => {
  await postForm(hostOf(BOOK), '/notes', 'only in the second release');
  for (const app of APPS) await laptop.covey(app, 'rollback', app, '--yes');
  await expectEveryRow();
  await writeRows('after the rollback');
});

it('keeps every row in a move', async () => {
  for (const app of APPS) await laptop.covey(app, 'move', app, '--to', 'node2', '--slave', 'node3');
  await expectEveryRow();
  await writeRows('after the move');
});

it('replicates a row within a minute, and keeps it in a failover', async () => {
  const writtenAt = Date.now();
  for (const app of APPS)
    await eventually(
      async () => JSON.parse(await must('node2', 'covey', 'volumes', app, '--json')).volumes,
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
  for (const app of APPS) await laptop.covey(app, 'move', app, '--to', 'node3', '--from-replica', '--yes');
  await expectEveryRow();
  await writeRows('after the failover');
  await startNode2();
});

it('creates a new replica of both apps after the failover', async () => {
  for (const app of APPS)
    await eventually(
      () => record(app),
      ({ slave }) => Boolean(slave),
      180_000,
      1_000,
    );
});

it('restores both apps with their settings and every row from a backup', async () => {
  await must('node3', 'mkdir', BACKUPS);
  const store = ['covey', 'backup-store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
  expect((await runOn('node3', store, { input: 'RESTIC_PASSWORD=correct horse battery' })).exitCode).toBe(0);
  for (const app of APPS) {
    // A slave would upload the backup.
    await laptop.covey(app, 'move', app, '--to', 'node3', '--no-slave');
    await must('node3', 'covey', 'backup', app);
    await removeApp(app);
    await must('node3', 'consul', 'kv', 'delete', '-recurse', `covey/secrets/${app}/`);
    await must('node3', 'covey', 'restore', app, '--from-backup', '--yes');
    expect(await record(app)).toMatchObject({ settings: { domains: [{ host: hostOf(app) }] } });
  }
  await expectEveryRow();
  expect(await findLeaks(PASSWORD)).toEqual([]);
});
