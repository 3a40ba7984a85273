import { CoveyError } from '../../lib/errors.ts';
import {
  assertSnapshotName,
  lastVolumeStateOf,
  newestSnapshotOf,
  parseSnapshotName,
  type SnapshotName,
} from '../../volumes/snapshot-name.ts';

/** Returns "volume a" or "volumes a, b", for messages. */
export const formatVolumeList = (volumes: readonly string[]): string =>
  `${volumes.length === 1 ? 'volume' : 'volumes'} ${volumes.join(', ')}`;

/** A volume and the snapshot to restore it from. */
export interface SnapshotChoice {
  volume: string;
  snapshot: SnapshotName;
  /** The node to fetch the snapshot from. Absent if the master has it. */
  holder?: string | undefined;
}

/** The snapshots to choose from. `unfinished` names those that were only partly received. */
export interface AvailableSnapshots {
  snapshots: readonly string[];
  unfinished: readonly string[];
}

/** The snapshots on one node. */
export interface MasterSnapshots extends AvailableSnapshots {
  node: string;
}

/**
 * Chooses the newest plain snapshot of each volume that is not later than `at` (microseconds since
 * the epoch).
 * @param missing volumes that no longer exist. They are restored to their last state.
 * @throws CoveyError `not-found` listing every volume without such a snapshot
 */
export function chooseNewestSnapshots(
  volumes: readonly string[],
  available: AvailableSnapshots,
  at: number | null,
  missing: readonly string[] = [],
): SnapshotChoice[] {
  const names = available.snapshots.flatMap((name) => parseSnapshotName(name) ?? []);
  const choices = volumes.flatMap((volume) => {
    const newest = missing.includes(volume) ? lastVolumeStateOf : newestSnapshotOf;
    const isOldEnough = (name: SnapshotName) => at === null || (name.at !== null && name.at <= at);
    const snapshot = newest(names.filter((name) => name.volume === volume && isOldEnough(name)));
    return snapshot === null ? [] : [{ volume, snapshot }];
  });
  const without = volumes.filter((volume) => !choices.some((choice) => choice.volume === volume));
  if (without.length > 0) {
    const timeLimit = at === null ? '' : ` from ${new Date(at / 1000).toISOString()} or earlier`;
    throw new CoveyError(
      'not-found',
      `No live node has a snapshot of ${formatVolumeList(without)}${timeLimit}.`,
      {
        hint: 'Run `covey snapshot list APP` to list the snapshots on all nodes, or use `--volume` to restore only some volumes.',
      },
    );
  }
  return choices;
}

/**
 * Chooses snapshots of any kind by name, at most one per volume.
 * @param isAllowed returns whether a volume may be restored
 * @throws CoveyError `invalid` for an invalid name or two snapshots of one volume; `refused` for a
 * snapshot that is incomplete or belongs to another app's volume; `not-found`
 */
export function chooseNamedSnapshots(
  requested: readonly string[],
  available: AvailableSnapshots,
  isAllowed: (volume: string) => boolean,
): SnapshotChoice[] {
  const choices = requested.map((name) => {
    const snapshot = assertSnapshotName(name);
    if (!isAllowed(snapshot.volume))
      throw new CoveyError('refused', `Snapshot ${name} does not belong to a replicated volume of the app.`, {
        hint: "Run `covey snapshot list APP` to list the app's snapshots. To restore a volume that the app no longer declares, add `--to`.",
      });
    if (snapshot.kind === 'part') {
      const message = `Snapshot ${name} is incomplete: it is part of an initial transfer that was interrupted.`;
      const hint = 'Choose another snapshot. Run `covey snapshot list APP` to list them.';
      throw new CoveyError('refused', message, { hint });
    }
    if (available.unfinished.includes(name))
      throw new CoveyError(
        'refused',
        `Snapshot ${name} is incomplete: it is still writable, so it was only partly received.`,
        {
          hint: 'Choose another snapshot.',
        },
      );
    if (!available.snapshots.includes(name))
      throw new CoveyError('not-found', `No live node has snapshot ${name}.`, {
        hint: 'Run `covey snapshot list APP` to list the snapshots on all nodes.',
      });
    return { volume: snapshot.volume, snapshot };
  });
  const volumes = choices.map(({ volume }) => volume);
  const duplicate = volumes.find((volume, index) => volumes.indexOf(volume) !== index);
  if (duplicate !== undefined)
    throw new CoveyError('invalid', `More than one snapshot of volume ${duplicate} was specified.`, {
      hint: 'Specify one snapshot per volume.',
    });
  return choices;
}
