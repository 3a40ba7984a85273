// Measures how long `covey app import` keeps a PostgreSQL server down that is taking writes, compared with
// stopping it, copying its data with rsync over SSH, and starting it on the same node. Runs in the
// lab and has the same requirements.
// Usage: `npm run bench:import -- [--size MB] [--scatter]`
// docs/design/benchmarks.md explains the table that it prints.

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { mustExec } from '../lab/containers.ts';
import { build, directoryDigest, localImage } from '../lab/host/build.ts';
import * as lab from '../lab/lab.ts';
import { type PlainHost, startPlainHost } from '../lab/plain-host.ts';
import { pipe, run, step, until } from '../lab/run.ts';
import { images, names, root } from '../lab/settings.ts';
import { APP_PREFIX } from '../src/app/keys.ts';
import { markdown } from './markdown.ts';
import { operatorEnvironment } from './operator.ts';

const { values } = parseArgs({
  options: { size: { type: 'string', default: '5000' }, scatter: { type: 'boolean', default: false } },
});

const APP = 'benchimport';
const IMAGE = 'covey-bench/postgres:1';
const DIRECTORY = `/srv/${APP}`;
const DATABASE = `${APP}-db-1`;
const TARGET_RATIO = 0.2;
const WRITES_PER_SECOND = 100;
const PAGE_BYTES = 8192;
const PAGES = Math.ceil((Number(values.size) * 1_000_000) / PAGE_BYTES);
if (!(PAGES > 0)) throw new Error('`--size` must be a positive number of megabytes.');

/** The plain copy goes to the file system that also has the volumes of the import. */
const COPY = '/var/lib/buttervolume/bench-import';
const COPY_CONTAINER = 'bench-import-copy';

const COMPOSE = `services:
  db:
    image: ${IMAGE}
    environment: { POSTGRES_USER: bench, POSTGRES_PASSWORD: bench, PGUSER: bench, PGPASSWORD: bench }
    volumes: ["data:/var/lib/postgresql"]
    stop_grace_period: 2m
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1s, retries: 120 }
volumes:
  data:
`;

/** With this level, PostgreSQL writes no WAL for a table that is filled in its first transaction. */
const MINIMAL_WAL = "ALTER SYSTEM SET wal_level = 'minimal'; ALTER SYSTEM SET max_wal_senders = 0;";

/** Each row fills a page. Without autovacuum, the table is at rest like the old data of a real app. */
const FILL = `BEGIN;
CREATE TABLE archive (id int, body text STORAGE PLAIN) WITH (autovacuum_enabled = false);
INSERT INTO archive SELECT id, repeat(md5(id::text), 248) FROM generate_series(1, ${PAGES}) AS id;
CREATE TABLE orders (id bigserial PRIMARY KEY, body text);
COMMIT;
CHECKPOINT;`;

const INSERT = 'INSERT INTO orders (body) VALUES (md5(random()::text));';

/** The worst case: a write to a random page changes every file, so the final round compares all. */
const SCATTER = `\\set page random(0, ${PAGES - 1})
SELECT id FROM archive WHERE ctid = '(:page,1)' FOR UPDATE;`;

const print = (text: string) => void process.stdout.write(`${text}\n`);
const onMaster = (argv: readonly string[], input?: string) =>
  mustExec(names.machine('node1'), argv, input === undefined ? {} : { input });
const compose = (old: PlainHost, ...args: string[]) =>
  old.exec(['docker', 'compose', '--project-directory', DIRECTORY, ...args]);
const sql = (old: PlainHost, input: string) =>
  old.exec(['docker', 'exec', '-i', DATABASE, 'psql', '-qAt', '-v', 'ON_ERROR_STOP=1'], { input });

