import { z } from 'zod';
import type { Hours } from '../app/hours.ts';
import { BACKUP_PREFIX, BACKUP_STORE_KEY, PROOF_PREFIX, readKey } from '../app/keys.ts';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { parseInterval } from '../lib/durations.ts';
import { asCoveyError } from '../lib/errors.ts';
import { singleLine } from '../lib/output-block.ts';
import { type Proofs, parseProofs } from './proofs.ts';
import { parseSettings } from './store.ts';
import { parseUpkeepTask, UPKEEP_TASKS, type UpkeepState, upkeepKey } from './upkeep-state.ts';

/** The value of `covey/backups/APP`: how its last backups went. */
const lastSchema = z.looseObject({
  /** The newest whole one: of its data, in unix milliseconds. */
  good: z
    .looseObject({
      at: z.number(),
      node: z.string(),
      /** Of Consul's data: what was in it. */
      digest: z.string().optional(),
    })
    .nullish(),
  /** Tries that have failed since: how many, when the last one did, and why. */
  failed: z.looseObject({ tries: z.number(), at: z.number(), error: z.string() }).nullish(),
  /** When the first upload since the last good backup started, in unix milliseconds. */
  uploadStarted: z.number().nullish(),
});

export type LastBackups = z.output<typeof lastSchema>;

/** What is known of all backups without asking their store. */
export interface KnownBackups {
  /** Between two backups of an app, in milliseconds; 0: only by hand. */
  every: number;
  /** When they begin by the clock; without them at any time. */
  hours?: Hours | undefined;
  /** The same between two proofs. */
  prove: number;
  /** When that was last changed, in unix milliseconds. */
  since: number;
  /** When the retention pattern was last changed, in unix milliseconds. */
  keepChanged?: number | undefined;
  /** By app. */
  last: ReadonlyMap<string, LastBackups>;
  proofs: ReadonlyMap<string, Proofs>;
  /** Results of the repository's check and prune; undefined if none ran, or no store is set. */
  upkeep?: UpkeepState | undefined;
}

/** All keys of backups begin so. */
export const BACKUPS = 'covey/backup';

/** Of what a watch of `BACKUPS` gives. A key that can't be read is as if it was not there. */
export function knownBackups(entries: readonly KvEntry[]): KnownBackups {
  let [every, prove, since] = [0, 0, 0];
  let hours: Hours | undefined;
  let keepChanged: number | undefined;
  let upkeep: UpkeepState | undefined;
  const last = new Map<string, LastBackups>();
  const proofs = new Map<string, Proofs>();
  for (const { key, value } of entries) {
    const task = UPKEEP_TASKS.find((each) => key === upkeepKey(each));
    if (task) upkeep = { ...upkeep, [task]: parseUpkeepTask(value) };
    try {
      if (key === BACKUP_STORE_KEY) {
        const settings = parseSettings(value);
        [every, since] = [parseInterval(settings.every), settings.changed];
        hours = settings.hours ?? undefined;
        keepChanged = settings.keepChanged;
        prove = parseInterval(settings.prove);
      } else if (key.startsWith(BACKUP_PREFIX))
        last.set(key.slice(BACKUP_PREFIX.length), parseLast(key, value));
      else if (key.startsWith(PROOF_PREFIX)) {
        const app = key.slice(PROOF_PREFIX.length);
        proofs.set(app, parseProofs(app, value));
      }
    } catch {} // the next backup or proof writes the key anew, and `covey backup-store` says what is wrong with it
  }
  return { every, prove, since, hours, keepChanged, last, proofs, upkeep: since === 0 ? undefined : upkeep };
}

const parseLast = (key: string, value: string): LastBackups =>
  readKey(key, value, lastSchema, `Run \`consul kv delete ${key}\`. The next backup recreates the key.`);

/** Notes how a backup of the app went, or of Consul's data, whose name is `OWN`. */
export async function noteBackup(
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
  const before = entry && asLast(key, entry.value);
  const failed = {
    tries: (before?.failed?.tries ?? 0) + 1,
    at: Date.now(),
    error: singleLine(outcome.error),
  };
  await kv.put(key, JSON.stringify({ ...before, failed }));
}

/** Records that the repository may contain data of an unfinished backup, until one succeeds. */
export async function recordUploadStart(kv: Pick<Kv, 'get' | 'put'>, app: string): Promise<void> {
  const key = `${BACKUP_PREFIX}${app}`;
  const entry = await kv.get(key, { consistent: true });
  const before = entry && asLast(key, entry.value);
  if (!before?.uploadStarted) await kv.put(key, JSON.stringify({ ...before, uploadStarted: Date.now() }));
}

function asLast(key: string, value: string): LastBackups | undefined {
  try {
    return parseLast(key, value);
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'invalid') return undefined; // written anew
    throw thrown;
  }
}
