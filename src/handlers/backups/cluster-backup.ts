import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { parseToken, parseUser } from '../../access/people.ts';
import { type Follow, formatFollow, parseFollow } from '../../app/follow.ts';
import { currentNameOf, formerNamesEntries } from '../../app/former-names.ts';
import { formatHours } from '../../app/hours.ts';
import {
  APP_PREFIX,
  BACKUP_STORE_KEY,
  BASE_DOMAIN_KEY,
  CLUSTER_APP_NAME,
  FAILOVER_TEST_PREFIX,
  FOLLOW_PREFIX,
  FORMER_NAMES_PREFIX,
  FORMER_OWNER_PREFIX,
  LOGIN_PREFIX,
  MAINTENANCE_PREFIX,
  SWARM_PREFIX,
  TOKEN_PREFIX,
  USER_PREFIX,
} from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ClusterPart } from '../../generated/covey/v1/ClusterPart.ts';
import { formatDuration } from '../../lib/durations.ts';
import { asCoveyError, CoveyError, unlessInvalid } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { backupsUntil } from './backup.ts';
import { recordBackupOutcome } from './backup-state.ts';
import type { BackupDeps } from './catalog.ts';
import type { ClusterBackup, ClusterData } from './contents/cluster-data.ts';
import { type BackupStoreSettings, parseBackupStoreSettings } from './store/store.ts';
import { formerNamesIn, loadRenames } from './stored-backups.ts';

const PER_APP_PREFIXES = [APP_PREFIX, FOLLOW_PREFIX, MAINTENANCE_PREFIX, FAILOVER_TEST_PREFIX];

type ClusterDeps = Pick<BackupDeps, 'backups' | 'kv' | 'vault' | 'logger'>;

export function backupClusterHandler(deps: ClusterDeps): RpcHandlers['Cluster']['BackupCluster'] {
  return async (_, { signal }) => {
    const { id, at, warnings } = await backUpCluster(deps, signal);
    return { id, at, warnings };
  };
}

/** Backs up the data that exists only in Consul, and records the outcome for `covey status`. */
export async function backUpCluster(
  { backups, kv }: Pick<ClusterDeps, 'backups' | 'kv'>,
  signal: AbortSignal,
): ReturnType<BackupDeps['backups']['own']['save']> {
  try {
    const saved = await backups.own.save(signal);
    await recordBackupOutcome(kv, CLUSTER_APP_NAME, saved);
    return saved;
  } catch (thrown) {
    if (!signal.aborted)
      await recordBackupOutcome(kv, CLUSTER_APP_NAME, { error: asCoveyError(thrown).message }).catch(
        () => undefined, // the original error is thrown instead
      );
    throw thrown;
  }
}

/** One item of a backup, such as a user or a secret, with the function that restores it. */
export interface RestorablePart extends ClusterPart {
  kind: string;
  name: string;
  /** Returns false if the item has changed in the cluster since it was compared. */
  restore(signal: AbortSignal): Promise<boolean>;
}

/** Returns the settings of `covey cluster config` in a backup that are missing from the cluster or differ. */
export type ListSettingParts = (
  data: ClusterData,
  by: string,
  signal: AbortSignal,
) => Promise<RestorablePart[]>;

/**
 * Handles `RestoreCluster`, which restores the items that are missing from the cluster and, with
 * `overwrite`, those that differ. Each item is restored atomically, so repeating an interrupted
 * restore resumes it.
 */
export function restoreClusterHandler(
  deps: ClusterDeps,
  listSettingParts: ListSettingParts,
): RpcHandlers['Cluster']['RestoreCluster'] {
  return async ({ at, id, overwrite, planOnly }, { signal, caller }) => {
    const backup = await selectClusterBackup(deps, { at, id }, signal);
    const saved = await deps.backups.own.load(backup.id, signal);
    const data = await withCurrentAppNames(deps.kv, { ...saved, at: backup.at }, signal);
    const parts = [
      ...(await keyParts(deps, data, signal)),
      ...(await testScheduleParts(deps, data, signal)),
      ...(await listSettingParts(data, caller.name, signal)),
      ...(await secretParts(deps, data, caller.name, signal)),
      ...(await scheduleParts(deps, data, caller.name, signal)),
    ];
    const warnings: string[] = [];
    for (const { kind, name, differs, restore } of planOnly ? [] : parts) {
      if (differs && !overwrite) continue;
      try {
        if (!(await restore(signal)))
          warnings.push(`Skipped ${kind} ${name}: it was changed during the restore.`);
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (signal.aborted || code === 'unavailable') throw thrown;
        warnings.push(`Cannot restore ${kind} ${name}: ${message}`);
      }
    }
    if (!planOnly)
      deps.logger.info({ by: caller.name, of: backup.at }, "Restored Consul's data from a backup");
    const reported = parts.map(({ restore: _, ...part }) => part);
    return { ...backup, parts: [...reported, ...(await missingAppParts(deps, data, signal))], warnings };
  };
}

