// Chooses the snapshots of a time at which an app's data paths still had volumes of their own.
import { isBeforeMerge } from '../../../app/databases/conversions.ts';
import { formerVolumesOf } from '../../../app/former-volumes.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { isWithinPath } from '../../../app/settings/data/mount-paths.ts';
import type { AvailableSnapshots, SnapshotChoice } from '../../../engine/planner/snapshot-choice.ts';
import { newestSnapshotOf, parseSnapshotName, type SnapshotName } from '../../../volumes/snapshot-name.ts';

const snapshotsUntil = ({ snapshots }: AvailableSnapshots, volume: string, until: number): SnapshotName[] =>
  snapshots
    .flatMap((name) => parseSnapshotName(name) ?? [])
    .filter((each) => each.volume === volume && each.at !== null && each.at <= until);

/**
 * Replaces each volume that has no snapshot up to `until` by its former volumes, if they have one. A volume
 * with code is omitted even without any, because the app then had that code in its release directory.
 * @param until in microseconds since the epoch
 */
export function volumesAt(
  app: NamedRecord,
  volumes: readonly string[],
  available: AvailableSnapshots,
  until: number,
): string[] {
  const existed = (volume: string) => snapshotsUntil(available, volume, until).length > 0;
  const found = volumes.flatMap((volume) => {
    if (existed(volume)) return [volume];
    const former = formerVolumesOf(app).filter((each) => each.to.volume === volume && existed(each.volume));
    const isReplaced = former.length > 0 || app.record.code_volumes?.includes(volume);
    return isReplaced ? former.map((each) => each.volume) : [volume];
  });
  return found.length > 0 ? found : [...volumes];
}

/** Adds the former volumes inside each chosen snapshot, which has only empty directories in their places. */
export function withNestedChoices(
  app: NamedRecord,
  choices: readonly SnapshotChoice[],
  available: AvailableSnapshots,
): SnapshotChoice[] {
  const former = formerVolumesOf(app);
  const nested = former.flatMap(({ volume, to }) => {
    if (choices.some((choice) => choice.volume === volume)) return [];
    const outer = choices.find((choice) => {
      const place = former.find((each) => each.volume === choice.volume)?.to;
      if (place) return place.volume === to.volume && isWithinPath(to.part, place.part);
      return choice.volume === to.volume && isBeforeMerge(app.record, to.volume, choice.snapshot);
    });
    const at = outer?.snapshot.at ?? 0;
    const earlier = snapshotsUntil(available, volume, at);
    const snapshot = earlier.find((each) => each.at === at) ?? newestSnapshotOf(earlier);
    return snapshot ? [{ volume, snapshot }] : [];
  });
  return [...choices, ...nested];
}
