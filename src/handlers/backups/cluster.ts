import { isDeepStrictEqual } from 'node:util';
import { parseToken, parseUser } from '../../access/people.ts';
import { type Follow, formatFollow, parseFollow } from '../../app/follow.ts';
import { formatHours } from '../../app/hours.ts';
import {
  APP_PREFIX,
  BACKUP_STORE_KEY,
  FOLLOW_PREFIX,
  LEFT_PREFIX,
  LOGIN_PREFIX,
  MAINTENANCE_PREFIX,
  SWARM_PREFIX,
  TOKEN_PREFIX,
  USER_PREFIX,
} from '../../app/keys.ts';
import { backupsUntil } from '../../backups/backup.ts';
import type { ClusterBackup, ClusterData } from '../../backups/cluster-data.ts';
import { noteBackup } from '../../backups/last.ts';
import { OWN, parseSettings, type StoreSettings } from '../../backups/store.ts';
import type { ClusterPart } from '../../generated/covey/v1/ClusterPart.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';

type ClusterDeps = Pick<Deps, 'backups' | 'kv' | 'vault' | 'logger'>;

export function backupCluster(deps: ClusterDeps): Handlers['Cluster']['BackupCluster'] {
  return async (_, { signal }) => {
    const { id, at, warnings } = await backUpCluster(deps, signal);
    return { id, at, warnings };
  };
}

/** Sends what Consul alone has, and notes how that went for `covey status`. */
export async function backUpCluster(
  { backups, kv }: Pick<ClusterDeps, 'backups' | 'kv'>,
  signal: AbortSignal,
): ReturnType<Deps['backups']['own']['save']> {
  try {
    const saved = await backups.own.save(signal);
    await noteBackup(kv, OWN, saved);
    return saved;
  } catch (thrown) {
    if (!signal.aborted)
      await noteBackup(kv, OWN, { error: asCoveyError(thrown).message }).catch(
        () => undefined, // what went wrong first is thrown
      );
    throw thrown;
  }
}

/** What a backup has of one thing, and how it comes back. */
interface Part extends ClusterPart {
  kind: string;
  name: string;
  /** False: somebody has changed it since it was compared. */
  bring(signal: AbortSignal): Promise<boolean>;
}

/**
 * Brings back what the cluster lacks, and by `overwrite` what it has otherwise. Each thing comes
 * whole or not at all; the same again goes on where it broke off.
 */
export function restoreCluster(deps: ClusterDeps): Handlers['Cluster']['RestoreCluster'] {
  return async ({ at, id, overwrite, planOnly }, { signal, caller }) => {
    const backup = await chosen(deps, { at, id }, signal);
    const data = await deps.backups.own.load(backup.id, signal);
    const parts = [
      ...(await keptParts(deps, data, signal)),
      ...(await secretParts(deps, data, caller.name, signal)),
      ...(await storeParts(deps, data, caller.name, signal)),
    ];
    const warnings: string[] = [];
    for (const { kind, name, differs, bring } of planOnly ? [] : parts) {
      if (differs && !overwrite) continue;
      try {
        if (!(await bring(signal)))
          warnings.push(`Skipped ${kind} ${name}: it was changed during the restore.`);
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (signal.aborted || code === 'unavailable') throw thrown;
        warnings.push(`Cannot restore ${kind} ${name}: ${message}`);
      }
    }
    if (!planOnly)
      deps.logger.info({ by: caller.name, of: backup.at }, "Restored Consul's data from a backup");
    const told = parts.map(({ bring: _, ...part }) => part);
    return { ...backup, parts: [...told, ...(await lostApps(deps, data, signal))], warnings };
  };
}

/** Errors: `not-found`. */
async function chosen(
  { backups }: Pick<Deps, 'backups'>,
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
      : 'Run `covey backup --consul` to create one, or schedule backups with `covey backup-store --every 1d`.',
  });
}

/** What comes back as it was. What there is to know of it is for the plan. */
const KINDS: readonly (readonly [
  kind: string,
  prefix: string,
  about?: (name: string, value: string) => string,
])[] = [
  // Before the users: a restored name without its binding could be claimed by any account.
  ['login', LOGIN_PREFIX],
  ['user', USER_PREFIX, (name, value) => roleOf(parseUser(name, value))],
  ['token', TOKEN_PREFIX, (name, value) => ownerOf(parseToken(name, value))],
  ['follow', FOLLOW_PREFIX],
  ['maintenance', MAINTENANCE_PREFIX],
  ['name', LEFT_PREFIX, (_, value) => value || 'the operators'],
  ['swarm', SWARM_PREFIX],
];

const roleOf = ({ role, blocked, removed }: ReturnType<typeof parseUser>): string =>
  removed ? 'removed' : `${role}${blocked ? ', blocked' : ''}`;

