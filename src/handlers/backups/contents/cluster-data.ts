import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import {
  APP_PREFIX,
  BACKUP_STORE_KEY,
  BASE_DOMAIN_KEY,
  CLUSTER_APP_NAME,
  CLUSTER_SETTINGS_KEY,
  FAILOVER_TEST_PREFIX,
  FOLLOW_PREFIX,
  FORMER_NAMES_PREFIX,
  FORMER_OWNER_PREFIX,
  LOGIN_PREFIX,
  MAINTENANCE_MARK,
  MAINTENANCE_PREFIX,
  SECRET_PREFIX,
  SETTING_SECRET_PREFIX,
  SWARM_PREFIX,
  TOKEN_PREFIX,
  USER_PREFIX,
} from '../../../app/keys.ts';
import type { Kv, KvEntry } from '../../../consul/kv.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { readJson } from '../../../lib/json.ts';
import { problemText } from '../../../lib/problem.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { type SecretId, secretIdOf, secretPathOf, type Vault } from '../../secrets/index.ts';
import type { BackupClockCheck } from '../backup.ts';
import type { Restic } from '../restic/restic.ts';
import { createBackupRetention } from '../store/retention.ts';
import { type BackupStore, clusterTag, consulDataTag } from '../store/store.ts';
import { assertWriter } from '../store/writer.ts';
import { withMemoryDirectory } from './in-memory.ts';

/**
 * The keys and prefixes that exist only in Consul and are backed up verbatim. Secrets are separate.
 */
const BACKED_UP_PREFIXES = [
  ...[APP_PREFIX, MAINTENANCE_PREFIX, SWARM_PREFIX, FOLLOW_PREFIX, FORMER_NAMES_PREFIX],
  ...[LOGIN_PREFIX, USER_PREFIX, TOKEN_PREFIX, FORMER_OWNER_PREFIX, BACKUP_STORE_KEY, BASE_DOMAIN_KEY],
  ...[CLUSTER_SETTINGS_KEY, FAILOVER_TEST_PREFIX],
];

/** The file `cluster.json` in a backup of Consul's data. */
const fileSchema = z.object({
  version: z.literal(1),
  entries: z.array(z.object({ key: z.string(), value: z.string() })),
});

const sessionSchema = z.looseObject({ session: z.looseObject({}) });

export interface ClusterData {
  /** Consul keys with their values. */
  entries: readonly { key: string; value: string }[];
  secrets: readonly { place: SecretId; value: Buffer }[];
}

/** A backup of Consul's data. */
export interface ClusterBackup {
  id: string;
  /** In unix milliseconds. */
  at: number;
  node: string;
}

/**
 * Backs up and restores the data that exists only in Consul. The restic snapshots have a tag that
 * no app has, and this layout:
 *
 *     cluster.json            records, users, tokens, follow settings, maintenance, ...
 *     secrets/APP/OWNER/NAME  the value of each secret; OWNER is `-` for the operators
 */
export interface ClusterBackups {
  /** Returns a hash that changes whenever the content of a backup would change. */
  digest(signal: AbortSignal): Promise<string>;
  /**
   * Creates a backup. `warnings` include the secrets that were omitted because they are unreadable.
   * Errors: those of `Restic`.
   */
  save(signal: AbortSignal): Promise<ClusterBackup & { digest: string; warnings: string[] }>;
  /** Returns the backups, oldest first. */
  list(signal: AbortSignal): Promise<ClusterBackup[]>;
  load(id: string, signal: AbortSignal): Promise<ClusterData>;
}

