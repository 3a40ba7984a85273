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

/** Each Debian release has another major version, so an image can only claim to have another library. */
const CLAIM_MUSL = `RUN printf '#!/bin/sh\\necho "musl libc (x86_64)"' > /usr/bin/ldd`;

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
ALTER ROLE ALL SET search_path = public, "it's";
ALTER ROLE ALL SET shop.mode = 'a=b';
ALTER ROLE ALL SET force_parallel_mode = off;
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
  for (const word of [
    'promote_trigger_file',
    'vacuum_defer_cleanup_age',
    'force_parallel_mode',
    'replication slots',
  ])
    expect(notes).toContain(word);
  expect(notes).not.toContain('base backup');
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
  expect(await host.sql('SHOW search_path; SHOW shop.mode', owner)).toBe(`public, "it's"\na=b`);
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
  {
    cause: 'an extension has a table that a dump omits',
    script: 'CREATE EXTENSION pg_trgm; ALTER EXTENSION pg_trgm ADD TABLE notes;',
    error: /public\.notes of database postgres has 1000 rows, but was not copied.*extension pg_trgm/,
  },
])('fails and leaves the old data usable if $cause', async ({ script, error }) => {
  await createData(postgres(15), script);
  await expect(host.convert(postgres(15), postgres(17))).rejects.toThrow(error);
  await expectNotes(postgres(15));
});

/** Returns a Dockerfile line that writes a file. */
const addFile = (path: string, text: string): string =>
  `RUN echo ${Buffer.from(text).toString('base64')} | base64 -d > ${path} && chmod 755 ${path}\n`;

it('accepts that a new version of an extension has other rows, but not that added rows are lost', async () => {
  const withExtension = async (major: 15 | 17, script: string) => {
    const path = `/usr/share/postgresql/${major}/extension/units`;
    const shared = `CREATE TABLE custom (id int); INSERT INTO custom VALUES (0);
      SELECT pg_extension_config_dump('custom', 'WHERE id > 0');`;
    const lines =
      addFile(`${path}.control`, `default_version = '${major}'`) +
      addFile(`${path}--${major}.sql`, shared + script);
    return postgres(major, { image: await derive(images[major], `units-${major}`, lines) });
  };
  const table = (name: string, rows: number) => `CREATE TABLE ${name} AS SELECT generate_series(1, ${rows});`;
  const old = await withExtension(15, table('shrinks', 5) + table('grows', 5) + table('obsolete', 5));
  const next = await withExtension(17, table('shrinks', 3) + table('grows', 9));
  await createData(
    old,
    'CREATE EXTENSION units; INSERT INTO custom VALUES (7); INSERT INTO grows VALUES (0);',
  );
  await expect(host.convert(old, next)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringMatching(/public\.grows .* has 6 rows, but its copy has 9.*extension units/),
  });
  await host.start(old);
  await host.sql('DELETE FROM grows WHERE generate_series = 0');
  await host.stop();

  await host.convert(old, next);

  await host.start(next);
  expect(await host.sql('SELECT sum(id) FROM custom; SELECT count(*) FROM pg_database')).toBe('7\n3');
});

it('archives the WAL of the new version under new names, and asks for a base backup', async () => {
  const archive = '/var/lib/postgresql/data/archive';
  const command = [
    ...['-c', 'archive_mode=on'],
    ...['-c', `archive_command=mkdir -p ${archive} && test ! -e ${archive}/%f && touch ${archive}/%f`],
  ];
  await createData(postgres(15, { command }), 'SELECT pg_switch_wal();');
  const archived = async () => (await readdir(join(host.pathOf('data'), 'archive'))).sort();
  const before = await archived();
  expect(before).toContain('000000010000000000000001');

  const warnings = await host.convert(postgres(15, { command }), postgres(17, { command }));

  expect(warnings.map(({ message }) => message)).toEqual([expect.stringContaining('new base backup')]);
  expect(await archived()).toEqual(before);
  await host.start(postgres(17, { command }));
  const first = await host.sql('INSERT INTO notes VALUES (0); SELECT pg_walfile_name(pg_switch_wal() - 1)');
  expect(first).toMatch(/^0000000100000001/);
  await expect.poll(archived, { timeout: 30_000 }).toContain(first);
});

