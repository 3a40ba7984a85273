// Converts real data with the real servers. Debian 12 has PostgreSQL 15, 13 has 17, and testing has 18.
import { appendFile, chown, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { runCommand } from '../../../../src/lib/command.ts';
import { ensureImage } from '../../../real-apps/images.ts';
import {
  createDatabaseHost,
  type DatabaseHost,
  type DatabaseService,
  postgresImage,
} from '../../../support/database-host.ts';

const CLASSIC = 'data:/var/lib/postgresql/data';
const images = { 15: '', 17: '', 18: '' };
const derivedImages: string[] = [];
let host: DatabaseHost;

const postgres = (major: keyof typeof images, more: Partial<DatabaseService> = {}): DatabaseService => ({
  image: images[major],
  volumes: [CLASSIC],
  ...more,
  environment: { POSTGRES_PASSWORD: 'sesame', ...more.environment },
});

/** Builds an image from another one and further Dockerfile lines. */
async function derive(base: string, name: string, lines: string): Promise<string> {
  const tag = `covey-test/database-${name}`;
  await runCommand('docker', ['build', '--tag', tag, '-'], {
    input: `FROM ${base}\n${lines}`,
    timeoutMs: 120_000,
  });
  derivedImages.push(tag);
  return tag;
}

async function createData(service: DatabaseService, script = ''): Promise<void> {
  await host.start(service);
  await host.sql(`CREATE TABLE notes AS SELECT generate_series(1, 1000) AS id; ${script}`);
  await host.stop();
}

async function expectNotes(service: DatabaseService): Promise<void> {
  await host.start(service);
  expect(await host.sql('SELECT count(*) FROM notes')).toBe('1000');
  await host.stop();
}

beforeAll(async () => {
  for (const major of [15, 17, 18] as const) images[major] = await postgresImage(major);
}, 1_200_000);
afterAll(async () => {
  for (const tag of derivedImages) await runCommand('docker', ['image', 'rm', tag]);
});
beforeEach(async () => {
  host = await createDatabaseHost('covey-test-databases');
});
afterEach(async () => {
  await host.remove();
  expect(await host.helpers()).toEqual([]);
});

const ODD_NAME = `it's a=b "c"`;

const CLUSTER = `
SET password_encryption = 'md5';
CREATE ROLE legacy LOGIN PASSWORD 'old-sesame';
RESET password_encryption;
CREATE ROLE readers;
GRANT readers TO legacy WITH ADMIN OPTION;
ALTER ROLE legacy SET work_mem = '7MB';
ALTER SYSTEM SET max_connections = 57;
ALTER SYSTEM SET vacuum_defer_cleanup_age = 1;
SELECT pg_create_physical_replication_slot('backup');
CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0 OWNER legacy;
CREATE DATABASE icu LOCALE_PROVIDER icu ICU_LOCALE 'sv-SE' TEMPLATE template0;
CREATE DATABASE "${ODD_NAME.replaceAll('"', '""')}";
CREATE EXTENSION pg_trgm;
CREATE EXTENSION pg_stat_statements;
CREATE TABLE notes (id serial PRIMARY KEY, body text) PARTITION BY RANGE (id);
CREATE TABLE notes_all PARTITION OF notes DEFAULT;
INSERT INTO notes (body) SELECT 'é' || n FROM generate_series(1, 5000) n;
CREATE INDEX ON notes USING gin (body gin_trgm_ops);
CREATE UNLOGGED TABLE "Odd.name" AS SELECT 1 AS id;
CREATE TABLE links (note int REFERENCES notes);
CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM notes;
GRANT SELECT ON notes TO readers;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
CREATE POLICY few ON notes USING (id <= 3);
SELECT lo_from_bytea(4711, 'large');
ALTER DATABASE latin SET default_transaction_read_only = on;
ALTER ROLE CURRENT_USER SET statement_timeout = '1h';
\\connect template1
CREATE TABLE inherited AS SELECT 1 AS id;
\\connect postgres
CREATE TABLE maintenance AS SELECT 2 AS id;`;

it('carries roles, passwords, databases, extensions, sequences and settings from 15 to 17', async () => {
  const custom = {
    environment: {
      POSTGRES_USER: 'shop owner',
      PGDATA: '/var/lib/postgresql/data/pgdata',
      POSTGRES_INITDB_ARGS: '--auth-host=md5',
    },
    command: ['-c', 'shared_preload_libraries=pg_stat_statements'],
  };
  const owner = "user='shop owner'";
  const directory = join(host.pathOf('data'), 'pgdata');
  await host.start(postgres(15, custom));
  await host.sql(CLUSTER, owner);
  // A server that was killed has to recover first.
  await host.sql('CHECKPOINT; INSERT INTO links VALUES (1)', owner);
  await host.sql('CREATE TABLE late AS SELECT 3 AS id', owner);
  await host.stop(0);
  await appendFile(join(directory, 'postgresql.conf'), "include 'more.conf'\npromote_trigger_file = 'x'\n");
  await writeFile(join(directory, 'more.conf'), 'random_page_cost = 1.5\n');

  const warnings = await host.convert(postgres(15, custom), postgres(17, custom));

  const notes = warnings.map(({ message }) => message).join('\n');
  for (const word of ['promote_trigger_file', 'vacuum_defer_cleanup_age', 'replication slots'])
    expect(notes).toContain(word);
  expect(await readdir(directory)).not.toContain('.covey-conversion');
  await host.start(postgres(17, custom));
  const facts = `SHOW server_version_num; SHOW max_connections; SHOW random_page_cost; SHOW fsync;
    SELECT count(*), min(body), nextval('notes_id_seq') FROM notes;
    SELECT * FROM totals, late, links; SELECT convert_from(lo_get(4711), 'UTF8');
    SELECT count(*) > 0 FROM pg_stats WHERE tablename = 'notes_all';
    SELECT count(*) FROM pg_indexes WHERE tablename = 'notes_all';
    SELECT count(*) > 0 FROM pg_stat_statements;`;
  const [version, ...lines] = (await host.sql(facts, `${owner} host=127.0.0.1 password=sesame`)).split('\n');
  expect(version).toMatch(/^17/);
  expect(lines).toEqual(['57', '1.5', 'on', '5000|é1|5001', '5000|3|1', 'large', 't', '2', 't']);
  const databases = `SELECT datname, pg_encoding_to_char(encoding), datcollate, datlocale, datdba::regrole
    FROM pg_database WHERE datname ~ '^(i|l)' ORDER BY 1`;
  expect((await host.sql(databases, owner)).split('\n')).toEqual([
    'icu|UTF8|en_US.utf8|sv-SE|"shop owner"',
    `${ODD_NAME}|UTF8|en_US.utf8||"shop owner"`,
    'latin|LATIN1|C||legacy',
  ]);
  expect(await host.sql('TABLE inherited', `${owner} dbname=template1`)).toBe('1');
  expect(await host.sql('TABLE maintenance', `${owner} dbname=postgres`)).toBe('2');
  expect(await host.sql('SHOW default_transaction_read_only', `${owner} dbname=latin`)).toBe('on');
  const legacy = "host=127.0.0.1 user=legacy dbname='shop owner' password=";
  expect(await host.sql('SHOW work_mem; SELECT count(*) FROM notes', `${legacy}old-sesame`)).toBe('7MB\n3');
  await expect(host.sql('SELECT 1', `${legacy}wrong`)).rejects.toThrow(/password authentication failed/);
});

it("moves the data into version 18's directory, and refuses the way back", async () => {
  const next = postgres(18, { volumes: ['data:/var/lib/postgresql'] });
  await createData(postgres(17));
  await host.convert(postgres(17), next);
  expect(await readdir(host.pathOf('data'))).toEqual(['18']);
  await expectNotes(next);
  for (const volumes of [[CLASSIC], next.volumes])
    await expect(host.find(next, postgres(17, { volumes }))).rejects.toThrow(/cannot be downgraded/);
});

it('keeps the data in its volume if version 18 has the old mount, and finds it after the mount is changed', async () => {
  // covey adds a volume for the image's VOLUME.
  const next = postgres(18, { volumes: [CLASSIC, 'home:/var/lib/postgresql'] });
  await createData(postgres(15));
  await host.convert(postgres(15), next);
  await expectNotes(next);
  await expect(host.find(next, postgres(17))).rejects.toThrow(/cannot be downgraded/);
  await expectNotes(postgres(18, { volumes: ['data:/var/lib/postgresql'] }));
});

it('converts the data of a `user` without an account, and gives it to the user of the new image', async () => {
  await createData(postgres(15));
  await runCommand('chown', ['-R', '1234:1234', host.pathOf('data')]);
  const image = await derive(
    images[17],
    'uid',
    'RUN usermod -u 70 postgres && groupmod -g 70 postgres\nUSER postgres',
  );
  await host.convert(postgres(15, { user: '1234:1234' }), postgres(17, { image }));
  expect(await stat(join(host.pathOf('data'), 'PG_VERSION'))).toMatchObject({ uid: 70, gid: 70 });
  await expectNotes(postgres(17, { image }));
});

it("uses a mounted configuration file, within a tenant's default limits", async () => {
  const file = host.pathOf('custom.conf');
  await writeFile(file, "listen_addresses = '*'\nmax_prepared_transactions = 2\n");
  await chown(file, 999, 999);
  const custom = {
    volumes: [CLASSIC, `${file}:/etc/custom.conf:ro`],
    command: ['postgres', '-c', 'config_file=/etc/custom.conf'],
  };
  const convert = () => host.convert(postgres(15, custom), postgres(17, custom), { tenant: { name: 'ada' } });
  await createData(postgres(15, custom), "BEGIN; INSERT INTO notes VALUES (0); PREPARE TRANSACTION 'open';");
  await expect(convert()).rejects.toThrow(/prepared transactions/);
  await host.start(postgres(15, custom));
  await host.sql("ROLLBACK PREPARED 'open'");
  await host.stop();
  await convert();
  await expectNotes(postgres(17, custom));
});

it.each([
  {
    cause: 'a database accepts no connections',
    script: 'CREATE DATABASE closed ALLOW_CONNECTIONS false;',
    error: /closed accepts no connections/,
  },
  {
    cause: 'the new image lacks an extension',
    script: 'CREATE EXTENSION adminpack;',
    error: /extension "adminpack" is not available/,
  },
])('fails and leaves the old data usable if $cause', async ({ script, error }) => {
  await createData(postgres(15), script);
  await expect(host.convert(postgres(15), postgres(17))).rejects.toThrow(error);
  await expectNotes(postgres(15));
});

it('fails if the copy has fewer rows than the original', async () => {
  await createData(postgres(15));
  const onPhase = async (phase: string, detail: string) => {
    if (phase !== 'verify' || !detail.endsWith('postgres')) return;
    const psql = ['psql', 'host=/covey-work port=5433 user=postgres', '-c', 'DELETE FROM notes WHERE id = 1'];
    await runCommand('docker', ['exec', '--user', '999', 'covey-database-new-covey-test-databases', ...psql]);
  };
  await expect(host.convert(postgres(15), postgres(17), { onPhase })).rejects.toThrow(
    /1000 rows, but its copy has 999/,
  );
  expect(await readFile(join(host.pathOf('data'), 'PG_VERSION'), 'utf8')).toBe('15\n');
});

it("converts between images with Alpine's shell and tools", async () => {
  const lines = `RUN apt-get update && apt-get install -y --no-install-recommends busybox musl \
    && mkdir /alpine && busybox --install -s /alpine && ln -s /lib/ld-musl-*.so.1 /alpine/ldd \
    && rm /alpine/setpriv && usermod --uid 70 postgres && chown postgres /var/run/postgresql
    ENV PATH=/alpine:$PATH`;
  const old = postgres(15, { image: await derive(images[15], 'busybox-15', lines) });
  const next = postgres(17, { image: await derive(images[17], 'busybox-17', lines) });
  await createData(old, "ALTER SYSTEM SET old_snapshot_threshold = '1h';");
  const [conversion] = await host.find(old, next);
  expect(conversion?.before).toMatchObject({ libc: 'musl', data: { version: '15' } });
  expect(conversion?.before.data.bytes).toBeGreaterThan(1_000_000);
  await host.convert(old, next);
  await expectNotes(next);
});

it('rebuilds the text indexes if the C library changes, and reports duplicates', async () => {
  // Each Debian release has another major version, so this image only claims to have another library.
  const image = await derive(
    images[17],
    'libc',
    `RUN printf '#!/bin/sh\\necho "musl libc (x86_64)"' > /usr/bin/ldd`,
  );
  const indexes = "SELECT pg_relation_filenode('words_word'), pg_relation_filenode('words_id')";
  await host.start(postgres(17));
  // The index on `word` lacks a row, as if a search had taken the wrong branch.
  await host.sql(`CREATE TABLE words (id int, word text); INSERT INTO words VALUES (1, 'a');
    CREATE UNIQUE INDEX words_word ON words (word); CREATE INDEX words_id ON words (id);
    UPDATE pg_index SET indisready = false WHERE indexrelid = 'words_word'::regclass;
    INSERT INTO words VALUES (2, 'a');
    UPDATE pg_index SET indisready = true WHERE indexrelid = 'words_word'::regclass;
    UPDATE pg_database SET datcollversion = '2.17' WHERE datname = 'postgres';`);
  const [word, id] = ((await host.sql(indexes)).split('\n')[0] ?? '').split('|');
  await host.stop();
  await expect(host.convert(postgres(17), postgres(17, { image }))).rejects.toThrow(
    /could not create unique index "words_word"/,
  );
  await host.start(postgres(17));
  expect(await host.sql('DELETE FROM words WHERE id = 2')).toContain('collation version mismatch');
  await host.stop();

  await host.convert(postgres(17), postgres(17, { image }));

  await host.start(postgres(17, { image }));
  // The output would include a warning about the collation's version.
  expect(await host.sql(indexes)).toMatch(new RegExp(`^(?!${word}\\|)\\d+\\|${id}$`));
});

it("reads MariaDB's version, and refuses a newer series without its upgrade step", async () => {
  const image = await ensureImage('mariadb');
  const service = { image, volumes: ['data:/var/lib/mysql'], environment: {} };
  // Debian has one series, so the old image only claims to have an earlier one.
  const older = await derive(
    image,
    'mariadb',
    `RUN printf '#!/bin/sh\\n/usr/sbin/mariadbd "$@" | sed "s/Ver [0-9.]*/Ver 10.6.4/"' > /usr/local/sbin/mariadbd \\
      && chmod +x /usr/local/sbin/mariadbd`,
  );
  const old = { ...service, image: older };
  expect(await host.find(old, service)).toEqual([]);
  await mkdir(join(host.pathOf('data'), 'mysql'));
  await expect(host.find(old, service)).rejects.toThrow(
    /MariaDB 10\.6\.4.*MariaDB 11\.\d+\.\d+.*mariadb-upgrade/,
  );
  expect(await host.find(old, { ...service, environment: { MARIADB_AUTO_UPGRADE: '1' } })).toEqual([]);
  await expect(host.find(service, old)).rejects.toThrow(/downgrade/);
});