/** Returns the backup with the given ID, or else the newest one up to `at`. Errors: `not-found`. */
async function selectClusterBackup(
  { backups }: Pick<BackupDeps, 'backups'>,
  { at, id }: { at: string; id: string },
  signal: AbortSignal,
): Promise<ClusterBackup> {
  const all = await backups.own.list(signal);
  const found = id === '' ? backupsUntil(all, at).at(-1) : all.find((each) => each.id === id);
  if (found) return found;
  const [first] = all;
  throw new CoveyError('not-found', "There is no such backup of Consul's data.", {
    hint: first
      ? `The oldest backup is from ${new Date(first.at).toISOString()}.`
      : 'Run `covey backup create --consul` to create one, or schedule backups with `covey backup store --every 1d`.',
  });
}

/** The keys that are restored verbatim. `describe` returns the text that the plan shows for one. */
const RESTORED_KEY_KINDS: readonly (readonly [
  kind: string,
  prefix: string,
  describe?: (name: string, value: string) => string,
])[] = [
  // Before the users: a restored name without its binding could be claimed by any account.
  ['login', LOGIN_PREFIX],
  ['user', USER_PREFIX, (name, value) => describeUser(parseUser(name, value))],
  ['token', TOKEN_PREFIX, (name, value) => describeToken(parseToken(name, value))],
  ['follow', FOLLOW_PREFIX],
  ['maintenance', MAINTENANCE_PREFIX],
  ['name', FORMER_OWNER_PREFIX, (_, value) => value || 'the operators'],
  ['rename', FORMER_NAMES_PREFIX],
  ['swarm', SWARM_PREFIX],
  ['setting', BASE_DOMAIN_KEY, (_, value) => value],
];

const describeUser = ({ role, blocked, removed }: ReturnType<typeof parseUser>): string =>
  removed ? 'removed' : `${role}${blocked ? ', blocked' : ''}`;

const describeToken = ({ user, note }: ReturnType<typeof parseToken>): string =>
  `${user}${note && `, ${note}`}`;

async function keyParts(
  { kv, vault }: ClusterDeps,
  data: ClusterData,
  signal: AbortSignal,
): Promise<RestorablePart[]> {
  const parts: RestorablePart[] = [];
  for (const [kind, prefix, describe] of RESTORED_KEY_KINDS) {
    const existing = await kv.list(prefix, { signal, consistent: true });
    for (const entry of data.entries.filter(({ key }) => key.startsWith(prefix))) {
      const { key } = entry;
      // A single key is named after its last part.
      const name = key.slice(prefix.length) || posix.basename(key);
      const current = existing.find((each) => each.key === key);
      if (current && isSame(current.value, entry.value)) continue;
      if (kind === 'token' && isTokenExpired(name, entry.value)) continue;
      const restore = async () => {
        const value =
          kind === 'follow' ? await withoutUnusableWebhook(vault, name, entry.value, signal) : entry.value;
        return (await kv.cas(key, value, current?.modifyIndex ?? 0, signal)) !== undefined;
      };
      // An unreadable value is restored as it is, and the peers then report it.
      const description = describe && unlessInvalid(() => describe(name, entry.value));
      parts.push({ kind, name, differs: current !== undefined, about: description ?? '', restore });
    }
  }
  return parts;
}

/** The fields of `covey/failover-tests/APP` that do not describe the replica of the old cluster. */
const testScheduleSchema = z.object({
  created_at: z.number().nullish(),
  schedule: z.looseObject({ every: z.number() }),
});

/** Returns the schedules of failover tests, for the apps of which this cluster knows no test. */
async function testScheduleParts(
  { kv }: ClusterDeps,
  { entries }: ClusterData,
  signal: AbortSignal,
): Promise<RestorablePart[]> {
  const existing = await kv.list(FAILOVER_TEST_PREFIX, { signal, consistent: true });
  return entries.flatMap(({ key, value }) => {
    const saved = key.startsWith(FAILOVER_TEST_PREFIX) ? readJson(value, testScheduleSchema) : undefined;
    if (saved === undefined || existing.some((each) => each.key === key)) return [];
    const restore = async () => (await kv.cas(key, JSON.stringify(saved), 0, signal)) !== undefined;
    const about = `every ${formatDuration(saved.schedule.every)}`;
    return {
      kind: 'failover-test',
      name: key.slice(FAILOVER_TEST_PREFIX.length),
      differs: false,
      about,
      restore,
    };
  });
}

function isSame(one: string, other: string): boolean {
  try {
    return one === other || isDeepStrictEqual(JSON.parse(one), JSON.parse(other));
  } catch {
    return false; // plain text or invalid JSON, and the strings differ
  }
}

const isTokenExpired = (id: string, value: string): boolean => {
  const until = unlessInvalid(() => parseToken(id, value).until ?? '') ?? '';
  return until !== '' && Date.parse(until) <= Date.now();
};

/**
 * Returns an app's follow state, without its webhook if this cluster lacks the key from which the
 * webhook's secret is derived. A new cluster never has that key.
 */
