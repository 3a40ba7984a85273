import { availableParallelism } from 'node:os';
import { posix } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { STAGED_NAME } from './data-directory.ts';
import {
  type Connection,
  connectionString,
  findSuperusers,
  type PostgresTools,
  psqlCommand,
  queryJson,
  type ServerOptions,
  type Superusers,
  serverArguments,
  sqlText,
  VOLUME_PATH,
  WORK_PATH,
  withServer,
} from './postgres-server.ts';
import { compareRowCounts, countRows } from './row-counts.ts';
import { continueWalNames } from './wal-archive.ts';

const STAGED_PATH = `${WORK_PATH}/${STAGED_NAME}`;
const MAX_JOBS = 8;

/** Background workers, such as those of logical replication, would write during the dump. */
const OLD_SETTINGS = { max_worker_processes: '0' };

/** A failed restore is discarded, so it needs no crash safety. The caller syncs the result. */
const RESTORE_SETTINGS = {
  fsync: 'off',
  full_page_writes: 'off',
  synchronous_commit: 'off',
  wal_level: 'minimal',
  max_wal_senders: '0',
  max_wal_size: '256MB',
  min_wal_size: '32MB',
  checkpoint_warning: '0',
  log_checkpoints: 'off',
};

/** This version's `summarize_wal` does not work with `wal_level=minimal`. */
const FIRST_WITH_WAL_SUMMARIES = 17;

/** These extensions have their own upgrade procedures. A plain restore can lose their data. */
const UNSUPPORTED_EXTENSIONS = ['timescaledb', 'citus'];

const databaseSchema = z.object({
  datname: z.string(),
  datallowconn: z.boolean(),
  charset: z.string(),
  datcollate: z.string(),
  datctype: z.string(),
  /** From version 15 on. `daticulocale` is called `datlocale` from version 17 on. */
  datlocprovider: z.string().optional(),
  daticulocale: z.string().nullish(),
  datlocale: z.string().nullish(),
});

const clusterSchema = z.object({
  databases: z.array(databaseSchema),
  checksums: z.string(),
  prepared: z.number(),
  slots: z.number(),
  /** The settings from `ALTER ROLE ALL`, as `NAME=value`. */
  defaults: z.array(z.string()).nullable(),
});

/** A connection limit of -2 marks the rest of an interrupted `DROP DATABASE`. */
const CLUSTER_QUERY = `SELECT jsonb_build_object(
  'databases', (SELECT jsonb_agg(to_jsonb(d) ORDER BY datname)
    FROM (SELECT *, pg_encoding_to_char(encoding) AS charset FROM pg_database WHERE datconnlimit <> -2) d),
  'checksums', current_setting('data_checksums'),
  'prepared', (SELECT count(*) FROM pg_prepared_xacts),
  'slots', (SELECT count(*) FROM pg_replication_slots),
  'defaults', (SELECT setconfig FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = 0));`;

/**
 * Recent minor versions mark each column with this option, and their dumps omit it. A `pg_dump` that
 * was released earlier, such as 18.6 for data of 17.12, writes it as a command that its server rejects.
 */
const REMOVE_COLUMN_VERSIONS = `UPDATE pg_attribute
SET attoptions = nullif(ARRAY(SELECT o FROM unnest(attoptions) o WHERE o !~ '^pg_attver='), '{}')
WHERE attoptions::text ~ 'pg_attver=';`;

interface DumpOptions {
  old: PostgresTools;
  new: PostgresTools;
  /** The old data directory in its container, and its path in the volume. */
  directory: string;
  subpath: string;
  newVersion: string;
  /** The CPUs that the servers may use, if they are limited. */
  cpus: number | undefined;
  /** Is awaited at the start of each phase. */
  onPhase(phase: 'roles' | 'data' | 'indexes' | 'verify', detail: string): Promise<void>;
}

interface DumpResult {
  /** The number of rows that both servers have. */
  rows: number;
  /** Sentences about everything that has not been carried over. */
  notes: string[];
}

/**
 * Copies all roles and databases from the old data into a new data directory in the work directory.
 * The new image's `pg_dump` reads them, because only that version knows what the new server accepts.
 * Errors: `refused` if a dump would omit data, `failed`.
 */
