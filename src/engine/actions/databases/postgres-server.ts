import { posix } from 'node:path';
import type { HelperContainer } from '../../../docker/attached-containers.ts';
import {
  type HelperCommandOptions,
  type RunInHelper,
  withHelperContainer,
} from '../../../docker/helper-container.ts';
import type { NumericUser } from '../../../docker/image-user.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { joinSentences, withOutput } from '../../../lib/output-block.ts';
import { pollWithoutTimeout } from '../../../lib/retry.ts';
import { type DataDirectory, WORK_DIRECTORY_NAME } from './data-directory.ts';
import { runEntrypoint, type ServerLaunch } from './entrypoint.ts';
import { type DatabaseSite, type HelperRole, helperNameOf, type InspectedDatabase } from './inspect.ts';

/** The paths in a helper container: the volume with the data, and a short link to the work directory. */
export const VOLUME_PATH = '/covey-volume';
export const WORK_PATH = '/covey-work';

/** Both servers have their socket in the work directory, so they need different ports. */
const PORTS = { old: 5432, new: 5433 };

const ERROR_OUTPUT_BYTES = 2_000;
const READY_INTERVAL_MS = 100;

/** A temporary server accepts only covey's connections, and does nothing that reaches outside. */
const ISOLATING_SETTINGS = {
  listen_addresses: '',
  unix_socket_directories: WORK_PATH,
  hba_file: `${WORK_PATH}/hba.conf`,
  ssl: 'off',
  archive_mode: 'off',
  synchronous_standby_names: '',
  autovacuum: 'off',
  'cron.launch_active_jobs': 'off',
  logging_collector: 'off',
  log_destination: 'stderr',
  log_statement: 'none',
  log_min_error_statement: 'panic',
  lc_messages: 'C',
};

/** These override the settings of a role or a database, which are meant for the app. */
const SESSION_OPTIONS = '-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off';

/**
 * PostgreSQL needs an account for its user, and the owner of the data may have none in this image. The
 * account `postgres` gets the owner's IDs, so that an entrypoint does not give the data to another user.
 */
const SETUP_SCRIPT = `set -e
ln -s "$3" ${WORK_PATH}
sed -i "s/^postgres:[^:]*:[^:]*:[^:]*:/postgres:x:$1:$2:/" /etc/passwd
grep -q "^[^:]*:[^:]*:$1:" /etc/passwd || echo "covey:x:$1:$2::/tmp:/bin/sh" >> /etc/passwd`;

/**
 * The entrypoint of a new major version gets this directory as `PGDATA`. It would initialize an empty one,
 * and might reject or upgrade the old one. The directory has the new version's number, and links to the old
 * configuration, but no tables.
 */
const CONFIGURATION_PATH = `${WORK_PATH}/configuration`;
const CONFIGURATION_SCRIPT = `set -e
mkdir ${CONFIGURATION_PATH}
cd ${CONFIGURATION_PATH}
ln -s "$1"/* .
rm base global PG_VERSION
echo "$2" > PG_VERSION`;

/** The programs of one image. They run as the owner of the data. */
export interface PostgresTools {
  /** Returns a command's output. @throws CoveyError `failed`, with the end of its error output */
  run(argv: readonly string[], options?: HelperCommandOptions): Promise<string>;
  /** Like `run`, but returns a failure. */
  attempt: RunInHelper;
  launch: ServerLaunch;
  /** The IDs with which the service will run its server, or undefined if the image has no such user. */
  serverUser: NumericUser | undefined;
  port: number;
  signal: AbortSignal;
}

interface ToolOptions {
  role: HelperRole;
  database: InspectedDatabase;
  data: DataDirectory;
  /** False if the image has another major version than the data. */
  canOpenData: boolean;
}

/**
 * Runs `work` in a container of a database's image, with the service's volumes and configuration files,
 * after the service's entrypoint has prepared the container.
 */
