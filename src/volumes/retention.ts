import { bySnapshotDate, type SnapshotName } from './snapshot-name.ts';

export type RetentionCandidate = SnapshotName & {
  /** A writable snapshot is the remainder of an interrupted transfer. */
  subvolume: { readonly: boolean };
};

/**
 * Returns the snapshots of one volume that its retention pattern does not cover, oldest first. The
 * pattern `a:b:c:d` retains every snapshot younger than a, then the oldest one in each period of
 * length a up to age b, of length b up to age c, and of length c up to age d. It retains nothing
 * older than d. Periods are counted from the epoch, in UTC.
 *
 * These snapshots never expire: the newest plain one, from which the volume would be restored;
 * protected, undated and partially received ones; and safety snapshots, which a user has to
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
 * @param ages in milliseconds, ascending. If empty, nothing expires.
 * @param now in unix milliseconds. Snapshots with a later date are retained.
 */
export function selectExpiredSnapshots(
  snapshots: readonly RetentionCandidate[],
  {
    ages,
    now,
    isProtected,
  }: { ages: readonly number[]; now: number; isProtected: (name: string) => boolean },
): string[] {
  const groups = Map.groupBy(snapshots.filter(canExpire).toSorted(bySnapshotDate), ({ kind, mark }) =>
    kind === 'plain' ? kind : `${kind}@${mark}`,
  );
  return [...groups.values()]
    .flatMap((series) => {
      const unprotected = series.slice(0, -1).filter(({ name }) => !isProtected(name));
      const retained = new Set(selectRetained(unprotected, ages, now, withSyntheticDates(series)));
      return unprotected.filter((each) => !retained.has(each));
    })
    .sort(bySnapshotDate)
    .map(({ name }) => name);
}

interface Dated extends RetentionCandidate {
  at: number;
}

function canExpire(snapshot: RetentionCandidate): snapshot is Dated {
  const { kind, at, subvolume } = snapshot;
  return (kind === 'plain' || kind === 'sent') && at !== null && subvolume.readonly;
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