export async function dumpAndRestore(options: DumpOptions): Promise<DumpResult> {
  const { old, new: next, directory, subpath, newVersion, onPhase } = options;
  const oldServer = { directory, settings: OLD_SETTINGS };
  const newServer = {
    directory: STAGED_PATH,
    // The file stays in its place, so that its relative includes work.
    configFile: posix.join(VOLUME_PATH, subpath, 'postgresql.conf'),
    settings: {
      ...RESTORE_SETTINGS,
      ...(Number(newVersion) >= FIRST_WITH_WAL_SUMMARIES && { summarize_wal: 'off' }),
    },
  };
  const users = await findSuperusers(old, oldServer);
  return withServer(old, oldServer, async () => {
    const source = { port: old.port, user: users.login, database: 'template1' };
    const cluster = clusterSchema.parse((await queryJson(next, source, CLUSTER_QUERY))[0]);
    const names = await prepareDatabases(next, source, cluster);
    await next.run(['initdb', ...initdbArguments(cluster, users)]);
    await next.run(['cp', posix.join(VOLUME_PATH, subpath, 'postgresql.auto.conf'), STAGED_PATH]);
    const notes = await disableRemovedSettings(next, newServer);
    notes.push(
      ...(await continueWalNames({ tools: old, directory }, { tools: next, directory: STAGED_PATH })),
    );
    if (cluster.slots > 0) notes.push('Its replication slots are gone, so set up their consumers again.');
    return withServer(next, newServer, async () => {
      await onPhase('roles', 'copying the roles');
      await copyRoles(options, users);
      let rows = 0;
      for (const database of names) rows += await copyDatabase(options, { ...source, database });
      const target = { ...source, port: next.port };
      const [subscriptions] = await queryJson(next, target, 'SELECT count(*) FROM pg_subscription;');
      if (subscriptions !== 0)
        notes.push('Its subscriptions are disabled, until you enable and refresh them.');
      if (cluster.defaults) notes.push(...(await copyDefaultsOfAllRoles(next, target, cluster.defaults)));
      return { rows, notes };
    });
  });
}

/**
 * Prepares the databases for their dumps, and returns their names.
 * @throws CoveyError `refused` if the cluster has data that a dump would silently omit
 */
async function prepareDatabases(
  tools: PostgresTools,
  source: Connection,
  { databases, prepared }: z.output<typeof clusterSchema>,
): Promise<string[]> {
  if (prepared > 0)
    throw new CoveyError('refused', 'The server has prepared transactions, which a dump omits.', {
      hint: 'Commit or roll back those in `pg_prepared_xacts`, and deploy again.',
    });
  const copied = databases.filter(({ datname }) => datname !== 'template0');
  for (const { datname: database, datallowconn } of copied) {
    if (!datallowconn)
      throw new CoveyError(
        'refused',
        `Database ${database} accepts no connections, so it cannot be dumped.`,
        {
          hint: 'Set its `ALLOW_CONNECTIONS` with `ALTER DATABASE`, or drop it. Then deploy again.',
        },
      );
    const extensions = await queryJson(
      tools,
      { ...source, database },
      `${REMOVE_COLUMN_VERSIONS} SELECT to_jsonb(extname) FROM pg_extension;`,
    );
    const unsupported = UNSUPPORTED_EXTENSIONS.find((name) => extensions.includes(name));
    if (unsupported)
      throw new CoveyError(
        'refused',
        `Database ${database} uses ${unsupported}, which covey cannot convert.`,
        {
          hint: "Follow the extension's own upgrade guide.",
        },
      );
  }
  return copied.map(({ datname }) => datname);
}

/** From version 16 on, role grants depend on the first superuser, so it keeps its name. */
function initdbArguments(
  { databases, checksums }: z.output<typeof clusterSchema>,
  users: Superusers,
): string[] {
  const template = databaseSchema.parse(databases.find(({ datname }) => datname === 'template0'));
  const { charset, datcollate, datctype, datlocprovider, daticulocale, datlocale } = template;
  const provider = { i: 'icu', b: 'builtin' }[datlocprovider ?? ''];
  return [
    ...[`--pgdata=${STAGED_PATH}`, `--username=${users.bootstrap}`, '--auth=trust', '--no-sync'],
    ...[`--encoding=${charset}`, '--locale=C', `--lc-collate=${datcollate}`, `--lc-ctype=${datctype}`],
    ...(provider
      ? [`--locale-provider=${provider}`, `--${provider}-locale=${datlocale ?? daticulocale}`]
      : []),
    ...(checksums === 'on' ? ['--data-checksums'] : []),
  ];
}

