import { referencedVolumes, writtenVolumes } from '../../app/claims.ts';
import { snapshottedVolumes } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppRecords, ExistingRecord } from '../../cluster/records.ts';
import { CoveyError } from '../../lib/errors.ts';
import { assertVolumeName } from '../../volumes/snapshot-name.ts';

/**
 * Resolves short or full volume names to the full names of the volumes that the app's master
 * snapshots. Returns all of these volumes if `requested` is empty.
 * @throws CoveyError `refused` if a volume is not on BTRFS or does not exist, or if the app has no
 * such volumes
 */
export function resolveAppVolumes({ name, record }: ExistingRecord, requested: readonly string[]): string[] {
  const all = snapshottedVolumes(record);
  if (all.length === 0) {
    throw new CoveyError('refused', `${name} has no replicated volumes.`, {
      hint: `Only volumes that use covey's BTRFS driver have snapshots. To declare one, see docs/reference/apps.md, "Volumes".`,
    });
  }
  if (requested.length === 0) return all;
  const fullNames = requested.map((each) => {
    const found = all.find((volume) => isNamed(name, volume, each));
    if (found !== undefined) return found;
    throw new CoveyError('refused', `${name} has no replicated volume ${JSON.stringify(each)}.`, {
      hint: `Use one of its replicated volumes: ${all.join(', ')}. Other volumes are local to their node and have no snapshots.`,
    });
  });
  return [...new Set(fullNames)];
}

/**
 * Like `resolveAppVolumes`, but only for volumes whose data may be replaced, which excludes
 * per-node volumes.
 * @throws CoveyError `refused`
 */
export function resolveReplaceableVolumes(app: ExistingRecord, requested: readonly string[]): string[] {
  const { name, record } = app;
  const perNodeVolume = record.balanced?.volumes?.find((volume) =>
    requested.length === 0
      ? record.volumes.length === 0
      : requested.some((each) => isNamed(name, volume, each)),
  );
  if (perNodeVolume === undefined)
    return resolveAppVolumes(app, requested).filter((volume) => record.volumes.includes(volume));
  const quorum = record.balanced?.quorum;
  if (quorum === undefined)
    throw new CoveyError(
      'refused',
      `Cannot replace volume ${perNodeVolume} of ${name}: each node of the app has its own copy.`,
      {
        hint: 'Run `covey snapshot restore APP --snapshot NAME --to VOLUME` to restore a snapshot into another volume, and copy the data from there.',
      },
    );
  throw new CoveyError(
    'refused',
    `Cannot replace volume ${perNodeVolume} on a single node: the members of ${quorum.join(', ')} replicate its data themselves.`,
    {
      hint: `Restore from the database's own backups. See docs/guides/database-cluster.md, "Backups and point-in-time recovery".`,
    },
  );
}

const isNamed = (app: string, volume: string, requested: string): boolean =>
  volume === requested || volume === `${projectOf(app)}_${requested}`;

/**
 * Expands `data@DATE` to `PROJECT_data@DATE` if `data` is the short name of one of `volumes`.
 * Returns any other snapshot name unchanged.
 */
export function fullSnapshotName(app: string, volumes: readonly string[], snapshot: string): string {
  const [volume = ''] = snapshot.split('@', 1);
  const project = projectOf(app);
  const isShort = !volumes.includes(volume) && volumes.includes(`${project}_${volume}`);
  return isShort ? `${project}_${snapshot}` : snapshot;
}

/**
 * Checks that no other app on the same master writes to one of the volumes. After the volume is
 * replaced, that app would keep writing to the old data.
 * @throws CoveyError `refused`
 */
export function assertVolumesNotShared(
  { name, record }: ExistingRecord,
  volumes: readonly string[],
  { readable }: AppRecords,
): void {
  for (const other of readable) {
    if (other.name === name || other.record.master !== record.master) continue;
    const volume = writtenVolumes(other.record).find((each) => volumes.includes(each));
    if (volume === undefined) continue;
    const hint =
      'Run `covey snapshot restore APP --snapshot NAME --to VOLUME` to restore a snapshot into another volume, then use that volume in the compose file.';
    throw new CoveyError(
      'refused',
      `Volume ${volume} is also used by ${other.name}, which would lose its data.`,
      { hint },
    );
  }
}

/** Docker's rule for volume names, which is stricter than the volume store's. */
const DOCKER_VOLUME_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]+$/;

/**
 * Checks that `to` can be used as the name of a copy of a volume.
 * @throws CoveyError `invalid` if it is not a valid volume name, or `refused` if a record uses it
 */
export function assertVolumeNameUnused(to: string, records: AppRecords): void {
  assertVolumeName(to);
  if (!DOCKER_VOLUME_NAME.test(to)) {
    throw new CoveyError('invalid', `${JSON.stringify(to)} is not a valid Docker volume name.`, {
      hint: 'Use at least two letters, digits, "_", "." or "-", starting with a letter or a digit.',
    });
  }
  const owner = records.readable.find(({ record }) => referencedVolumes(record).includes(to));
  if (owner) {
    throw new CoveyError('refused', `Volume ${to} belongs to ${owner.name}.`, {
      hint: "Choose a name that no app uses. To restore the app's own volumes, omit `--to`.",
    });
  }
  // An unreadable record may use any volume.
  const broken = records.unreadable[0];
  if (broken) {
    const hint = `Correct the key \`app/${broken.name}\` in Consul.`;
    throw new CoveyError(
      'refused',
      `Cannot check whether an app uses volume ${to}: the record of ${broken.name} cannot be read.`,
      { hint },
    );
  }
}
