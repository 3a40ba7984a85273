import { z } from 'zod';
import type { Hours } from '../../app/hours.ts';
import {
  APP_PREFIX,
  BACKUP_PREFIX,
  BACKUP_STORE_KEY,
  BACKUP_VERIFICATION_PREFIX,
  parseKeyValue,
} from '../../app/keys.ts';
import type { AppLifetime } from '../../app/lifetime.ts';
import { type NamedRecord, parseRecord } from '../../app/record.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { parseInterval } from '../../lib/durations.ts';
import { unlessInvalid } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { parseBackupStoreSettings } from './store/store.ts';
import { parseUpkeepTask, UPKEEP_TASKS, type UpkeepState, upkeepKey } from './store/upkeep-state.ts';
import { parseVerificationState, type VerificationState } from './verification/verification-state.ts';

/** The value of `covey/backups/APP`: the outcome of the app's most recent backups. */
const lastSchema = z.looseObject({
  /** The newest complete backup. `at` is the time of its data, in unix milliseconds. */
  good: z
    .looseObject({
      at: z.number(),
      node: z.string(),
      /** For a backup of Consul's data: the hash of its content. */
      digest: z.string().optional(),
    })
    .nullish(),
  /** The failed attempts since then: their number, and the time and error of the last one. */
  failed: z.looseObject({ tries: z.number(), at: z.number(), error: z.string() }).nullish(),
  /** When the first upload since the last good backup started, in unix milliseconds. */
  uploadStarted: z.number().nullish(),
});

export type LastBackups = z.output<typeof lastSchema>;

/** The state of all backups according to Consul, available without contacting the backup store. */
export interface BackupState {
  /** The interval between two backups of an app, in milliseconds, or 0 for manual backups only. */
  every: number;
  /** The hours in which scheduled backups may start. If undefined, they start at any time. */
  hours?: Hours | undefined;
  /**
   * The interval between two verifications, in milliseconds, or 0 for manual verifications only.
   */
  prove: number;
  /** When the settings were last changed, in unix milliseconds, or 0 if no store is configured. */
  since: number;
  /** When the retention pattern was last changed, in unix milliseconds. */
  keepChanged?: number | undefined;
  /** The store belongs to another cluster. Nothing is scheduled then. */
  readOnly?: boolean | undefined;
  /** The most recent backups, by app. */
  last: ReadonlyMap<string, LastBackups>;
  proofs: ReadonlyMap<string, VerificationState>;
  /** Results of the repository's check and prune; undefined if none ran, or no store is set. */
  upkeep?: UpkeepState | undefined;
}

/** The common prefix of all Consul keys that concern backups. */
export const BACKUP_KEYS_PREFIX = 'covey/backup';

/** Parses the entries under `BACKUP_KEYS_PREFIX`. An unreadable key is treated as missing. */
export function parseBackupState(entries: readonly KvEntry[]): BackupState {
  let [intervalMs, verifyIntervalMs, since] = [0, 0, 0];
  let hours: Hours | undefined;
  let keepChanged: number | undefined;
  let readOnly: boolean | undefined;
  let upkeep: UpkeepState | undefined;
  const last = new Map<string, LastBackups>();
  const verifications = new Map<string, VerificationState>();
  for (const { key, value } of entries) {
    const task = UPKEEP_TASKS.find((each) => key === upkeepKey(each));
    if (task) upkeep = { ...upkeep, [task]: parseUpkeepTask(value) };
    try {
      if (key === BACKUP_STORE_KEY) {
        const settings = parseBackupStoreSettings(value);
        [intervalMs, since] = [parseInterval(settings.every), settings.changed];
        hours = settings.hours ?? undefined;
        keepChanged = settings.keepChanged;
        readOnly = settings.readOnly;
        verifyIntervalMs = parseInterval(settings.prove);
      } else if (key.startsWith(BACKUP_PREFIX))
        last.set(key.slice(BACKUP_PREFIX.length), parseLast(key, value));
      else if (key.startsWith(BACKUP_VERIFICATION_PREFIX)) {
        const app = key.slice(BACKUP_VERIFICATION_PREFIX.length);
        verifications.set(app, parseVerificationState(app, value));
      }
    } catch {} // the next backup or verification rewrites its key; `covey backup store` reports bad settings
  }
  return {
    every: readOnly ? 0 : intervalMs,
    prove: readOnly ? 0 : verifyIntervalMs,
    readOnly,
    since,
    hours,
    keepChanged,
    last,
    proofs: verifications,
    upkeep: since === 0 ? undefined : upkeep,
  };
}

const parseLast = (key: string, value: string): LastBackups =>
  parseKeyValue(
    key,
    value,
    lastSchema,
    `Run \`docker exec covey-consul consul kv delete ${key}\` on a node. The next backup recreates the key.`,
  );

/** Returns the key of an app's job, which differs from that of an earlier app with the same name. */
export const appJobKey = (app: string, { created_at: createdAt }: AppLifetime): string =>
  createdAt ? `${app}@${createdAt}` : app;

/**
 * Returns whether another app has been created under the name of `existing`. An upload or a
 * verification holds no lock on the app, and its outcome must not become the new app's state.
 */
export async function isReplacedByNewApp(
  kv: Pick<Kv, 'get'>,
  { name, record }: NamedRecord,
): Promise<boolean> {
  const entry = await kv.get(`${APP_PREFIX}${name}`, { consistent: true });
  const current = entry && unlessInvalid(() => parseRecord(name, entry.value));
  return current !== undefined && current.created_at !== record.created_at;
}

/** Records the outcome of a backup. For Consul's data, `app` is `CLUSTER_APP_NAME`. */
export async function recordBackupOutcome(
  kv: Pick<Kv, 'get' | 'put'>,
  app: string,
  outcome: { at: number; node: string; digest?: string } | { error: string },
): Promise<void> {
  const key = `${BACKUP_PREFIX}${app}`;
  if ('at' in outcome) {
    const { at, node, digest } = outcome;
    await kv.put(key, JSON.stringify({ good: { at, node, digest } }));
    return;
  }
  const entry = await kv.get(key, { consistent: true });
  // An unreadable value is overwritten.
  const previous = entry && unlessInvalid(() => parseLast(key, entry.value));
  const failed = {
    tries: (previous?.failed?.tries ?? 0) + 1,
    at: Date.now(),
    error: singleLine(outcome.error),
  };
  await kv.put(key, JSON.stringify({ ...previous, failed }));
}

/** Records that the repository may contain data of an unfinished backup, until one succeeds. */
export async function recordUploadStart(kv: Pick<Kv, 'get' | 'put'>, app: string): Promise<void> {
  const key = `${BACKUP_PREFIX}${app}`;
  const entry = await kv.get(key, { consistent: true });
  // An unreadable value is overwritten.
  const previous = entry && unlessInvalid(() => parseLast(key, entry.value));
  if (!previous?.uploadStarted) await kv.put(key, JSON.stringify({ ...previous, uploadStarted: Date.now() }));
}
