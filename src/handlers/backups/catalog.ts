import { projectOf } from '../../app/identity.ts';
import { parseMoment } from '../../app/moment.ts';
import type { AppRecord } from '../../app/record.ts';
import { renamedVolume } from '../../app/rename.ts';
import type { Kv } from '../../consul/kv.ts';
import type { RestoreRequest__Output } from '../../generated/covey/v1/RestoreRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { VolumeEntry } from '../../volumes/read-path.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import type { DeployDeps } from '../apps/index.ts';
import { type AppBackup, savedNameOf } from './backup.ts';
import type { ClusterBackups } from './contents/cluster-data.ts';
import { appFileSchema } from './contents/contents.ts';
import type { Restic } from './restic/restic.ts';
import type { BackupStore } from './store/store.ts';
import { listStoredBackups } from './stored-backups.ts';

/** Access to the backups in the store, from any node. */
export interface BackupCatalog extends Pick<BackupStore, 'find' | 'open' | 'set' | 'remove'> {
  /** Returns the backups of an app, or of all apps if `app` is empty, oldest first. */
  list(app: string, signal: AbortSignal): Promise<AppBackup[]>;
  /** Reads a path of a backup. The path starts with the full name of a volume. */
  browse(id: string, path: string, signal: AbortSignal): AsyncIterable<VolumeEntry | Buffer>;
  /** Returns the app's record in a backup. */
  recordOf(id: string, signal: AbortSignal): Promise<AppRecord>;
  /** The backups of the data that exists only in Consul. */
  own: ClusterBackups;
}

/** The dependencies of the backup operations that any node can coordinate. */
export interface BackupDeps extends DeployDeps {
  backups: BackupCatalog;
}

export function createBackupCatalog(
  { kv, restic, backupStore }: { kv: Pick<Kv, 'list'>; restic: Restic; backupStore: BackupStore },
  own: ClusterBackups,
): BackupCatalog {
  return {
    find: backupStore.find,
    open: backupStore.open,
    set: backupStore.set,
    remove: backupStore.remove,
    own,
    list: async (app, signal) => {
      const { backups } = await listStoredBackups({ kv, restic }, await backupStore.open(signal), signal);
      return backups.filter((backup) => app === '' || backup.app === app);
    },
    recordOf: async (id, signal) => {
      const { repository } = await backupStore.open(signal);
      const chunks = await Array.fromAsync(restic.readPath(repository, { id, path: '/app.json' }, signal));
      return appFileSchema.parse(JSON.parse(Buffer.concat(chunks.filter(Buffer.isBuffer)).toString())).record;
    },
    async *browse(id, path, signal) {
      const { repository } = await backupStore.open(signal);
      yield* restic.readPath(repository, { id, path: `/volumes/${path}` }, signal);
    },
  };
}

/** Returns the backup that the request selects by time or by snapshot name. Errors: `not-found`. */
export async function selectAppBackup(
  { backups }: Pick<BackupDeps, 'backups'>,
  { app, at, snapshots }: Pick<RestoreRequest__Output, 'app' | 'at' | 'snapshots'>,
  signal: AbortSignal,
): Promise<AppBackup> {
  const until = at === '' ? Number.POSITIVE_INFINITY : parseMoment(at, Date.now()) / 1_000;
  const [snapshotTime] = snapshots.map((name) => (assertSnapshotName(name).at ?? 0) / 1_000);
  const matches = (backup: AppBackup) =>
    snapshotTime === undefined ? backup.at <= until : backup.at === snapshotTime;
  const found = (await backups.list(app, signal)).findLast(matches);
  if (found) return found;
  const timeLimit = at === '' ? '' : ` from ${new Date(until).toISOString()} or earlier`;
  throw new CoveyError('not-found', `There is no backup of ${app}${timeLimit}.`, {
    hint: 'Run `covey backup list` to list the newest backup of each app, or `covey backup list APP` to list all backups of one app.',
  });
}

/** Reads files from a backup. This also works for an app that has been destroyed. */
export async function* readBackupFiles(
  deps: Pick<BackupDeps, 'backups'>,
  { app, volume, path, at }: { app: string; volume: string; path: string; at: string },
  signal: AbortSignal,
): AsyncGenerator<VolumeEntry | Buffer> {
  const backup = await selectAppBackup(deps, { app, at, snapshots: [] }, signal);
  const savedName = savedNameOf(backup);
  const candidates = [
    volume,
    `${projectOf(savedName)}_${volume}`,
    renamedVolume({ from: app, to: savedName }, volume),
  ];
  const fullName = candidates.find((name) => backup.volumes.includes(name));
  const names = path.split('/').filter((name) => name !== '');
  if (fullName === undefined || names.some((name) => name === '.' || name === '..'))
    throw new CoveyError('not-found', `The backup does not contain ${volume}${path && `/${path}`}.`, {
      hint: `It contains the volumes ${backup.volumes.join(', ')}.`,
    });
  yield* deps.backups.browse(backup.id, [fullName, ...names].join('/'), signal);
}