interface Downtime {
  stopMs: number;
  copyMs: number;
  startMs: number;
  downtimeMs: number;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

/** Gives the image to both hosts, so that neither way of moving the app has to send it. */
async function provideImage(old: PlainHost): Promise<void> {
  const context = join(root, 'examples/guestbook/db');
  const recipe = await directoryDigest(context);
  if ((await localImage(IMAGE))?.recipe !== recipe) await build({ tag: IMAGE, recipe, context });
  const load = ['docker', 'exec', '-i', names.machine('node1'), 'docker', 'load', '--quiet'];
  await Promise.all([old.loadImages(IMAGE), pipe(['docker', 'save', IMAGE], load)]);
}

async function fillDatabase(old: PlainHost): Promise<void> {
  await old.write(DIRECTORY, { 'compose.yaml': COMPOSE });
  await compose(old, 'up', '--detach', '--wait');
  await sql(old, MINIMAL_WAL);
  await compose(old, 'stop');
  await compose(old, 'up', '--detach', '--wait');
  await sql(old, FILL);
}

/** Writes until the server stops. Resolves when the first new row exists. */
async function startWrites(old: PlainHost): Promise<void> {
  await compose(old, 'up', '--detach', '--wait');
  const script = `${INSERT}\n${values.scatter ? SCATTER : ''}\n`;
  await old.exec(['docker', 'exec', '-i', DATABASE, 'sh', '-c', 'cat > /tmp/write.sql'], { input: script });
  const before = await sql(old, 'SELECT count(*) FROM orders');
  const load = ['--no-vacuum', '--file=/tmp/write.sql', `--rate=${WRITES_PER_SECOND}`, '--time=86400'];
  await old.exec(['docker', 'exec', '--detach', DATABASE, 'pgbench', ...load]);
  await until(async () => (await sql(old, 'SELECT count(*) FROM orders')) !== before || undefined, {
    timeout: 30_000,
    describe: () => 'pgbench writes no rows.',
  });
}

async function measurePlainCopy(old: PlainHost): Promise<Downtime> {
  await onMaster(
    ['sh', '-ec', 'umask 077; mkdir "$1"; cat > "$1/key"', 'sh', COPY],
    await readFile(old.key, 'utf8'),
  );
  const source = await old.exec([
    'docker',
    'volume',
    'inspect',
    '--format',
    '{{.Mountpoint}}',
    `${APP}_data`,
  ]);
  const ssh = '--rsh=ssh -i /copy/key -o StrictHostKeyChecking=accept-new';
  const rsync = ['--archive', '--numeric-ids', ssh, `root@${old.address}:${source}/`, '/copy/data/'];
  const copier = ['--rm', '--network=host', `--volume=${COPY}:/copy`, '--entrypoint=rsync', images.peer];
  const server = ['--detach', `--name=${COPY_CONTAINER}`, `--volume=${COPY}/data:/var/lib/postgresql`, IMAGE];
  const ready = 'until pg_isready --quiet --host=127.0.0.1; do sleep 0.05; done';

  const stopMs = await timed(() => compose(old, 'stop'));
  const copyMs = await timed(() => onMaster(['docker', 'run', ...copier, ...rsync]));
  const startMs = await timed(async () => {
    await onMaster(['docker', 'run', ...server]);
    await onMaster(['docker', 'exec', COPY_CONTAINER, 'timeout', '300', 'sh', '-c', ready]);
  });
  return { stopMs, copyMs, startMs, downtimeMs: stopMs + copyMs + startMs };
}

const removePlainCopy = () =>
  onMaster(['sh', '-c', 'docker rm --force "$1" 2> /dev/null; rm -rf "$2"', 'sh', COPY_CONTAINER, COPY]);

/** Destroys the app, and deletes the snapshots that keep its data. */
async function removeApp(): Promise<void> {
  const { exitCode } = await lab.exec('node1', ['consul', 'kv', 'get', `${APP_PREFIX}${APP}`]);
  if (exitCode === 0) await onMaster(['covey', 'app', 'destroy', APP, '--yes', '--wait']);
  const script =
    'for each in /var/lib/buttervolume/snapshots/"$1"_*; do [ ! -e "$each" ] || btrfs subvolume delete "$each"; done';
  await onMaster(['sh', '-ec', script, 'sh', APP]);
}

async function measureImport(old: PlainHost, home: string): Promise<Downtime> {
  const env = { ...(await operatorEnvironment(home)), PATH: `${old.programs}:${process.env.PATH}` };
  const args = [
    'app',
    'import',
    `${old.destination}:${DIRECTORY}`,
    '--master',
    'node1',
    '--no-replica',
    '--yes',
    '--json',
  ];
  const output = await run([process.execPath, join(root, 'bin/covey'), ...args], { env, cwd: home });
  const lines = output.split('\n').map((line) => JSON.parse(line));
  for (const { round } of lines.filter((line) => 'round' in line))
    print(
      `round ${round.number}: ${round.files} files, ${round.bytes} bytes, ${Math.round(round.elapsedMs)} ms`,
    );
  return lines.at(-1).imported.downtime;
}

/** The old server has every row that it has acknowledged, so the imported one must have the same. */
async function assertSameRows(old: PlainHost): Promise<string> {
  const query = 'SELECT count(*), md5(string_agg(body, $$$$ ORDER BY id)) FROM orders';
  const imported = await onMaster(['covey', 'exec', APP, '--', 'psql', '-qAt', '-c', query]);
  await compose(old, 'up', '--detach', '--wait');
  const original = await sql(old, query);
  if (imported !== original)
    throw new Error(`The rows differ: ${original} before, ${imported} after the import.`);
  return original.split('|')[0] ?? '';
}

await lab.up(3, { log: print });
const home = await mkdtemp(join(tmpdir(), 'covey-bench-import-'));
const old = await step(print, 'old host: up', () => startPlainHost({ directory: home, log: print }));
try {
  await Promise.all([removeApp(), removePlainCopy()]);
  await step(print, 'image: loaded', () => provideImage(old));
  await step(print, `database: ${values.size} MB written`, () => fillDatabase(old));
  await startWrites(old);
  const plain = await step(print, 'stop, copy and start: done', () => measurePlainCopy(old));
  await removePlainCopy();
  await startWrites(old);
  const startedAt = performance.now();
  const imported = await step(print, 'covey app import: done', () => measureImport(old, home));
  const totalRatio = (performance.now() - startedAt) / plain.copyMs;
  const rows = await assertSameRows(old);

  const row = (name: string, { stopMs, copyMs, startMs, downtimeMs }: Downtime) => [
    name,
    ...[stopMs, copyMs, startMs, downtimeMs].map((ms) => `${(ms / 1000).toFixed(1)} s`),
  ];
  const table = [row('stop, rsync and start', plain), row('covey app import', imported)];
  print(`\n${markdown([`${values.size} MB`, 'stop', 'copy', 'start', 'downtime'], table)}`);
  const ratio = imported.downtimeMs / plain.downtimeMs;
  print(`\nratio: ${ratio.toFixed(2)} (target: at most ${TARGET_RATIO}). All ${rows} rows were imported.`);
  print(`The whole import took ${totalRatio.toFixed(2)} times as long as rsync.`);
} finally {
  await Promise.all([old.remove(), removeApp(), removePlainCopy()]);
  await rm(home, { recursive: true, force: true });
}
