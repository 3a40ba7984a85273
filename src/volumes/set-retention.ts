import { HOUR_MS, MINUTE_MS } from '../lib/durations.ts';
import { type RetentionCandidate, selectExpiredSnapshots } from './retention.ts';
import { isReplicationSnapshot, newestCompleteSet } from './sets.ts';

/** The volumes of an app whose snapshots are created in sets. */
export interface SetRetention {
  /** The volumes that a failover needs a complete set of. */
  replicated: readonly string[];
  /** The volumes that have the same retention pattern as the purged volume. */
  alike: readonly string[];
}

/** The snapshots of replications are all retained for 5 minutes, then one of every 5 minutes. */
const THINNING_AGES_MS = [5 * MINUTE_MS, HOUR_MS];

/**
 * Like `selectExpiredSnapshots`, for a volume whose snapshots are members of sets:
 *
 * - Snapshots that replication created are thinned out before the pattern's first age.
 * - The newest complete set never expires.
 * - A member expires only together with the members that have the same pattern, so that the
 *   retained sets stay complete.
 * @param snapshots the node's snapshots of all the app's volumes
 */
export function selectExpiredSetMembers(
  snapshots: readonly RetentionCandidate[],
  volume: string,
  { replicated, alike }: SetRetention,
  options: Parameters<typeof selectExpiredSnapshots>[1],
): string[] {
  const complete = snapshots.filter(({ subvolume }) => subvolume.readonly);
  const newestSet = new Set(newestCompleteSet(complete, replicated).map(({ name }) => name));
  const isProtected = (name: string) => newestSet.has(name) || options.isProtected(name);
  const candidates = complete.filter((each) => each.volume === volume || alike.includes(each.volume));
  const expired = new Set(
    [...Map.groupBy(candidates, (each) => each.volume).values()].flatMap((series) =>
      selectExpiredOrThinned(series, { ...options, isProtected }),
    ),
  );
  const retainedDates = new Set(
    candidates.filter(({ kind, name }) => kind === 'plain' && !expired.has(name)).map(({ at }) => at),
  );
  return candidates
    .filter((each) => each.volume === volume && expired.has(each.name) && !retainedDates.has(each.at))
    .map(({ name }) => name);
}

function selectExpiredOrThinned(
  series: readonly RetentionCandidate[],
  options: Parameters<typeof selectExpiredSnapshots>[1],
): string[] {
  const [firstAge = Number.POSITIVE_INFINITY] = options.ages;
  const ages = [...THINNING_AGES_MS.filter((age) => age < firstAge), firstAge, Number.POSITIVE_INFINITY];
  const thinnable = new Set(series.filter(isReplicationSnapshot).map(({ name }) => name));
  const thinned = selectExpiredSnapshots(series, { ...options, ages }).filter((name) => thinnable.has(name));
  return [...selectExpiredSnapshots(series, options), ...thinned];
}
