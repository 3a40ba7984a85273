import { DAY_MS, HOUR_MS } from '../../lib/durations.ts';

/** The used bytes of a disk at a time in Unix milliseconds. */
export type DiskSample = [at: number, used: number];

export interface DiskForecast {
  bytesPerDay: number;
  fullInMs: number;
}

export const DISK_HISTORY_DAYS = 28;

/**
 * Estimates when a disk will be full. Returns undefined without sustained growth.
 *
 * The rate comes from the lowest usage in each period, which temporary files do not raise. A single
 * import of up to a day raises at most two daily minimums, and at most five 6-hour minimums.
 */
export function forecastDisk(
  history: readonly DiskSample[],
  { size, used, now }: { size: number; used: number; now: number },
): DiskForecast | undefined {
  const samples: DiskSample[] = [...history, [now, used]];
  const days = periodsOf(samples, now, DAY_MS, DISK_HISTORY_DAYS);
  const daily = changesOf(days);
  const thirdLargest = daily.slice(0, 5).toSorted((a, b) => b - a)[2] ?? 0;
  const uninterrupted = 4 * Math.min(...changesOf(periodsOf(samples, now, 6 * HOUR_MS, 7)));
  const recentRate = Math.max(thirdLargest, uninterrupted);
  if (recentRate <= 0) return undefined;

  // A peak fills the disk first, but only one that recurs is expected again.
  const peaks = days.slice(0, 3).map((day, age) => (day?.high ?? 0) + age * recentRate);
  const dailyPeak = Math.max(used, Math.min(...peaks));
  const { bytesPerDay, peak } = trendOfCycle(days, recentRate) ?? {
    bytesPerDay: recentRate,
    peak: dailyPeak,
  };
  if (bytesPerDay <= 0) return undefined;
  return { bytesPerDay, fullInMs: (Math.max(0, size - peak) / bytesPerDay) * DAY_MS };
}

/** The lowest and highest usage in a period, or undefined if the peer was not running. */
type Period = { low: number; high: number } | undefined;

/** Returns the last `count` periods, newest first. */
function periodsOf(samples: readonly DiskSample[], now: number, lengthMs: number, count: number): Period[] {
  const groups = Map.groupBy(samples, ([at]) => Math.floor((now - at) / lengthMs));
  return Array.from({ length: count }, (_, age) => {
    const values = groups.get(age)?.map(([, used]) => used);
    return values && { low: Math.min(...values), high: Math.max(...values) };
  });
}

/** Returns the growth of the minimum from each period to the next, newest first. */
function changesOf(periods: readonly Period[]): number[] {
  return periods.slice(1).map((earlier, age) => {
    const later = periods[age];
    return earlier && later ? later.low - earlier.low : 0;
  });
}

/**
 * Returns the growth from one cycle to the next, if a cleanup such as a weekly purge has happened
 * twice and is not overdue.
 */
function trendOfCycle(
  days: readonly Period[],
  recentRate: number,
): { bytesPerDay: number; peak: number } | undefined {
  const [last, previous] = changesOf(days).flatMap((change, age) => (change < -recentRate / 2 ? [age] : []));
  if (last === undefined || previous === undefined) return undefined;
  const length = previous - last;
  const [today, cycleAgo] = [days[0], days[length]];
  if (last >= length || !today || !cycleAgo) return undefined;
  const peak = Math.max(...days.slice(0, length + 1).map((day) => day?.high ?? 0));
  const bytesPerDay = (today.low - cycleAgo.low) / length;
  return { bytesPerDay: Math.min(recentRate, bytesPerDay), peak };
}