export async function withPostgresTools<T>(
  site: DatabaseSite,
  { role, database, data, canOpenData }: ToolOptions,
  work: (tools: PostgresTools) => Promise<T>,
): Promise<T> {
  const { engine, project, signal } = site;
  const { description, definition, image } = database;
  if (image === undefined || description.isEstimate)
    throw new CoveyError('not-found', `This node does not have the image of service ${description.service}.`);
  const volume = { type: 'bind', source: data.volume, target: VOLUME_PATH, isReadOnly: false } as const;
  const mounts = [volume, ...(await serviceMountsOf(site, database))];
  const container = { name: helperNameOf(project, role), project, image: image.id, mounts };
  const { uid, gid } = data.owner;
  const owner = `${uid}:${gid}`;
  const configuredUser = definition.user || image.user || 'root';
  const startsAsRoot = /^(root|0)(:|$)/.test(configuredUser);
  const dataPath = posix.join(VOLUME_PATH, data.subpath);
  const checked =
    (attempt: RunInHelper): PostgresTools['run'] =>
    async (argv, options) => {
      const { exitCode, stdout, stderr } = await attempt(argv, options);
      if (exitCode === 0) return stdout;
      const message = `A command in the image ${description.image} exited with status ${exitCode}.`;
      throw new CoveyError('failed', withOutput(message, (stderr || stdout).slice(-ERROR_OUTPUT_BYTES)));
    };

  const prepare = async (inHelper: RunInHelper): Promise<PostgresTools> => {
    const attempt: RunInHelper = (argv, options) => inHelper(argv, { user: owner, ...options });
    const [run, runAsRoot] = [checked(attempt), checked(inHelper)];
    // The entrypoint switches from root to this user.
    const serverUser = await findUser(inHelper, startsAsRoot ? 'postgres' : configuredUser);
    await runAsRoot([
      'sh',
      '-c',
      SETUP_SCRIPT,
      'sh',
      `${uid}`,
      `${gid}`,
      posix.join(dataPath, WORK_DIRECTORY_NAME),
    ]);
    for (const [path, input] of Object.entries(definition.inlineFiles))
      await runAsRoot(['sh', '-c', 'mkdir -p "$(dirname "$1")" && cat > "$1"', 'sh', path], { input });
    if (!canOpenData) await run(['sh', '-c', CONFIGURATION_SCRIPT, 'sh', dataPath, description.version]);
    const directory = canOpenData ? description.directory : CONFIGURATION_PATH;
    const user = startsAsRoot ? configuredUser : owner;
    const launch = await runEntrypoint({
      attempt: inHelper,
      runAsRoot,
      definition,
      image,
      user,
      directory,
      signal,
    });
    // Without the data, the entrypoint has created an empty database, whose copy would replace the real one.
    if (
      canOpenData &&
      (await inHelper(['test', '-d', posix.join(directory, WORK_DIRECTORY_NAME)])).exitCode !== 0
    )
      throw new CoveyError('refused', `A helper container does not find the data at ${directory}.`, {
        hint: 'Mount the complete volume, without `subpath`, and select the directory in it with `PGDATA`.',
      });
    return { run, attempt, launch, serverUser, port: PORTS[role], signal };
  };

  const start = async (inHelper: RunInHelper): Promise<T> => {
    const tools = await prepare(inHelper);
    const { failure } = tools.launch;
    return work(tools).catch((thrown: unknown) => {
      if (failure === undefined || !(thrown instanceof CoveyError) || thrown.code !== 'failed') throw thrown;
      const context = `The cause may be in the image ${description.image}.`;
      throw new CoveyError('failed', joinSentences([thrown.message, context, failure]), { cause: thrown });
    });
  };
  return withHelperContainer(engine, { ...container, ...definition.confinement }, start, signal);
}

