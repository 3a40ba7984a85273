import {
  BEFORE_COPY_LABEL,
  BEFORE_DEPLOY_LABEL,
  bySnapshotDate,
  RETURNED_LABEL,
  type SnapshotName,
} from './snapshot-name.ts';
import { titleOf } from './titled-snapshots.ts';

const DAY_MS = 24 * 3_600_000;

/** A part's date is the start of its initial copy, which may take days or wait for a node. */
const MAX_AGE_MS = 14 * DAY_MS;

const RECENT_COPY_COUNT = 5;

/**
 * Returns the labeled snapshots of one volume that have expired. Parts, `before-copy` and `before-deploy`
 * snapshots expire after two weeks. Until then, the five newest with each label are retained, and the
 * first of each UTC day, so that a long series of copies or attempts can still be undone.
 * A snapshot with a lifetime expires at its end.
 * @param now in unix milliseconds
 */
export function selectExpiredLabeledSnapshots(snapshots: readonly SnapshotName[], now: number): string[] {
  const timeOf = ({ at }: SnapshotName) => (at ?? 0) / 1000;
  const isOld = (snapshot: SnapshotName) => timeOf(snapshot) < now - MAX_AGE_MS;
  const expiredWith = (label: string) => {
    const copies = snapshots
      .filter(({ kind, mark }) => kind === 'aside' && mark === label)
      .toSorted(bySnapshotDate);
    const days = Map.groupBy(copies, (each) => Math.floor(timeOf(each) / DAY_MS));
    const retained = new Set([
      ...copies.slice(-RECENT_COPY_COUNT),
      ...[...days.values()].map(([first]) => first),
    ]);
    return copies.filter((each) => isOld(each) || !retained.has(each));
  };
  return [
    ...snapshots.filter((each) => each.kind === 'part' && isOld(each)),
    ...snapshots.filter((each) => (titleOf(each)?.until || Number.POSITIVE_INFINITY) <= now),
    ...[BEFORE_COPY_LABEL, BEFORE_DEPLOY_LABEL, RETURNED_LABEL].flatMap(expiredWith),
  ].map(({ name }) => name);
}
