import { randomUUID } from 'node:crypto';
import { BACKUP_UPKEEP_LOCK } from '../../../app/keys.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { AcquireLock } from '../../../consul/lock.ts';
import { DAY_MS, HOUR_MS } from '../../../lib/durations.ts';
import { asCoveyError, ignoreCode } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { backoffDelay } from '../../../lib/retry.ts';
import { BACKUP_KEYS_PREFIX, type BackupState, parseBackupState } from '../backup-state.ts';
import type { Restic } from '../restic/restic.ts';
import type { BackupRetention } from './retention.ts';
import type { BackupStore } from './store.ts';
import { recordUpkeep, type UpkeepTask, type UpkeepTaskState } from './upkeep-state.ts';

const INTERVAL_MS: Readonly<Record<UpkeepTask, number>> = { check: 7 * DAY_MS, prune: DAY_MS };

/** A prune deletes the data of an interrupted backup, so it waits this long for its completion. */
const RESUME_WINDOW_MS = 14 * DAY_MS;

const NEVER = Number.POSITIVE_INFINITY;

/** A time far in the future was written by a wrong clock, and must not postpone anything. */
const plausible = (at: number, now: number): number => (at > now + DAY_MS ? 0 : at);

/** Whether the retention pattern was changed and has not been applied to all apps yet. */
export const isRetentionPending = ({ keepChanged, upkeep }: BackupState): boolean =>
  keepChanged !== undefined && keepChanged !== upkeep?.prune?.good?.keepChanged;

/** After one hour at first and one day at most, or at once after a change of the settings. */
function retryAt({ tries, at }: NonNullable<UpkeepTaskState['failed']>, changed: number, now: number) {
  if (plausible(changed, now) > at) return 0;
  return plausible(at, now) + backoffDelay(tries, { first: HOUR_MS, longest: DAY_MS });
}

/** The apps that were backed up since the last prune, looking back a week at most. */
function recentlyBackedUp({ last, upkeep }: BackupState, now: number): string[] {
  const since = Math.max(plausible(upkeep?.prune?.good?.at ?? 0, now), now - 7 * DAY_MS);
  return [...last].flatMap(([app, { good }]) => (good && good.at > since ? [app] : []));
}

/** Returns when a task is due, in unix milliseconds, or infinity if it has nothing to do. */
export function upkeepDue(task: UpkeepTask, state: BackupState, now: number): number {
  const { good, failed } = state.upkeep?.[task] ?? {};
  const backups = [...state.last.values()];
  const retry = failed ? retryAt(failed, state.since, now) : undefined;
  const after = (at: number) => plausible(at, now) + INTERVAL_MS[task];
  if (state.since === 0 || state.readOnly) return NEVER; // the cluster has no store of its own
  if (task === 'check') return retry ?? (backups.some((each) => each.good) ? after(good?.at ?? 0) : NEVER);
  if (isRetentionPending(state)) return retry ?? 0;
  if (!failed && recentlyBackedUp(state, now).length === 0) return NEVER;
  const resumable = backups.flatMap(({ uploadStarted }) =>
    uploadStarted ? [plausible(uploadStarted, now) + RESUME_WINDOW_MS] : [],
  );
  return Math.max(retry ?? after(good?.at ?? state.since), ...resumable);
}

/**
 * Runs a task if it is still due, and stores the result. A lock in Consul lets one node run at a
 * time. Returns false if the task was not due, or if another node holds the lock.
 */
export type RunUpkeep = (task: UpkeepTask, acquire: AcquireLock, signal: AbortSignal) => Promise<boolean>;

export function createUpkeep(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'put' | 'list'>;
  restic: Pick<Restic, 'check'>;
  retention: Pick<BackupRetention, 'prune'>;
  backupStore: Pick<BackupStore, 'open'>;
}): RunUpkeep {
  const { node, kv, restic, retention, backupStore } = deps;

  async function runIfDue(task: UpkeepTask, signal: AbortSignal): Promise<boolean> {
    // Another node may have finished the task a moment ago.
    const state = parseBackupState(await kv.list(BACKUP_KEYS_PREFIX, { signal, consistent: true }));
    const at = Date.now();
    if (upkeepDue(task, state, at) > at) return false;
    try {
      if (task === 'check') await restic.check((await backupStore.open(signal)).repository, signal);
      else await retention.prune(isRetentionPending(state) ? 'all' : recentlyBackedUp(state, at), signal);
    } catch (thrown) {
      if (!signal.aborted) await recordUpkeep(kv, task, { error: singleLine(asCoveyError(thrown).message) });
      throw thrown;
    }
    await recordUpkeep(kv, task, { at, node, ...(task === 'prune' && { keepChanged: state.keepChanged }) });
    return true;
  }

  return async (task, acquire, signal) => {
    const holder = { node, operation: task, requestId: randomUUID(), since: new Date().toISOString() };
    const lock = await acquire(BACKUP_UPKEEP_LOCK, holder, { wait: false, signal }).catch(
      ignoreCode('locked'),
    );
    if (lock === undefined) return false;
    try {
      return await runIfDue(task, AbortSignal.any([signal, lock.signal]));
    } finally {
      await lock.release().catch(() => undefined); // Consul frees it when its session expires
    }
  };
}