/** Returns the IDs of a user in the image, or undefined if it has no such user. */
async function findUser(attempt: RunInHelper, user: string): Promise<NumericUser | undefined> {
  const { stdout } = await attempt(['sh', '-c', 'echo "$(id -u) $(id -g)"'], { user });
  const [, uid, gid] = /^(\d{1,9}) (\d{1,9})$/.exec(stdout.trim()) ?? [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}

/** Only covey's volumes are writable, because no snapshot could undo a change to anything else. */
async function serviceMountsOf(
  { engine, directoryOf, signal }: DatabaseSite,
  { definition }: InspectedDatabase,
): Promise<HelperContainer['mounts']> {
  const mounts: HelperContainer['mounts'][number][] = [];
  for (const { type, source, subpath, target, isReadOnly } of definition.mounts) {
    const directory = type === 'volume' && subpath === '' ? await directoryOf(source) : undefined;
    if (directory !== undefined) mounts.push({ type: 'bind', source: directory, target, isReadOnly });
    else if (type === 'bind' && (await engine.hasHostPath(source, { signal })))
      mounts.push({ type, source, target, isReadOnly: true });
  }
  return mounts;
}

/** Runs `postgres` with the variables of the service's server, and returns its output. */
export const runPostgres = (
  { run, launch: { environment } }: PostgresTools,
  args: readonly string[],
  options?: { input: string },
): Promise<string> => run(['postgres', ...args], { ...options, environment });

/** The data directory of a temporary server, and the settings that replace those of the service. */
export interface ServerOptions {
  directory: string;
  /** Applies unless the service's command names another file. */
  configFile?: string;
  settings: Readonly<Record<string, string>>;
}

/** Returns the arguments of `postgres`. The last value of a setting applies. */
export function serverArguments(
  { launch, port }: PostgresTools,
  { directory, configFile, settings }: ServerOptions,
): string[] {
  const overrides = { ...ISOLATING_SETTINGS, ...settings, data_directory: directory, port };
  return [
    ...['-D', directory, ...(configFile ? ['-c', `config_file=${configFile}`] : [])],
    ...launch.flags,
    ...Object.entries(overrides).flatMap(([name, value]) => ['-c', `${name}=${value}`]),
  ];
}

/**
 * Runs `work` while a temporary server accepts connections, and then shuts the server down cleanly.
 * @throws CoveyError `failed`, with the server's log if it has exited
 */
export async function withServer<T>(
  tools: PostgresTools,
  options: ServerOptions,
  work: () => Promise<T>,
): Promise<T> {
  const { attempt, run, launch, port, signal } = tools;
  const exited = attempt(['postgres', ...serverArguments(tools, options)], {
    environment: launch.environment,
    tailBytes: ERROR_OUTPUT_BYTES,
  });
  const failure = exited.then(({ exitCode, stderr }) => {
    throw new CoveyError('failed', withOutput(`PostgreSQL exited with status ${exitCode}.`, stderr));
  });
  const isReady = async () => {
    const ping = ['pg_isready', '--host', WORK_PATH, '--port', `${port}`, '--username', 'covey'];
    return (await Promise.race([attempt(ping), failure])).exitCode === 0 || undefined;
  };
  await pollWithoutTimeout(isReady, READY_INTERVAL_MS, signal);
  const result = await Promise.race([work(), failure]);
  await run(['pg_ctl', 'stop', '--pgdata', options.directory, '--mode', 'fast', '--no-wait']);
  if ((await exited).exitCode !== 0) await failure;
  return result;
}

/** The names of the superuser that `initdb` has created, and of one that may log in. */
export interface Superusers {
  bootstrap: string;
  login: string;
}

/** Reads the names in single-user mode, because `POSTGRES_USER` may have changed since the first start. */
export async function findSuperusers(tools: PostgresTools, options: ServerOptions): Promise<Superusers> {
  const nameOf = (condition: string) =>
    `(SELECT encode(convert_to(rolname::text, 'UTF8'), 'hex') FROM pg_authid WHERE ${condition} ORDER BY oid LIMIT 1)`;
  const query = `SELECT ${nameOf('oid = 10')} AS bootstrap, ${nameOf('rolsuper AND rolcanlogin')} AS login\n`;
  const args = ['--single', ...serverArguments(tools, options), 'template1'];
  const output = await runPostgres(tools, args, { input: query });
  const [bootstrap, login] = ['bootstrap', 'login'].map((column) =>
    Buffer.from(new RegExp(`${column} = "([0-9a-f]+)"`).exec(output)?.[1] ?? '', 'hex').toString(),
  );
  if (bootstrap && login) return { bootstrap, login };
  throw new CoveyError('refused', 'The database has no superuser that may log in.');
}

export interface Connection {
  port: number;
  user: string;
  database: string;
}

/** Returns a connection string. A plain name that contains `=` would be misread as one. */
export function connectionString({ port, user, database }: Connection): string {
  const fields = { host: WORK_PATH, port: `${port}`, user, dbname: database, options: SESSION_OPTIONS };
  return Object.entries(fields)
    .map(([key, value]) => `${key}='${value.replace(/['\\]/g, '\\$&')}'`)
    .join(' ');
}

export const psqlCommand = (connection: Connection): string[] => [
  ...['psql', '--no-psqlrc', '--quiet', '--no-align', '--tuples-only'],
  ...['--set', 'ON_ERROR_STOP=1', '--set', 'VERBOSITY=terse', '--dbname', connectionString(connection)],
];

/** Returns an SQL expression for a text. It is safe under any encoding and any setting for backslashes. */
export const sqlText = (text: string): string =>
  `convert_from(decode('${Buffer.from(text).toString('hex')}', 'hex'), 'UTF8')`;

/** Runs a script, each of whose result rows is one JSON value. */
export async function queryJson(
  tools: PostgresTools,
  connection: Connection,
  script: string,
): Promise<unknown[]> {
  const preamble = "SET client_encoding = 'UTF8'; SET search_path = pg_catalog;\n";
  const lines = (await tools.run(psqlCommand(connection), { input: preamble + script })).split('\n');
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
}
