import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type PlainHost, startPlainHost } from '../../../lab/plain-host.ts';
import { root } from '../../../lab/settings.ts';
import { eventually, must } from '../../e2e/support.ts';
import { createLaptop, fetchPage, findLeaks, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { ensureImage } from '../../real-apps/images.ts';

// A guest book on PostgreSQL takes writes on a plain Docker host throughout all tests.
const [APP, COPY] = ['ledger', 'ledger-rehearsal'];
const DIRECTORY = '/srv/ledger';
const PASSWORD = 'import-sesame-4711';
const WRITE_INTERVAL_MS = 50;
const hostOf = (app: string) => `${app}.import.lab`;

const COMPOSE = `services:
  web:
    build: web
    restart: on-failure:2
    ports: ["8000:8000"]
    volumes: [./tools:/tools]
    environment:
      DATABASE: postgresql://\${DB_USER}:\${DB_PASSWORD}@db/\${DB_USER}
    depends_on:
      db: { condition: service_healthy }
    healthcheck:
      test: ["CMD", "bash", "-c", ": </dev/tcp/127.0.0.1/8000"]
      interval: 1s
      retries: 15
  db:
    build: db
    restart: always
    environment:
      POSTGRES_USER: \${DB_USER}
      POSTGRES_PASSWORD: \${DB_PASSWORD}
    volumes:
      - ./data:/var/lib/postgresql
      - dumps:/dumps
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1"]
      interval: 1s
      retries: 120
volumes:
  dumps:
`;

let laptop: Laptop;
let old: PlainHost;
let writing: Promise<void> | undefined;
const stopWriting = new AbortController();
const acknowledged: string[] = [];

async function writeRows(): Promise<void> {
  for (let number = 0; !stopWriting.signal.aborted; number += 1) {
    const text = `row ${number}`;
    const request = {
      method: 'POST',
      body: new URLSearchParams({ text }),
      signal: AbortSignal.timeout(2_000),
    };
    const status = await fetch(`http://${old.address}:8000/notes`, request)
      .then(async (response) => (await response.text()) && response.status)
      // The old app is stopped several times.
      .catch(() => undefined);
    if (status === 201) acknowledged.push(text);
    await delay(WRITE_INTERVAL_MS);
  }
}

async function expectOldAppToTakeWrites(): Promise<void> {
  const before = acknowledged.length;
  await eventually(
    async () => acknowledged.length,
    (count) => count > before + 3,
  );
}

function runImport(app: string, ...flags: string[]) {
  const placement = ['--domain', `${hostOf(app)}=web:8000`, '--master', 'node1', '--replica', 'node2'];
  const args = ['app', 'import', `${old.destination}:${DIRECTORY}`, ...placement, '--yes', ...flags];
  // A killed CLI cannot remove the directory of its SSH socket.
  return laptop.attempt('', args, { PATH: `${old.programs}:${process.env.PATH}`, TMPDIR: laptop.pathOf('') });
}

async function rowsOf(app: string): Promise<string[]> {
  const rows: { text: string }[] = JSON.parse(await fetchPage('node3', hostOf(app), '/notes'));
  return rows.map(({ text }) => text);
}

async function oldContainers(): Promise<string[]> {
  const format = '{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}';
  const output = await old.exec(['docker', 'inspect', '--format', format, 'ledger-db-1', 'ledger-web-1']);
  return output.trim().split('\n');
}

beforeAll(async () => {
  laptop = await createLaptop();
  for (const app of [APP, COPY]) await removeApp(app);
  old = await startPlainHost({ directory: laptop.pathOf('') });
  for (const path of ['web/Dockerfile', 'web/guestbook.py', 'db/Dockerfile', 'db/entrypoint.sh'])
    await old.write(DIRECTORY, { [path]: await readFile(join(root, 'examples/guestbook', path), 'utf8') });
  await old.write(DIRECTORY, { 'compose.yaml': COMPOSE, '.env': `DB_PASSWORD=${PASSWORD}\n` });
  await old.write(DIRECTORY, { 'tools/report.py': 'print(1)\n', 'tools/package.json': '{}\n' });
  // Compose builds no image that exists, and a build on a fresh host would have no cache.
  for (const service of ['web', 'db'] as const) {
    const tag = await ensureImage(`guestbook-${service}`);
    await old.loadImages(tag);
    await old.exec(['docker', 'tag', tag, `${APP}-${service}`]);
  }
  const compose = ['env', 'DB_USER=ledger', 'docker', 'compose', '--project-directory', DIRECTORY];
  await old.exec([...compose, 'up', '--detach', '--wait'], { timeout: 480_000 });
  await old.exec(['docker', 'exec', 'ledger-db-1', 'sh', '-c', 'echo yesterday > /dumps/last']);
  await old.exec(['docker', 'exec', '-u', '0', 'ledger-web-1', 'sh', '-c', 'echo old > /tools/audit.log']);
  // The cluster can run the app only with the image that the old host has.
  await old.write(DIRECTORY, { 'web/Dockerfile': 'FROM debian:trixie-slim\nRUN false\n' });
  writing = writeRows();
  await expectOldAppToTakeWrites();
});
afterAll(async () => {
  stopWriting.abort();
  await writing;
  for (const app of [APP, COPY]) await removeApp(app);
  await old.remove();
  await laptop.remove();
});

it('rehearses with a consistent copy, and leaves the original running', async () => {
  const earlier = [...acknowledged];
  const { exitCode, all } = await runImport(COPY, '--rehearse', '--pause');
  expect(exitCode, all).toBe(0);
  expect(await rowsOf(COPY)).toEqual(expect.arrayContaining(earlier));
  expect(await oldContainers()).toEqual(['running always', 'running on-failure']);
  await expectOldAppToTakeWrites();
});

it('resumes after it was killed with the old app stopped, and loses no acknowledged row', async () => {
  const killed = runImport(APP, '--json');
  killed.stdout.on('data', (chunk) => `${chunk}`.includes('"final":true') && killed.kill('SIGKILL'));
  const { signal, all: outputUntilKilled } = await killed;
  expect(signal, outputUntilKilled).toBe('SIGKILL');
  expect(await oldContainers()).toEqual(['exited no', 'exited no']);

  const { exitCode, stdout, all } = await runImport(APP, '--json');
  expect(exitCode, all).toBe(0);
  const { imported } = JSON.parse(stdout.split('\n').at(-1) ?? '');
  expect(imported.downtime.downtimeMs).toBeGreaterThan(0);
  const rows = new Set(await rowsOf(APP));
  expect(acknowledged.filter((text) => !rows.has(text))).toEqual([]);
  expect(await laptop.covey('', 'exec', APP, 'db', '--', 'cat', '/dumps/last')).toContain('yesterday');
  await postForm(hostOf(APP), '/notes', 'in the cluster');
  expect(await findLeaks(PASSWORD)).toEqual([]);
});

it('replicates the files that the app writes next to its code, without a further deploy', async () => {
  await must(
    'node1',
    'docker',
    'exec',
    '-u',
    '0',
    'ledger-web-1',
    'sh',
    '-c',
    'echo new >> /tools/audit.log',
  );
  await laptop.covey('', 'move', APP, '--to', 'node2', '--replica', 'node1');
  expect(await must('node2', 'docker', 'exec', 'ledger-web-1', 'cat', '/tools/audit.log')).toMatch(
    /^old\nnew\n?$/,
  );
});

it('leaves the old app stopped and complete, so that the user can go back', async () => {
  expect(await oldContainers()).toEqual(['exited no', 'exited no']);
  await laptop.covey('', 'stop', APP);
  await old.exec(['su', '-', 'deploy', '-c', 'sh .covey-import/restart-ledger.sh']);
  await expectOldAppToTakeWrites();
  expect(await oldContainers()).toEqual(['running always', 'running on-failure']);
});
