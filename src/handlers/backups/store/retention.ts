import type { AppRename } from '../../../app/former-names.ts';
import { APP_PREFIX, CLUSTER_APP_NAME } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import type { Kv } from '../../../consul/kv.ts';
import { parseRetention } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { appBackupsOf, type BackupClockCheck, expiredBackupIds, isBackupOfEarlierApp } from '../backup.ts';
import { unusedImageBackups } from '../contents/images.ts';
import type { Restic, ResticOptions, ResticSnapshot } from '../restic/restic.ts';
import { isBackupStoreFull } from '../restic/restic-errors.ts';
import { loadRenames } from '../stored-backups.ts';
import { readVerifiedBackupTime } from '../verification/verification-state.ts';
import { type BackupStore, type BackupStoreSettings, consulDataTag } from './store.ts';
import { assertWriter } from './writer.ts';

/**
 * Applies the retention patterns. It never removes the newest backup of an app, the last verified
 * one, or any backup of an app that no longer exists, even if its name is reused. In a list of apps,
 * `CLUSTER_APP_NAME` stands for Consul's data.
 */
export interface BackupRetention {
  /** Forgets the expired backups of an app after its backup. Returns a failure as a warning. */
  afterBackup(app: string, signal: AbortSignal): Promise<Problem[]>;
  /**
   * Forgets the expired backups of these apps, then prunes. If retention is off for all of them,
   * nothing is written, as the store may be append-only. Errors: those of `Restic`, and `refused`
   * or `invalid` if the expired backups of an app cannot be determined.
   */
  prune(apps: readonly string[] | 'all', signal: AbortSignal): Promise<void>;
  /** Runs a backup. If the store is full, frees space in it and runs the backup once more. */
  retryIfFull<T>(app: string, backUp: () => Promise<T>, options: ResticOptions): Promise<T>;
}

const LOCK_WAIT_MS = 2 * 60_000;

/** An app that can never fit must not upload and prune the same data on every retry. */
const FRUITLESS_PRUNE_INTERVAL_MS = 24 * 3_600_000;

interface StoreContents {
  snapshots: readonly ResticSnapshot[];
  settings: BackupStoreSettings;
  renames: readonly AppRename[];
}

interface Expired {
  ids: string[];
  /** False if retention is off. */
  hasPattern: boolean;
}

export function createBackupRetention(deps: {
  kv: Pick<Kv, 'get' | 'list'>;
  restic: Pick<Restic, 'list' | 'forget' | 'prune'>;
  backupStore: Pick<BackupStore, 'open'>;
  checkClock: BackupClockCheck;
}): BackupRetention {
  const { kv, restic, backupStore, checkClock } = deps;
  /** By app, when a full store was last pruned for it, on the monotonic clock. */
  const prunedFor = new Map<string, number>();

  async function expiredOf(
    app: string,
    { snapshots, settings, renames }: StoreContents,
    signal: AbortSignal,
  ): Promise<Expired> {
    const toExpired = (keep: string, ids: string[]) => ({ ids, hasPattern: parseRetention(keep).length > 0 });
    if (app === CLUSTER_APP_NAME) {
      const backups = snapshots.filter(({ tags }) => tags.includes(consulDataTag(settings)));
      return toExpired(
        settings.keep,
        expiredBackupIds(backups, { keep: settings.keep, clockProblem: checkClock([]) }),
      );
    }
    const entry = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
    if (entry === undefined) return { ids: [], hasPattern: false };
    const record = parseRecord(app, entry.value);
    const keep = record.backup?.keep ?? settings.keep;
    const backups = appBackupsOf(snapshots, settings, renames).filter(
      (backup) => backup.app === app && !isBackupOfEarlierApp(backup, record),
    );
    const verifiedAt = await readVerifiedBackupTime(kv, app, signal);
    return toExpired(
      keep,
      expiredBackupIds(backups, {
        keep,
        proven: verifiedAt,
        clockProblem: checkClock(backups.at(-1)?.volumes ?? []),
      }),
    );
  }

  /** An error about one app is returned in `skipped`, and does not block the others. */
  async function forget(apps: readonly string[] | 'all', lockWaitMs: number, signal: AbortSignal) {
    const { settings, repository } = await backupStore.open(signal);
    const snapshots = await restic.list(repository, signal);
    assertWriter(settings, snapshots);
    const renames = await loadRenames(kv, signal);
    const backedUp = appBackupsOf(snapshots, settings, renames).map(({ app }) => app);
    const names = apps === 'all' ? [CLUSTER_APP_NAME, ...backedUp] : apps;
    const expired: Expired[] = [];
    const skipped: unknown[] = [];
    for (const app of new Set(names)) {
      try {
        expired.push(await expiredOf(app, { snapshots, settings, renames }, signal));
      } catch (thrown) {
        signal.throwIfAborted();
        skipped.push(thrown);
      }
    }
    const hasPattern = expired.some((each) => each.hasPattern);
    const backups = new Set(expired.flatMap(({ ids }) => ids));
    const remaining = snapshots.filter(({ id }) => !backups.has(id));
    const images = hasPattern && checkClock([]) === null ? unusedImageBackups(remaining, settings) : [];
    const ids = [...backups, ...images];
    await restic.forget(repository, ids, signal, lockWaitMs);
    const prune = () => restic.prune(repository, settings, { signal, lockWaitMs });
    return { count: ids.length, hasPattern, skipped, prune };
  }

  /** Returns false if a prune would free nothing that the last one for this app did not. */
  async function freeSpace(app: string, signal: AbortSignal): Promise<boolean> {
    const { count, prune } = await forget('all', LOCK_WAIT_MS, signal);
    const sinceLastMs = performance.now() - (prunedFor.get(app) ?? Number.NEGATIVE_INFINITY);
    if (count === 0 && sinceLastMs < FRUITLESS_PRUNE_INTERVAL_MS) return false;
    await prune();
    prunedFor.set(app, performance.now());
    return true;
  }

  return {
    afterBackup: async (app, signal) => {
      const errors = await forget([app], 0, signal).then(
        ({ skipped }) => skipped,
        (thrown: unknown) => [thrown],
      );
      if (errors.length > 0) signal.throwIfAborted();
      return errors.map((error) =>
        createWarning('retention-failed', {
          message: joinSentences([`Expired backups were not removed: ${asCoveyError(error).message}`]),
        }),
      );
    },

    prune: async (apps, signal) => {
      const { hasPattern, skipped, prune } = await forget(apps, LOCK_WAIT_MS, signal);
      if (hasPattern) await prune();
      if (skipped.length > 0) throw skipped[0];
    },

    retryIfFull: async (app, backUp, { signal, report }) => {
      try {
        return await backUp();
      } catch (full) {
        if (!isBackupStoreFull(full)) throw full;
        report?.('the backup store is full: removing expired backups');
        const isFreed = await freeSpace(app, signal).catch((thrown: unknown) => {
          signal.throwIfAborted();
          throw withCleanupError(asCoveyError(full), asCoveyError(thrown));
        });
        if (!isFreed) throw full;
      }
      const result = await backUp();
      prunedFor.delete(app);
      return result;
    },
  };
}

function withCleanupError(full: CoveyError, cleanup: CoveyError): CoveyError {
  const message = joinSentences([full.message, `Freeing space failed too: ${cleanup.message}`]);
  return new CoveyError('unavailable', message, {
    cause: cleanup,
    ...(full.hint !== undefined && { hint: full.hint }),
  });
}
