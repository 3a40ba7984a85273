// Databases and caches write only for their clients, so they may keep running during a snapshot that an
// undo restores. A program that is not recognized here counts as a possible writer.

import type { ReleaseModel } from '../../../app/changes/model-changes.ts';
import { imageNameOf } from '../../../app/settings/routes/known-images.ts';
import { isServerProgram } from '../../../docker/database-command.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { timeoutSignal } from '../../../lib/timeout.ts';
import { outputOf } from './running-programs.ts';

const POSTGRES_IMAGES = ['postgres', 'postgresql', 'postgis', 'pgvector', 'pgvecto-rs', 'pgautoupgrade'];
const REDIS_IMAGES = ['redis', 'redis-stack', 'redis-stack-server', 'valkey', 'keydb', 'dragonfly'];
const OTHER_STORE_IMAGES = ['mariadb', 'mysql', 'mysql-server', 'percona', 'mongo', 'mongodb', 'memcached'];
const OTHER_MEMORY_IMAGES = ['memcached', 'eclipse-mosquitto'];
const REDIS_PORT = 6379;

/** Whether the container runs a known database or cache server. A backup job may use the same image. */
export const isStore = ({ runsDatabaseServer, program = '', image }: Container): boolean =>
  Boolean(runsDatabaseServer) &&
  (isServerProgram(program) ||
    [...POSTGRES_IMAGES, ...REDIS_IMAGES, ...OTHER_STORE_IMAGES].includes(imageNameOf(image)));

/** Whether the compose files give nothing outside the app a way to the service or to its files. */
export function isConfinedToApp({ model, dir }: ReleaseModel, name: string): boolean {
  const { network_mode: mode, networks, ports, volumes } = model.services[name] ?? {};
  const isOwnBridge = (key: string) => {
    const { external, driver } = model.networks?.[key] ?? {};
    return !external && (driver ?? 'bridge') === 'bridge';
  };
  // A path on the node may have the server's socket, or data that no snapshot contains.
  const writesToNode = (volumes ?? []).some(
    ({ type, source, read_only: readOnly }) =>
      type === 'bind' && !readOnly && !`${source}/`.startsWith(`${dir}/`),
  );
  const hasOwnNetworks = (mode ?? 'none') === 'none' && Object.keys(networks ?? {}).every(isOwnBridge);
  return hasOwnNetworks && !ports?.length && !writesToNode;
}

const isPostgres = ({ program, image }: Container): boolean =>
  program === 'postgres' || POSTGRES_IMAGES.includes(imageNameOf(image));

const isRedis = ({ image, exposedPorts }: Container): boolean =>
  REDIS_IMAGES.includes(imageNameOf(image)) || Boolean(exposedPorts?.includes(REDIS_PORT));

/** Whether the program is known to confirm writes that it has only in memory. */
export const buffersInMemory = (container: Container): boolean =>
  isRedis(container) || OTHER_MEMORY_IMAGES.includes(imageNameOf(container.image));

/**
 * Makes Redis write its data to disk, unless it logs each write anyway. It prints `saved` if its files
 * are then complete. The password is the one in the server's command, or that of the usual variable.
 */
const SAVE_REDIS_SCRIPT = `
cli=$(command -v redis-cli || command -v valkey-cli || command -v keydb-cli) || exit 1
if [ "$("$cli" ping)" != PONG ]; then export REDISCLI_AUTH="\${COVEY_PASSWORD:-$REDIS_PASSWORD}"; fi
case $("$cli" info persistence) in
  *aof_enabled:1*) echo saved ;;
  *) [ -n "$("$cli" config get save | sed -n 2p)" ] && [ "$("$cli" save)" = OK ] && echo saved ;;
esac`;

/**
 * Returns whether a snapshot that is taken now has all the writes that the container has confirmed.
 * That is assumed for every program except the stores that are known to buffer in memory.
 */
export async function persistConfirmedWrites(
  engine: Pick<Engine, 'exec' | 'commandOf'>,
  container: Container,
  signal: AbortSignal,
): Promise<boolean> {
  if (!isRedis(container)) return !buffersInMemory(container);
  const command = await engine.commandOf(container.id, { signal });
  const index = command.indexOf('--requirepass');
  const password = (index < 0 ? undefined : command[index + 1]) ?? '';
  const argv = ['sh', '-c', SAVE_REDIS_SCRIPT];
  const output = await outputOf(engine, container, argv, signal, [`COVEY_PASSWORD=${password}`]);
  return output?.trim() === 'saved';
}

/** Each transaction that writes advances the counter when it ends. A busy session may still commit one. */
const TRANSACTION_COUNTER_SQL = `
select txid_current_snapshot() where not exists (
  select from pg_stat_activity
  where pid <> pg_backend_pid() and datname is not null and state is distinct from 'idle')`;

/** Debian's `psql` is a slow Perl wrapper. The real program is next to the server. */
const QUERY_SCRIPT = `
server=$(command -v postgres) && PATH=\${server%/*}:$PATH
PGPASSWORD=$POSTGRES_PASSWORD exec psql -XAtw -U "\${POSTGRES_USER:-postgres}" -c "$0" postgres`;

/** Requests are held meanwhile. */
const QUERY_TIMEOUT_MS = 2_000;

/**
 * Returns the transaction counters of the idle PostgreSQL servers among the containers, by container ID.
 * If two readings are equal, nothing was written between them, although a checkpoint may have changed files.
 */
export async function readTransactionCounters(
  engine: Pick<Engine, 'exec'>,
  containers: readonly Container[],
  stepSignal: AbortSignal,
): Promise<Record<string, string>> {
  const signal = AbortSignal.any([stepSignal, timeoutSignal(QUERY_TIMEOUT_MS)]);
  const argv = ['sh', '-c', QUERY_SCRIPT, TRANSACTION_COUNTER_SQL];
  const entries = containers.filter(isPostgres).map(async (container) => {
    const output = await outputOf(engine, container, argv, signal).catch(() => {
      stepSignal.throwIfAborted();
      return undefined; // A slow query must not fail the deploy. The database then counts as changed.
    });
    const counter = output?.trim() ?? '';
    return /^\d+:\d+:$/.test(counter) ? [[container.id, counter] as const] : [];
  });
  return Object.fromEntries((await Promise.all(entries)).flat());
}
