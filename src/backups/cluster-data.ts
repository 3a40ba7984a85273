import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import {
  APP_PREFIX,
  BACKUP_STORE_KEY,
  FOLLOW_PREFIX,
  LEFT_PREFIX,
  LOGIN_PREFIX,
  MAINTENANCE_MARK,
  MAINTENANCE_PREFIX,
  SECRET_PREFIX,
  SWARM_PREFIX,
  TOKEN_PREFIX,
  USER_PREFIX,
} from '../app/keys.ts';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { asCoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { problemText } from '../lib/problem.ts';
import { type Place, pathOf } from '../secrets/cipher.ts';
import { placeOf } from '../secrets/kept.ts';
import type { Vault } from '../secrets/vault.ts';
import { keyedLock } from '../volumes/keyed-lock.ts';
import type { Doubt } from './backup.ts';
import { inMemory } from './in-memory.ts';
import type { Restic } from './restic.ts';
import { createRetention } from './retention.ts';
import { type BackupStore, consulDataTag, OWN } from './store.ts';

/** What Consul alone has, as it is there; secrets are another thing. */
const KEPT = [
  ...[APP_PREFIX, MAINTENANCE_PREFIX, SWARM_PREFIX, FOLLOW_PREFIX],
  ...[LOGIN_PREFIX, USER_PREFIX, TOKEN_PREFIX, LEFT_PREFIX, BACKUP_STORE_KEY],
];

/** The file `cluster.json` of such a backup. */
const fileSchema = z.object({
  version: z.literal(1),
  entries: z.array(z.object({ key: z.string(), value: z.string() })),
});

const sessionSchema = z.looseObject({ session: z.looseObject({}) });

export interface ClusterData {
  /** Keys of Consul with their values. */
  entries: readonly { key: string; value: string }[];
  secrets: readonly { place: Place; value: Buffer }[];
}

/** A backup of Consul's data. */
export interface ClusterBackup {
  id: string;
  /** In unix milliseconds. */
  at: number;
  node: string;
}

/**
 * The backups of what Consul alone has. Restic alone shows them so, below a tag that no app has:
 *
 *     cluster.json            records, users, tokens, what apps follow, maintenance, ...
 *     secrets/APP/OWNER/NAME  each secret's value; of operators OWNER is `-`
 */
export interface ClusterBackups {
  /** Changes with what a backup would have. */
  digest(signal: AbortSignal): Promise<string>;
  /** `warnings`: what could not be read, and is not in it. Errors: those of restic's driver. */
  save(signal: AbortSignal): Promise<ClusterBackup & { digest: string; warnings: string[] }>;
  /** Oldest first. */
  list(signal: AbortSignal): Promise<ClusterBackup[]>;
  load(id: string, signal: AbortSignal): Promise<ClusterData>;
}

export function createClusterBackups(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'list'>;
  vault: Pick<Vault, 'find' | 'open'>;
  restic: Restic;
  where: Pick<BackupStore, 'open'>;
  /** A folder in memory, since secrets pass through it. */
  memory: string;
  doubt: Doubt;
}): ClusterBackups {
  const { node, kv, vault, restic, where, memory } = deps;
  const inTurn = keyedLock();
  const retention = createRetention(deps);

  async function read(signal: AbortSignal): Promise<{ entries: KvEntry[]; sealed: KvEntry[] }> {
    const list = async (prefix: string) => kv.list(prefix, { signal, consistent: true });
    const found = (await Promise.all(KEPT.map(list))).flat();
    const sealed = (await list(SECRET_PREFIX)).filter(({ key }) => placeOf(key).app !== OWN);
    return { entries: found.filter((entry) => entry.key !== MAINTENANCE_MARK && !isSession(entry)), sealed };
  }

  const digestOf = ({ entries, sealed }: Awaited<ReturnType<typeof read>>): string => {
    const all = [...entries, ...sealed].map(({ key, value }) => [key, value]);
    return createHash('sha256').update(JSON.stringify(all)).digest('hex');
  };

  /** One whose key is lost must not keep all others from being safe. */
  async function writeSecrets(folder: string, sealed: readonly KvEntry[], signal: AbortSignal) {
    const warnings: string[] = [];
    for (const { key } of sealed) {
      const place = placeOf(key);
      try {
        const kept = await vault.find(place, signal);
        if (kept === undefined) continue; // removed meanwhile
        const file = join(folder, 'secrets', pathOf(place));
        await mkdir(dirname(file), { recursive: true });
        await writeFile(file, await vault.open(place, kept, signal), { mode: 0o600 });
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code !== 'invalid') throw thrown;
        warnings.push(`The secret ${place.name} of ${place.app} is not in the backup: ${message}`);
      }
    }
    return warnings;
  }

  const list: ClusterBackups['list'] = async (signal) => {
    const { settings, repository } = await where.open(signal);
    const all = await restic.list(repository, signal, consulDataTag(settings));
    return all.map(({ id, at, host }) => ({ id, at, node: host }));
  };

  const save: ClusterBackups['save'] = (signal) =>
    inMemory({ node, memory, name: OWN }, async (folder) => {
      const { settings, repository } = await where.open(signal);
      const { entries, sealed } = await read(signal);
      const kept = entries.map(({ key, value }) => ({ key, value }));
      const text = JSON.stringify({ version: 1, entries: kept }, null, 2);
      await writeFile(join(folder, 'cluster.json'), `${text}\n`, { mode: 0o600 });
      await mkdir(join(folder, 'secrets'));
      const warnings = await writeSecrets(folder, sealed, signal);
      const at = Date.now();
      const what = { folder, paths: ['cluster.json', 'secrets'], host: node, at, limit: settings.limit };
      const { id } = await restic.save(repository, { ...what, tags: [consulDataTag(settings)] }, { signal });
      warnings.push(...(await retention.afterBackup(OWN, signal)).map(problemText));
      return { id, at, node, digest: digestOf({ entries, sealed }), warnings };
    });

  const load: ClusterBackups['load'] = (id, signal) =>
    inMemory({ node, memory, name: OWN }, async (folder) => {
      const { repository } = await where.open(signal);
      const include = ['/cluster.json', '/secrets'];
      await restic.load(repository, { id, include, into: folder }, { signal });
      const { entries } = fileSchema.parse(JSON.parse(await readFile(join(folder, 'cluster.json'), 'utf8')));
      const root = join(folder, 'secrets');
      const files = await readdir(root, { recursive: true, withFileTypes: true });
      const paths = files.flatMap((file) => (file.isFile() ? [join(file.parentPath, file.name)] : []));
      const secrets = paths.map(async (path) => ({
        place: placeOf(`${SECRET_PREFIX}${path.slice(root.length + 1)}`),
        value: await readFile(path),
      }));
      return { entries, secrets: await Promise.all(secrets) };
    });

  return {
    digest: async (signal) => digestOf(await read(signal)),
    save: (signal) => inTurn('', () => retention.retryIfFull(OWN, () => save(signal), { signal }), signal),
    list,
    load: (id, signal) => inTurn('', () => load(id, signal), signal),
  };
}

/** Somebody's login in a browser, which is not worth a backup. */
function isSession({ key, value }: KvEntry): boolean {
  return key.startsWith(TOKEN_PREFIX) && readJson(value, sessionSchema) !== undefined;
}
