import { loadRecords } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import type { BackupProof } from '../../generated/covey/v1/BackupProof.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { type AppBackup, backupsUntil, isBackupOfEarlierApp } from './backup.ts';
import type { BackupState } from './backup-state.ts';
import type { BackupCatalog } from './catalog.ts';

/**
 * Handles `Backups`, which lists the backups of one app or the newest backup of each app, with the
 * results of their verification.
 */
export function backupsHandler({
  backups: store,
  backupState,
  kv,
}: {
  kv: Kv;
  backups: Pick<BackupCatalog, 'list'>;
  backupState: () => BackupState | undefined;
}): RpcHandlers['Cluster']['Backups'] {
  return async ({ app, at }, { signal }) => {
    const all = backupsUntil(await store.list(app, signal), at);
    const newest = [...Map.groupBy(all, (each) => each.app).values()].flatMap((ofApp) => ofApp.slice(-1));
    const shown = app === '' ? newest.toSorted((a, b) => (a.app < b.app ? -1 : 1)) : all;
    const records = new Map(
      (await loadRecords(kv, signal)).readable.map(({ name, record }) => [name, record]),
    );
    const isOfEarlierApp = (backup: AppBackup) => {
      const record = records.get(backup.app);
      return record !== undefined && isBackupOfEarlierApp(backup, record);
    };
    return {
      backups: shown.map((backup) => {
        const { renames, ...each } = backup;
        const earlierApp = isOfEarlierApp(backup);
        return { ...each, earlierApp, bytes: each.bytes ?? 0, formerName: renames?.[0]?.from ?? '' };
      }),
      proofs: verificationRows(backupState()).filter((proof) => app === '' || proof.app === app),
    };
  };
}

/** Returns each app's verification result, sorted by app name. */
export function verificationRows(state: BackupState | undefined): BackupProof[] {
  const all = [...(state?.proofs ?? [])].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return all.map(([app, { good, failed }]) => ({
    app,
    ...(good && { at: good.at, when: good.when, tookMs: good.took, node: good.node, found: good.found }),
    ...(failed && { error: failed.error, failed: failed.when }),
  }));
}
