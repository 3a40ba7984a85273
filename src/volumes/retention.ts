import { HOUR_MS, MINUTE_MS } from '../lib/durations.ts';
import { isManualSnapshot, isReplicationSnapshot, newestCompleteSet } from './sets.ts';
import { bySnapshotDate, type SnapshotName } from './snapshot-name.ts';

export type RetentionCandidate = SnapshotName & {
  /** A writable snapshot is the remainder of an interrupted transfer. */
  subvolume: { readonly: boolean };
};

/** The volumes of an app whose snapshots are created in sets. */
export interface SetRetention {
  /** The volumes that a failover needs a complete set of. */
  replicated: readonly string[];
  /** The volumes that have the same retention pattern as the purged volume. */
  alike: readonly string[];
}

interface RetentionOptions {
  /** In milliseconds, ascending. If empty, the pattern retains everything. */
  ages: readonly number[];
  /** In unix milliseconds. Snapshots with a later date are retained. */
  now: number;
  isProtected: (name: string) => boolean;
  /** Present if the volume's snapshots are members of sets. */
  sets?: SetRetention | undefined;
}

/** The sets of replications are all retained for 5 minutes, then one of every 5 minutes. */
const THINNING_AGES_MS = [5 * MINUTE_MS, HOUR_MS];

/**
 * Returns the snapshots of one volume that its retention pattern does not cover, oldest first. The
 * pattern `a:b:c:d` retains every snapshot younger than a, then the oldest one in each period of
 * length a up to age b, of length b up to age c, and of length c up to age d. It retains nothing
 * older than d. Periods are counted from the epoch, in UTC.
 *
 * These snapshots never expire: the newest plain one, from which the volume would be restored;
 * protected, manual, undated and partially received ones; and safety snapshots, which a user has to
 * inspect. Buttervolume's sent markers are evaluated separately for each host, so a marker never
 * displaces a plain snapshot. The newest marker of each host is retained: Buttervolume uses it as
 * the parent of the next increment, and it may be the only state that both nodes have.
 *
 * - A second run selects nothing, and a snapshot that has expired stays expired at any later time.
 * - A period that spans an age limit is counted once: a snapshot that is not the oldest in the
 *   finer period cannot be the oldest in the coarser one. A period that spans the last age is
 *   therefore empty once its oldest snapshot expires.
 * - A snapshot with a synthetic date does not fill a period, and is retained up to the last age.
 *   `nextSnapshotStamp` assigns such dates after a snapshot from a clock that was ahead, and all those
 *   snapshots would appear to be from the same moment.
 * - A snapshot that is retained anyway does not fill a period either. It may be deleted later, and
 *   another snapshot of its period must then remain.
 *
 * If the snapshots are members of sets, those that replication created are also thinned out before
 * the pattern's first age. The newest complete set never expires. A member expires only together
 * with the members that have the same pattern, so that the retained sets stay complete.
 * @param snapshots those of the volume and of the volumes in `sets`. Others are ignored.
 */
export function selectExpiredSnapshots(
  snapshots: readonly RetentionCandidate[],
  volume: string,
  options: RetentionOptions,
): string[] {
  const { replicated = [], alike = [] } = options.sets ?? {};
  const complete = snapshots.filter(({ subvolume }) => subvolume.readonly);
  const newestSet = new Set(newestCompleteSet(complete, replicated).map(({ name }) => name));
  const manual = new Set(complete.filter(isManualSnapshot).map(({ name }) => name));
  const isProtected = (name: string) => newestSet.has(name) || manual.has(name) || options.isProtected(name);
  const candidates = complete
    .filter((each) => each.volume === volume || alike.includes(each.volume))
    .filter(canExpire)
    .sort(bySnapshotDate);
  const allSeries = Map.groupBy(candidates, (each) => `${each.volume}@${each.kind}@${each.mark}`);
  const expired = new Set(
    [...allSeries.values()].flatMap((series) => selectExpired(series, { ...options, isProtected })),
  );
  const retainedMembers = candidates.filter(
    (each) => options.sets && each.kind === 'plain' && !expired.has(each),
  );
  const retainedDates = new Set(retainedMembers.map(({ at }) => at));
  return candidates
    .filter((each) => each.volume === volume && expired.has(each) && !retainedDates.has(each.at))
    .map(({ name }) => name);
}

/** @param series the plain snapshots of one volume, or its sent markers for one host, oldest first */
function selectExpired(
  series: readonly Dated[],
  { ages, now, isProtected, sets }: RetentionOptions,
): Dated[] {
  const unprotected = series.slice(0, -1).filter(({ name }) => !isProtected(name));
  const synthetic = withSyntheticDates(series);
  const outside = (pattern: readonly number[]) => {
    const retained = new Set(selectRetained(unprotected, pattern, now, synthetic));
    return unprotected.filter((each) => !retained.has(each));
  };
  if (sets === undefined) return outside(ages);
  const [firstAge = Number.POSITIVE_INFINITY] = ages;
  const thinning = [...THINNING_AGES_MS.filter((age) => age < firstAge), firstAge, Number.POSITIVE_INFINITY];
  return [...outside(ages), ...outside(thinning).filter(isReplicationSnapshot)];
}

interface Dated extends RetentionCandidate {
  at: number;
}

function canExpire(snapshot: RetentionCandidate): snapshot is Dated {
  return (snapshot.kind === 'plain' || snapshot.kind === 'sent') && snapshot.at !== null;
}

/**
 * Returns the snapshots that are within a millisecond of a neighbor. Their dates reflect only their
 * order, not a clock.
 * @param series oldest first
 */
function withSyntheticDates(series: readonly Dated[]): ReadonlySet<Dated> {
  const isAdjacent = (one: Dated | undefined, other: Dated | undefined) =>
    one !== undefined && other !== undefined && other.at - one.at < 1_000;
  return new Set(
    series.filter(
      (each, index) => isAdjacent(series[index - 1], each) || isAdjacent(each, series[index + 1]),
    ),
  );
}

/**
 * Returns the snapshots to retain. Each age thins out the ones that the shorter ages have left.
 * @param series oldest first
 */
function selectRetained(
  series: readonly Dated[],
  ages: readonly number[],
  now: number,
  synthetic: ReadonlySet<Dated>,
): readonly Dated[] {
  const longest = ages.at(-1);
  if (longest === undefined) return series;
  const age = ({ at }: Dated) => now - at / 1000;
  let remaining = series;
  for (const period of ages.slice(0, -1)) {
    const seen = new Set<number>();
    remaining = remaining.filter((each) => {
      if (synthetic.has(each)) return true;
      const periodIndex = Math.floor(each.at / 1000 / period);
      const isOldest = !seen.has(periodIndex);
      seen.add(periodIndex);
      return isOldest || age(each) < period;
    });
  }
  return remaining.filter((each) => age(each) <= longest);
}