async function withoutUnusableWebhook(
  vault: Pick<BackupDeps['vault'], 'derive'>,
  app: string,
  value: string,
  signal: AbortSignal,
): Promise<string> {
  const { webhook, ...follow } = unlessInvalid(() => parseFollow(app, value)) ?? {};
  if (webhook === undefined) return value;
  try {
    await vault.derive('', webhook.key, signal);
    return value;
  } catch (thrown) {
    if (signal.aborted) throw thrown;
    return formatFollow(follow as Follow);
  }
}

async function secretParts(
  { vault }: ClusterDeps,
  { secrets }: ClusterData,
  by: string,
  signal: AbortSignal,
): Promise<RestorablePart[]> {
  const parts: RestorablePart[] = [];
  for (const { place, value } of secrets) {
    if (place.app === CLUSTER_APP_NAME) continue; // restored with its setting
    const stored = await vault.find(place, signal);
    // A secret whose encryption key is lost is treated as a different value.
    const current = stored && (await vault.open(place, stored, signal).catch(() => signal.throwIfAborted()));
    if (current?.equals(value)) continue;
    const { app, owner, name } = place;
    const restore = async () => {
      const latest = await vault.find(place, signal);
      if (latest?.changed !== stored?.changed) return false;
      await vault.set(place, value, `${by}: restore`, signal);
      return true;
    };
    const about = owner ? `owned by the tenant ${owner}` : '';
    parts.push({
      kind: 'secret',
      name: `${app} ${name}`,
      differs: stored !== undefined,
      about,
      restore,
    });
  }
  return parts;
}

/** Returns the item for the backup schedule and retention. The store's location is not restored. */
async function scheduleParts(
  { backups }: ClusterDeps,
  { entries }: ClusterData,
  by: string,
  signal: AbortSignal,
): Promise<RestorablePart[]> {
  const entry = entries.find(({ key }) => key === BACKUP_STORE_KEY);
  const current = await backups.find(signal);
  if (entry === undefined || current === undefined) return [];
  const backedUp = parseBackupStoreSettings(entry.value);
  const scheduleOf = ({ every, prove, keep, limit, hours }: BackupStoreSettings) => ({
    every,
    prove,
    keep,
    limit,
    hours: hours ?? null,
  });
  if (isDeepStrictEqual(scheduleOf(current), scheduleOf(backedUp))) return [];
  const restore = async () => {
    const unchanged = { url: '', password: '', credentials: {}, adopt: false };
    await backups.set({ ...unchanged, ...scheduleOf(backedUp) }, by, signal);
    return true;
  };
  const hours = backedUp.hours ? ` in ${formatHours(backedUp.hours)}` : '';
  const about = `every ${backedUp.every}${hours}, keep ${backedUp.keep}`;
  // A schedule that is still `off` is treated as missing, not as different.
  return [{ kind: 'backups', name: 'schedule', differs: current.every !== 'off', about, restore }];
}

/**
 * Lists the apps that are missing from the cluster. Their records are not restored here, because
 * that would create apps without their data.
 */
async function missingAppParts(
  { kv }: Pick<ClusterContext, 'kv'>,
  { entries }: ClusterData,
  signal: AbortSignal,
): Promise<ClusterPart[]> {
  const existing = new Set((await kv.list(APP_PREFIX, { signal, consistent: true })).map(({ key }) => key));
  const lost = entries.filter(({ key }) => key.startsWith(APP_PREFIX) && !existing.has(key));
  const about = 'restore it with `covey backup restore --all`';
  return lost.map(({ key }) => ({ kind: 'app', name: key.slice(APP_PREFIX.length), differs: false, about }));
}

/**
 * Adapts a backup of Consul's data to renames. The keys and secrets of an app that was renamed since
 * get its current name. A missing app's former names become an entry of their own, because its record
 * is not restored and its backups may all have a former name.
 */
async function withCurrentAppNames(
  kv: Pick<Kv, 'list'>,
  { entries, secrets, at }: ClusterData & { at: number },
  signal: AbortSignal,
): Promise<ClusterData> {
  const renames = await loadRenames(kv, signal);
  const currentName = (app: string) => currentNameOf(app, at, renames);
  const currentKey = (key: string) => {
    const prefix = PER_APP_PREFIXES.find((each) => key.startsWith(each));
    return prefix === undefined ? key : `${prefix}${currentName(key.slice(prefix.length))}`;
  };
  const existing = new Set((await kv.list(APP_PREFIX, { signal, consistent: true })).map(({ key }) => key));
  const formerNames = entries
    .filter(({ key }) => key.startsWith(APP_PREFIX) && !existing.has(currentKey(key)))
    .flatMap((entry) => formerNamesEntries(entry.key.slice(APP_PREFIX.length), formerNamesIn(entry)));
  return {
    entries: [...entries.map(({ key, value }) => ({ key: currentKey(key), value })), ...formerNames],
    secrets: secrets.map(({ place, value }) => ({ place: { ...place, app: currentName(place.app) }, value })),
  };
}