/** Like that of Immich's image, it writes the file that the command names, and includes the data's own. */
const CONFIGURING_ENTRYPOINT = `#!/bin/sh
set -e
[ ! -e "$PGDATA/PG_VERSION" ] || [ "$(cat "$PGDATA/PG_VERSION")" = "$PG_MAJOR" ]
cat "$POSTGRES_PASSWORD_FILE" > /dev/null
printf '%s\\n' "include_if_exists '$PGDATA/postgresql.conf'" "include_if_exists '$PGDATA/override.conf'" \\
  "shop.storage = '$STORAGE'" > /etc/generated.conf
export SHOP_KEY=unlocked
exec docker-entrypoint.sh "$@" -c shop.flag=added`;

/** A restore and a re-index fail unless the server has everything that the entrypoint provides. */
const DEPENDS_ON_ENTRYPOINT = `
CREATE FUNCTION has_key() RETURNS bool LANGUAGE plpgsql AS $$
  BEGIN COPY (SELECT WHERE false) TO PROGRAM 'test "$SHOP_KEY" = unlocked'; RETURN true; END $$;
CREATE FUNCTION checked(id int) RETURNS int IMMUTABLE LANGUAGE sql AS $$
  SELECT id / (current_setting('shop.storage') = '$sd' AND current_setting('shop.flag') = 'added'
    AND public.has_key())::int $$;
CREATE TABLE guarded AS SELECT 1 AS id;
CREATE INDEX ON guarded (checked(id));`;

it('converts and re-indexes with an image whose entrypoint configures the server', async () => {
  const password = host.pathOf('password');
  await writeFile(password, 'sesame');
  const configured = async (major: 15 | 17, name: string, more = ''): Promise<DatabaseService> => {
    const lines = `${addFile('/srv/configure', CONFIGURING_ENTRYPOINT)}${more}
      WORKDIR /srv
      ENTRYPOINT ["./configure"]
      CMD ["postgres", "-c", "config_file=/etc/generated.conf"]`;
    return {
      image: await derive(images[major], name, lines),
      volumes: [CLASSIC],
      secrets: ['password'],
      environment: { STORAGE: '$sd', POSTGRES_PASSWORD_FILE: '/run/secrets/password' },
    };
  };
  const old = await configured(15, 'configured-15');
  const next = await configured(17, 'configured-17');
  const otherBase = await configured(
    17,
    'configured-musl',
    `${CLAIM_MUSL} && usermod --uid 70 postgres && chown postgres /var/run/postgresql`,
  );
  await createData(old, DEPENDS_ON_ENTRYPOINT);
  await writeFile(join(host.pathOf('data'), 'override.conf'), 'vacuum_defer_cleanup_age = 1\n');

  const warnings = await host.convert(old, next);

  expect(warnings.map(({ message }) => message).join()).toContain('vacuum_defer_cleanup_age');
  await expectNotes(next);
  await host.convert(next, otherBase);
  await expectNotes(otherBase);
});

it.each([
  [
    'starts the server in the background',
    'docker-entrypoint.sh postgres "$@" & until pg_isready; do sleep 1; done; wait',
  ],
  ['fails without a network', 'getent hosts db && exec docker-entrypoint.sh postgres "$@"'],
])('converts the data of a service whose command %s', async (_, script) => {
  const command = ['sh', '-c', script];
  await createData(postgres(15));
  await host.convert(postgres(15, { command }), postgres(17, { command }));
  await expectNotes(postgres(17));
});

it("quotes an entrypoint's failure if the server does not start without it", async () => {
  const environment = { POSTGRES_PASSWORD_FILE: '/missing' };
  const next = postgres(17, { environment, command: ['-c', 'config_file=/etc/generated.conf'] });
  await createData(postgres(15));
  await expect(host.convert(postgres(15), next)).rejects.toThrow(
    /generated\.conf.*entrypoint.* exited with status 1 .*\/missing/s,
  );
  await expectNotes(postgres(15));
});

it('refuses to convert a directory that the helper container cannot mount', async () => {
  await createData(postgres(15, { environment: { PGDATA: '/var/lib/postgresql/data/inner' } }));
  const mount = {
    type: 'volume',
    source: 'data',
    target: '/var/lib/postgresql/data',
    volume: { subpath: 'inner' },
  };
  const volumes = [mount as unknown as string];
  await expect(host.convert(postgres(15, { volumes }), postgres(17, { volumes }))).rejects.toThrow(
    /does not find the data/,
  );
  expect(await readFile(join(host.pathOf('data'), 'inner/PG_VERSION'), 'utf8')).toBe('15\n');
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
  const image = await derive(images[17], 'libc', CLAIM_MUSL);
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