export function createClusterBackups(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'list'>;
  vault: Pick<Vault, 'find' | 'open'>;
  restic: Restic;
  backupStore: Pick<BackupStore, 'open'>;
  /** A directory on an in-memory file system, because secrets are written to it. */
  memory: string;
  checkClock: BackupClockCheck;
}): ClusterBackups {
  const { node, kv, vault, restic, backupStore, memory } = deps;
  const locked = createKeyedLock();
  const retention = createBackupRetention(deps);

  async function read(signal: AbortSignal): Promise<{ entries: KvEntry[]; sealed: KvEntry[] }> {
    const list = async (prefix: string) => kv.list(prefix, { signal, consistent: true });
    const listed = (await Promise.all(BACKED_UP_PREFIXES.map(list))).flat();
    const sealed = (await list(SECRET_PREFIX)).filter(({ key }) => {
      const { app, name } = secretIdOf(key);
      return app !== CLUSTER_APP_NAME || name.startsWith(SETTING_SECRET_PREFIX);
    });
    return { entries: listed.filter((entry) => entry.key !== MAINTENANCE_MARK && !isSession(entry)), sealed };
  }

  const digestOf = ({ entries, sealed }: Awaited<ReturnType<typeof read>>): string => {
    const all = [...entries, ...sealed].map(({ key, value }) => [key, value]);
    return createHash('sha256').update(JSON.stringify(all)).digest('hex');
  };

  /**
   * Returns a warning for each unreadable secret, so that it does not block the backup of the
   * others.
   */
  async function writeSecrets(directory: string, sealed: readonly KvEntry[], signal: AbortSignal) {
    const warnings: string[] = [];
    for (const { key } of sealed) {
      const secretId = secretIdOf(key);
      try {
        const stored = await vault.find(secretId, signal);
        if (stored === undefined) continue; // removed concurrently
        const file = join(directory, 'secrets', secretPathOf(secretId));
        await mkdir(dirname(file), { recursive: true });
        await writeFile(file, await vault.open(secretId, stored, signal), { mode: 0o600 });
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code !== 'invalid') throw thrown;
        warnings.push(`The secret ${secretId.name} of ${secretId.app} is not in the backup: ${message}`);
      }
    }
    return warnings;
  }

  const list: ClusterBackups['list'] = async (signal) => {
    const { settings, repository } = await backupStore.open(signal);
    const all = await restic.list(repository, signal, consulDataTag(settings));
    return all.map(({ id, at, host }) => ({ id, at, node: host }));
  };

  const save: ClusterBackups['save'] = (signal) =>
    withMemoryDirectory({ node, memory, name: CLUSTER_APP_NAME }, async (directory) => {
      const { settings, repository } = await backupStore.open(signal);
      assertWriter(settings, await restic.list(repository, signal, clusterTag(settings)));
      const { entries, sealed } = await read(signal);
      const pairs = entries.map(({ key, value }) => ({ key, value }));
      const text = JSON.stringify({ version: 1, entries: pairs }, null, 2);
      await writeFile(join(directory, 'cluster.json'), `${text}\n`, { mode: 0o600 });
      await mkdir(join(directory, 'secrets'));
      const warnings = await writeSecrets(directory, sealed, signal);
      const at = Date.now();
      const source = {
        directory,
        paths: ['cluster.json', 'secrets'],
        host: node,
        at,
        limit: settings.limit,
      };
      const { id } = await restic.save(
        repository,
        { ...source, tags: [consulDataTag(settings)] },
        { signal },
      );
      warnings.push(...(await retention.afterBackup(CLUSTER_APP_NAME, signal)).map(problemText));
      return { id, at, node, digest: digestOf({ entries, sealed }), warnings };
    });

  const load: ClusterBackups['load'] = (id, signal) =>
    withMemoryDirectory({ node, memory, name: CLUSTER_APP_NAME }, async (directory) => {
      const { repository } = await backupStore.open(signal);
      const include = ['/cluster.json', '/secrets'];
      await restic.load(repository, { id, include, into: directory }, { signal });
      const { entries } = fileSchema.parse(
        JSON.parse(await readFile(join(directory, 'cluster.json'), 'utf8')),
      );
      const root = join(directory, 'secrets');
      const files = await readdir(root, { recursive: true, withFileTypes: true });
      const paths = files.flatMap((file) => (file.isFile() ? [join(file.parentPath, file.name)] : []));
      const secrets = paths.map(async (path) => ({
        place: secretIdOf(`${SECRET_PREFIX}${path.slice(root.length + 1)}`),
        value: await readFile(path),
      }));
      return { entries, secrets: await Promise.all(secrets) };
    });

  return {
    digest: async (signal) => digestOf(await read(signal)),
    save: (signal) =>
      locked('', () => retention.retryIfFull(CLUSTER_APP_NAME, () => save(signal), { signal }), signal),
    list,
    load: (id, signal) => locked('', () => load(id, signal), signal),
  };
}

/** Whether the entry is a browser session, which is not worth backing up. */
function isSession({ key, value }: KvEntry): boolean {
  return key.startsWith(TOKEN_PREFIX) && readJson(value, sessionSchema) !== undefined;
}
