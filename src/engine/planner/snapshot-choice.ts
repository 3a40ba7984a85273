import { CoveyError } from '../../lib/errors.ts';
import {
  assertSnapshotName,
  lastOf,
  newestOf,
  parseSnapshotName,
  type SnapshotName,
} from '../../volumes/snapshot-name.ts';

/** Returns "volume a" or "volumes a, b", for messages. */
export const volumeList = (volumes: readonly string[]): string =>
  `${volumes.length === 1 ? 'volume' : 'volumes'} ${volumes.join(', ')}`;

/** A volume, and the snapshot that it is put back to. */
export interface Choice {
  volume: string;
  snapshot: SnapshotName;
}

/** What the app's master holds: names of whole snapshots, and of those that were half received. */
export interface MasterSnapshots {
  node: string;
  snapshots: readonly string[];
  unfinished: readonly string[];
}

/**
 * The newest plain snapshot of each volume, of `at` (microseconds since the epoch) or before.
 * @param gone those of the volumes that are not there: they go back to what they held last
 * @throws CoveyError `not-found` naming every volume that has none
 */
export function newestOfEach(
  volumes: readonly string[],
  held: MasterSnapshots,
  at: number | null,
  gone: readonly string[] = [],
): Choice[] {
  const names = held.snapshots.flatMap((name) => parseSnapshotName(name) ?? []);
  const choices = volumes.flatMap((volume) => {
    const newest = gone.includes(volume) ? lastOf : newestOf;
    const isMeant = (name: SnapshotName) => at === null || (name.at !== null && name.at <= at);
    const snapshot = newest(names.filter((name) => name.volume === volume && isMeant(name)));
    return snapshot === null ? [] : [{ volume, snapshot }];
  });
  const without = volumes.filter((volume) => !choices.some((choice) => choice.volume === volume));
  if (without.length > 0) {
    const then = at === null ? '' : ` from ${new Date(at / 1000).toISOString()} or earlier`;
    throw new CoveyError('not-found', `${held.node} has no snapshot of ${volumeList(without)}${then}.`, {
      hint: 'Run `covey snapshots APP` to list the snapshots on all nodes, or use `--volume` to restore only some volumes.',
    });
  }
  return choices;
}

/**
 * Snapshots by name, of any kind, one a volume.
 * @param isAllowed whether a volume may be put back to
 * @throws CoveyError `invalid` for what is no name or names a volume twice, `refused` for one of
 * another app's volume or one that is half received or a part, `not-found`
 */
export function named(
  wanted: readonly string[],
  held: MasterSnapshots,
  isAllowed: (volume: string) => boolean,
): Choice[] {
  const choices = wanted.map((name) => {
    const snapshot = assertSnapshotName(name);
    if (!isAllowed(snapshot.volume))
      throw new CoveyError('refused', `Snapshot ${name} does not belong to a replicated volume of the app.`, {
        hint: "Run `covey snapshots APP` to list the app's snapshots. To restore a volume that the app no longer declares, add `--to`.",
      });
    if (snapshot.kind === 'part') {
      const message = `Snapshot ${name} is incomplete: it is part of an initial transfer that was interrupted.`;
      const hint = 'Choose another snapshot. Run `covey snapshots APP` to list them.';
      throw new CoveyError('refused', message, { hint });
    }
    if (held.unfinished.includes(name))
      throw new CoveyError(
        'refused',
        `Snapshot ${name} is incomplete: it is still writable, so it was only partly received.`,
        {
          hint: 'Choose another snapshot.',
        },
      );
    if (!held.snapshots.includes(name))
      throw new CoveyError('not-found', `${held.node}, the master of the app, has no snapshot ${name}.`, {
        hint: 'Run `covey snapshots APP` to list the snapshots on all nodes.',
      });
    return { volume: snapshot.volume, snapshot };
  });
  const volumes = choices.map(({ volume }) => volume);
  const twice = volumes.find((volume, index) => volumes.indexOf(volume) !== index);
  if (twice !== undefined)
    throw new CoveyError('invalid', `More than one snapshot of volume ${twice} was specified.`, {
      hint: 'Specify one snapshot per volume.',
    });
  return choices;
}