const REMOVED_SETTING =
  /unrecognized configuration parameter "([^"]+)" in file "(\/covey-[^"]+)" line (\d+)/g;

/** Comments out the settings in the volume that the new version no longer has. Returns a note for them. */
async function disableRemovedSettings(tools: PostgresTools, server: ServerOptions): Promise<string[]> {
  const { environment } = tools.launch;
  const argv = ['postgres', '-C', 'port', ...serverArguments(tools, server)];
  const { stderr } = await tools.attempt(argv, { environment });
  const removed = [...stderr.matchAll(REMOVED_SETTING)];
  // `sed` would replace a link, and leave the file that it leads to unchanged.
  for (const [, , file = '', line] of removed)
    await tools.run(['sh', '-c', 'sed -i "$1" "$(readlink -f "$2")"', 'sh', `${line}s/^/# /`, file]);
  const names = [...new Set(removed.map(([, name]) => name))].join(', ');
  return names === '' ? [] : [`These settings no longer exist, and are commented out: ${names}.`];
}

/** Runs commands in a pipeline. Not every `sh` has `pipefail`, so a file records a failure. */
async function runPipeline(tools: PostgresTools, commands: readonly (readonly string[])[]): Promise<void> {
  const marker = `${WORK_PATH}/failed`;
  const stages = commands.map((argv) => `{ ${argv.map(shellQuote).join(' ')} || touch ${marker}; }`);
  await tools.run(['sh', '-c', `${stages.join(' | ')}; test ! -e ${marker}`]);
}

function copyRoles({ old, new: next }: DumpOptions, { bootstrap, login }: Superusers): Promise<void> {
  const source = connectionString({ port: old.port, user: login, database: 'template1' });
  return runPipeline(next, [
    ['pg_dumpall', '--globals-only', '--quote-all-identifiers', '--dbname', source],
    ['env', 'LC_ALL=C', 'grep', '-avxF', `CREATE ROLE "${bootstrap.replaceAll('"', '""')}";`],
    psqlCommand({ port: next.port, user: bootstrap, database: 'template1' }),
  ]);
}

/**
 * Copies the settings from `ALTER ROLE ALL`, which `pg_dumpall` omits. Returns a note for those that no longer
 * exist. The catalog's entries are copied as they are, because `ALTER ROLE` would quote a list as one value.
 */
async function copyDefaultsOfAllRoles(
  tools: PostgresTools,
  target: Connection,
  defaults: readonly string[],
): Promise<string[]> {
  const script = `WITH settings AS (
  SELECT entry, name, name LIKE '%.%' OR current_setting(name, true) IS NOT NULL AS is_known
  FROM unnest(ARRAY[${defaults.map(sqlText).join(', ')}]::text[]) entry, split_part(entry, '=', 1) name
), copied AS (
  INSERT INTO pg_db_role_setting SELECT 0, 0, array_agg(entry) FROM settings WHERE is_known HAVING count(*) > 0
)
SELECT to_jsonb(name) FROM settings WHERE NOT is_known;`;
  const names = (await queryJson(tools, target, script)).join(', ');
  return names === '' ? [] : [`These settings from \`ALTER ROLE ALL\` no longer exist: ${names}.`];
}

/** Streams the tables, builds the indexes in parallel, and returns the verified number of rows. */
async function copyDatabase({ new: tools, cpus, onPhase }: DumpOptions, source: Connection): Promise<number> {
  const { database } = source;
  const target = { ...source, port: tools.port };
  const dump = [
    'pg_dump',
    '--format=custom',
    '--compress=0',
    '--quote-all-identifiers',
    '--dbname',
    connectionString(source),
  ];
  const restore = (into: Connection) => ['pg_restore', '--exit-on-error', '--dbname', connectionString(into)];
  const jobs = `--jobs=${Math.min(MAX_JOBS, availableParallelism(), Math.ceil(cpus ?? MAX_JOBS))}`;
  // `initdb` has created these two, possibly with other properties.
  const create = ['postgres', 'template1'].includes(database) ? ['--create', '--clean'] : ['--create'];
  const other = { ...target, database: database === 'postgres' ? 'template1' : 'postgres' };
  const indexFile = `${WORK_PATH}/post-data`;

  await onPhase('data', `copying database ${database}`);
  const [expected] = await Promise.all([
    countRows(tools, source),
    tools.run([...dump, '--section=post-data', '--no-sync', '--file', indexFile]),
    runPipeline(tools, [
      [...dump, '--create', '--section=pre-data', '--section=data'],
      [...restore(other), ...create],
    ]),
  ]);
  await onPhase('indexes', `building the indexes of database ${database}`);
  await tools.run([...restore(target), jobs, indexFile]);
  // Most servers have two databases without tables.
  if (expected.length === 1 && expected[0]?.rows === 0) return 0;
  await onPhase('verify', `counting the rows of database ${database}`);
  const [actual] = await Promise.all([
    countRows(tools, target),
    tools.run(['vacuumdb', '--analyze-only', '--quiet', jobs, '--dbname', connectionString(target)]),
  ]);
  return compareRowCounts(
    tools,
    { connection: source, tables: expected },
    { connection: target, tables: actual },
  );
}
