import { HOUR_MS, MINUTE_MS, parseInterval } from '../../lib/durations.ts';
import { maxRetainedSnapshots } from '../definition/schedules.ts';
import { ignoreInvalid, type PolicyRule } from './rule.ts';

type Labels = Readonly<Record<string, string>>;

const REPLICATE_LABEL = 'covey.replicate';

/** More snapshots slow down every write to the volume store, for all apps. */
const MAX_SNAPSHOTS = 500;

/** Each replication of an app with settings snapshots all of its volumes. */
const MIN_REPLICATION_INTERVAL_S = 10;

/** An app with settings retains all replication snapshots for this long, then one per period. */
const THINNING_PERIOD_MS = 5 * MINUTE_MS;

/** Returns 0 if replication is off. Errors: `invalid`. */
const replicationIntervalOf = (labels: Labels): number => parseInterval(labels[REPLICATE_LABEL] ?? '1h');

/** As `maxRetainedSnapshots`, if replication snapshots are thinned to one per hour after an hour. */
function maxThinnedSnapshots(labels: Labels): number {
  const interval = replicationIntervalOf(labels);
  if (interval === 0 || interval >= HOUR_MS) return maxRetainedSnapshots(labels);
  const inFirstHour = THINNING_PERIOD_MS / interval + HOUR_MS / THINNING_PERIOD_MS;
  return inFirstHour + maxRetainedSnapshots({ ...labels, [REPLICATE_LABEL]: '1h' });
}

/** Limits the snapshots that the labels of a volume request. */
export const scheduleRule: PolicyRule = (value, path, { isAdapted }) => {
  const labels = (value ?? {}) as Labels;
  const [interval = 0] = ignoreInvalid(() => [replicationIntervalOf(labels)]);
  if (isAdapted && interval > 0 && interval < MIN_REPLICATION_INTERVAL_S * 1000) {
    const what = `\`${REPLICATE_LABEL}\` is shorter than ${MIN_REPLICATION_INTERVAL_S}s`;
    return [{ path, what, instead: 'Use a longer interval, or remove the label.' }];
  }
  const countSnapshots = isAdapted ? maxThinnedSnapshots : maxRetainedSnapshots;
  const [count = 0] = ignoreInvalid(() => [countSnapshots(labels)]);
  if (count <= MAX_SNAPSHOTS) return [];
  const what = `the schedule would retain more than ${MAX_SNAPSHOTS} snapshots`;
  const instead =
    'Use fewer or shorter ages in `covey.retention`, such as "1h:1d:1w", or longer intervals in `covey.replicate` and `covey.snapshot`.';
  return [{ path, what, instead }];
};
