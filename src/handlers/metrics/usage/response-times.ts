import { bucketAt, type UsageRange } from './ranges.ts';

/** Durations go into a logarithmic histogram with four steps per doubling, up to an hour. */
const HISTOGRAM_STEPS = 88;
const stepOf = (ms: number) => Math.min(HISTOGRAM_STEPS - 1, Math.round(4 * Math.log2(1 + ms)));
const durationOf = (step: number) => Math.round(2 ** (step / 4) - 1);

/** Tracks the response times of each site in the current bucket of each range. */
export function createResponseTimeTracker(now: () => number) {
  const current = new Map<UsageRange, { bucket: number; bySite: Map<string, Float32Array> }>();
  return {
    /** Returns the bucket's new 95th percentile. Each duration stands for `weight` requests. */
    add(site: string, range: UsageRange, durationsMs: readonly number[], weight: number): number {
      const bucket = bucketAt(range, now());
      const last = current.get(range);
      const bySite = last?.bucket === bucket ? last.bySite : new Map<string, Float32Array>();
      current.set(range, { bucket, bySite });
      const times = bySite.get(site) ?? new Float32Array(HISTOGRAM_STEPS);
      bySite.set(site, times);
      for (const step of durationsMs.map(stepOf)) times[step] = (times[step] ?? 0) + weight;
      return percentile95(times);
    },
    /** Drops the histograms of all other sites. */
    retain(sites: ReadonlyMap<string, unknown>): void {
      for (const { bySite } of current.values())
        for (const site of bySite.keys()) if (!sites.has(site)) bySite.delete(site);
    },
  };
}

/** Returns the 95th percentile of a histogram, in milliseconds. */
function percentile95(times: Float32Array): number {
  const all = times.reduce((sum, each) => sum + each, 0);
  let sum = 0;
  const step = times.findIndex((each) => {
    sum += each;
    return sum >= all * 0.95;
  });
  return all === 0 ? 0 : durationOf(step);
}
