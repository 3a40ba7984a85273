import { type AppRename, renamesSince } from '../../app/former-names.ts';
import { type AppLifetime, hadNameAt } from '../../app/lifetime.ts';
import { parseMoment } from '../../app/moment.ts';
import { renamedVolume } from '../../app/rename.ts';
import type { VolumePair } from '../../app/volume-pairs.ts';
import { parseRetention } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { selectExpiredSnapshots } from '../../volumes/retention.ts';
import { FROM_BACKUP_LABEL, formatSnapshotName } from '../../volumes/snapshot-name.ts';
import { RENAME_TAG_PREFIX, withRenamesInTags } from './rename-tags.ts';
import type { ResticSnapshot } from './restic/restic.ts';
import { type BackupStoreSettings, clusterTag } from './store/store.ts';
import { WRITER_TAG_PREFIX } from './store/writer.ts';

/** A backup of one app, derived from a restic snapshot. */
export interface AppBackup {
  /** The app's current name, or its last name if it was destroyed. */
  app: string;
  /** The app's renames since the backup, oldest first. Absent if there are none. */
  renames?: AppRename[];
  id: string;
  /** When its data was captured, in unix milliseconds. */
  at: number;
  /** The node that uploaded it. */
  node: string;
  bytes?: number | undefined;
  /** The full names that its volumes had at the time of the backup. */
  volumes: string[];
  /** The version of the app's variables that it contains, if any. */
  variables?: string;
}

/** Starts each tag that names an image which an app's backup needs. */
export const IMAGE_TAG_PREFIX = 'image:';

/** Starts the tag that names the version of the variables in an app's backup. */
export const VARIABLES_TAG_PREFIX = 'variables:';

/**
 * Selects this cluster's app backups from a list of restic snapshots. A backup belongs to the app
 * that had its name at the time, under the name that this app has now.
 * @param snapshots all snapshots of the cluster, because their tags also record renames
 * @param recorded the renames that Consul has
 */
export function appBackupsOf(
  snapshots: readonly ResticSnapshot[],
  settings: Pick<BackupStoreSettings, 'cluster'>,
  recorded: readonly AppRename[] = [],
): AppBackup[] {
  const ownTag = clusterTag(settings);
  const renames = withRenamesInTags(recorded, snapshots, ownTag);
  return snapshots.flatMap(({ id, at, host: node, tags, paths, bytes }) => {
    const prefixes = [IMAGE_TAG_PREFIX, VARIABLES_TAG_PREFIX, RENAME_TAG_PREFIX, WRITER_TAG_PREFIX];
    const name = tags.find((tag) => tag !== ownTag && !prefixes.some((prefix) => tag.startsWith(prefix)));
    if (name === undefined || !tags.includes(ownTag)) return [];
    const later = renamesSince(name, at, renames);
    const app = later.at(-1)?.to ?? name;
    const volumes = paths.flatMap((path) => /\/volumes\/([^/]+)$/.exec(path)?.[1] ?? []);
    const variables = tags
      .find((tag) => tag.startsWith(VARIABLES_TAG_PREFIX))
      ?.slice(VARIABLES_TAG_PREFIX.length);
    const optional = { ...(variables && { variables }), ...(later.length > 0 && { renames: later }) };
    return [{ app, id, at, node, bytes, volumes, ...optional }];
  });
}

/** Returns the name that the app had at the time of the backup. Its contents use that name. */
export const savedNameOf = ({ app, renames }: Pick<AppBackup, 'app' | 'renames'>): string =>
  renames?.[0]?.from ?? app;

/**
 * Returns whether a backup was created by an earlier app, and not by the app that now has the name
 * `backup.app` and this record.
 */
export const isBackupOfEarlierApp = (
  backup: Pick<AppBackup, 'app' | 'renames' | 'at'>,
  record: AppLifetime,
): boolean => !hadNameAt(backup.app, record, { name: savedNameOf(backup), at: backup.at });

/** Returns each volume of a backup with the name that it has in the app `app`. */
export const backupVolumesIn = (backup: AppBackup, app: string): VolumePair[] =>
  backup.volumes.map((source) => ({
    source,
    target: renamedVolume({ from: savedNameOf(backup), to: app }, source),
  }));

/**
 * Returns the backups created at or before `at`, which has the format of `--at`. Returns all
 * backups if `at` is empty.
 * @throws CoveyError `invalid`
 */
export function backupsUntil<T extends Pick<AppBackup, 'at'>>(backups: readonly T[], at: string): T[] {
  const until = at === '' ? Number.POSITIVE_INFINITY : parseMoment(at, Date.now()) / 1_000;
  return backups.filter((each) => each.at <= until);
}

/**
 * Returns why this node's clock cannot be trusted to determine the age of these volumes' backups,
 * or null if it can be trusted.
 */
export type BackupClockCheck = (volumes: readonly string[]) => string | null;

/**
 * Returns the IDs of the backups that the retention pattern `keep` does not cover. They never
 * include the newest backup, or the verified one, whose time is `proven`.
 * @throws CoveyError `refused` if there are expired backups and `clockProblem` gives a reason to distrust
 * the clock
 */
export function expiredBackupIds(
  backups: readonly Pick<AppBackup, 'id' | 'at'>[],
  { keep, proven, clockProblem }: { keep: string; proven?: number | undefined; clockProblem: string | null },
): string[] {
  const defaults = { volume: '', kind: 'plain', mark: null, subvolume: { readonly: true } } as const;
  const candidates = backups.map(({ id, at }) => ({ ...defaults, name: id, at: at * 1_000 }));
  const isProtected = (id: string) => backups.some((each) => each.id === id && each.at === proven);
  const ids = selectExpiredSnapshots(candidates, defaults.volume, {
    ages: parseRetention(keep),
    now: Date.now(),
    isProtected,
  });
  if (ids.length === 0 || clockProblem === null) return ids;
  throw new CoveyError(
    'refused',
    joinSentences([`This node cannot determine the age of the backups: ${clockProblem}`]),
    {
      hint: 'See docs/reference/snapshots.md, "Clocks".',
    },
  );
}

/**
 * Returns the names of the snapshots that a node creates when it downloads the backup's volumes.
 */
export const backupSnapshotNames = ({ volumes, at }: Pick<AppBackup, 'volumes' | 'at'>): string[] =>
  volumes.map((volume) => formatSnapshotName(volume, at * 1_000, FROM_BACKUP_LABEL));
