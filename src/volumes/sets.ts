import type { SnapshotName } from './snapshot-name.ts';

/**
 * A snapshot set has one plain snapshot of each volume of an app, all from the same instant. Its
 * members have the same date in their names, so any node recognizes a set without other state.
 *
 * The date of a set that replication created is a multiple of this many microseconds, and the date
 * of any other set is not. Only the former are thinned out early. Outside of sets, such a date marks
 * a periodic snapshot, which is purged as soon as it expires instead of once a day.
 */
const REPLICATION_STAMP_UNIT = 10_000;

/**
 * The date of a set that a user has requested has this remainder. No purge deletes such a set. It is not
 * a whole millisecond, because other programs may write dates with only that precision.
 */
const MANUAL_STAMP_REMAINDER = 5_555;

/**
 * A set is ignored if every volume has a snapshot that is this many microseconds later. The app
 * then ran without sets for a while, such as after its adoption was rolled back.
 */
const SUPERSEDED_AFTER = 10 * 60 * 1_000_000;

export const isReplicationSnapshot = ({ kind, at }: SnapshotName): boolean =>
  kind === 'plain' && at !== null && at % REPLICATION_STAMP_UNIT === 0;

export const isManualSnapshot = ({ kind, at }: SnapshotName): boolean =>
  kind === 'plain' && at !== null && at % REPLICATION_STAMP_UNIT === MANUAL_STAMP_REMAINDER;

/** Returns the first date from `earliest` on that is valid for a set. Dates are in microseconds. */
export function setStampFrom(earliest: number, isForReplication: boolean, isManual = false): number {
  if (!isForReplication && !isManual)
    return [0, MANUAL_STAMP_REMAINDER].includes(earliest % REPLICATION_STAMP_UNIT) ? earliest + 1 : earliest;
  const remainder = isManual ? MANUAL_STAMP_REMAINDER : 0;
  return Math.ceil((earliest - remainder) / REPLICATION_STAMP_UNIT) * REPLICATION_STAMP_UNIT + remainder;
}

/**
 * Returns the date for a snapshot that is not in a set, close to `next`. A periodic snapshot is left
 * unmarked after one with a future date, because retention must recognize its date as synthetic.
 */
export function singleStampFrom(
  next: number,
  preceding: readonly SnapshotName[],
  isPeriodic: boolean,
): number {
  const marked = next - (next % REPLICATION_STAMP_UNIT);
  return isPeriodic && preceding.every((each) => stampOf(each) < marked) ? marked : setStampFrom(next, false);
}

/**
 * Returns the members of the newest complete set, or none if there is no such set. A set is
 * complete without a volume that has only later snapshots, because a later release added it.
 * @param snapshots the complete snapshots on one node, of any volumes
 */
export function newestCompleteSet<T extends SnapshotName>(
  snapshots: readonly T[],
  volumes: readonly string[],
): T[] {
  const plain = snapshots.filter(({ kind, volume }) => kind === 'plain' && volumes.includes(volume));
  const spans = [...Map.groupBy(plain, ({ volume }) => volume).values()].map((series) => ({
    first: Math.min(...series.map(stampOf)),
    last: Math.max(...series.map(stampOf)),
  }));
  // A snapshot that was created alone is a set only if there are no other volumes.
  const minMembers = Math.min(2, spans.length);
  const isComplete = ([at, members]: [number, T[]]) =>
    members.length >= Math.max(minMembers, spans.filter(({ first }) => first <= at).length);
  const found = [...Map.groupBy(plain, stampOf)].toSorted(([a], [b]) => b - a).find(isComplete);
  if (found === undefined) return [];
  const [at, members] = found;
  return spans.every(({ last }) => last - at > SUPERSEDED_AFTER) ? [] : members;
}

/**
 * Omits the plain snapshots that are later than their volume's member of the newest complete set.
 * The newest remaining snapshots of the volumes are therefore that set.
 */
export function withoutIncompleteSets<T extends SnapshotName>(
  snapshots: readonly T[],
  volumes: readonly string[],
): T[] {
  const members = newestCompleteSet(snapshots, volumes);
  const isLater = (snapshot: T) =>
    members.some((member) => member.volume === snapshot.volume && stampOf(snapshot) > stampOf(member));
  return snapshots.filter((snapshot) => snapshot.kind !== 'plain' || !isLater(snapshot));
}

const stampOf = ({ at }: SnapshotName): number => at ?? 0;