const ownerOf = ({ user, note }: ReturnType<typeof parseToken>): string => `${user}${note && `, ${note}`}`;

async function keptParts(
  { kv, vault }: ClusterDeps,
  data: ClusterData,
  signal: AbortSignal,
): Promise<Part[]> {
  const parts: Part[] = [];
  for (const [kind, prefix, about] of KINDS) {
    const there = await kv.list(prefix, { signal, consistent: true });
    for (const entry of data.entries.filter(({ key }) => key.startsWith(prefix))) {
      const { key } = entry;
      const name = key.slice(prefix.length);
      const now = there.find((each) => each.key === key);
      if (now && isSame(now.value, entry.value)) continue;
      if (kind === 'token' && isOver(name, entry.value)) continue;
      const bring = async () => {
        const value = kind === 'follow' ? await followable(vault, name, entry.value, signal) : entry.value;
        return (await kv.cas(key, value, now?.modifyIndex ?? 0, signal)) !== undefined;
      };
      const told = about && ifReadable(() => about(name, entry.value));
      parts.push({ kind, name, differs: now !== undefined, about: told ?? '', bring });
    }
  }
  return parts;
}

function isSame(one: string, other: string): boolean {
  try {
    return one === other || isDeepStrictEqual(JSON.parse(one), JSON.parse(other));
  } catch {
    return false; // plain text, or what nobody can read
  }
}

const isOver = (id: string, value: string): boolean => {
  const until = ifReadable(() => parseToken(id, value).until ?? '') ?? '';
  return until !== '' && Date.parse(until) <= Date.now();
};

/** Undefined for what can't be read: it comes as it is, and peers say what is wrong with it. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined; // as it says above
  }
}

/** The secret of a webhook is made of a key that a new cluster does not have. */
async function followable(
  vault: Pick<Deps['vault'], 'derive'>,
  app: string,
  value: string,
  signal: AbortSignal,
): Promise<string> {
  const { webhook, ...follow } = ifReadable(() => parseFollow(app, value)) ?? {};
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
): Promise<Part[]> {
  const parts: Part[] = [];
  for (const { place, value } of secrets) {
    const kept = await vault.find(place, signal);
    // What is encrypted by a key that is lost is as good as another value.
    const now = kept && (await vault.open(place, kept, signal).catch(() => signal.throwIfAborted()));
    if (now?.equals(value)) continue;
    const { app, owner, name } = place;
    const bring = async () => {
      const then = await vault.find(place, signal);
      if (then?.changed !== kept?.changed) return false;
      await vault.set(place, value, `${by}: restore`, signal);
      return true;
    };
    const about = owner ? `owned by the tenant ${owner}` : '';
    parts.push({ kind: 'secret', name: `${app} ${name}`, differs: kept !== undefined, about, bring });
  }
  return parts;
}

/** How often backups are made, and for how long they stay; the place is the one that is set. */
async function storeParts(
  { backups }: ClusterDeps,
  { entries }: ClusterData,
  by: string,
  signal: AbortSignal,
): Promise<Part[]> {
  const entry = entries.find(({ key }) => key === BACKUP_STORE_KEY);
  const now = await backups.find(signal);
  if (entry === undefined || now === undefined) return [];
  const then = parseSettings(entry.value);
  const timesOf = ({ every, prove, keep, limit, hours }: StoreSettings) => ({
    every,
    prove,
    keep,
    limit,
    hours: hours ?? null,
  });
  if (isDeepStrictEqual(timesOf(now), timesOf(then))) return [];
  const bring = async () => {
    const same = { url: '', password: '', credentials: {}, adopt: false };
    await backups.set({ ...same, ...timesOf(then) }, by, signal);
    return true;
  };
  const hours = then.hours ? ` in ${formatHours(then.hours)}` : '';
  const about = `every ${then.every}${hours}, keep ${then.keep}`;
  // Nobody has said how often yet.
  return [{ kind: 'backups', name: 'schedule', differs: now.every !== 'off', about, bring }];
}

/** A record without its app would be one whose data is lost. */
async function lostApps(
  { kv }: Pick<Deps, 'kv'>,
  { entries }: ClusterData,
  signal: AbortSignal,
): Promise<ClusterPart[]> {
  const there = new Set((await kv.list(APP_PREFIX, { signal, consistent: true })).map(({ key }) => key));
  const lost = entries.filter(({ key }) => key.startsWith(APP_PREFIX) && !there.has(key));
  const about = 'restore it with `covey restore --all --from-backup`';
  return lost.map(({ key }) => ({ kind: 'app', name: key.slice(APP_PREFIX.length), differs: false, about }));
}
