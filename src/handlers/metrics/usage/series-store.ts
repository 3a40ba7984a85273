import { bucketAt, USAGE_RANGES, type UsageRange } from './ranges.ts';

/** The value of a bucket without data. */
export const NO_DATA = -1;

/** Returns the sum of the buckets that have data. */
export const totalOf = (counts: readonly number[]): number =>
  counts.reduce((total, count) => total + Math.max(0, count), 0);

const RANGES: readonly UsageRange[] = Object.values(USAGE_RANGES);
const bucketCountOf = (ranges: readonly UsageRange[]) => ranges.reduce((sum, { count }) => sum + count, 0);
const BUCKETS_PER_METRIC = bucketCountOf(RANGES);
const OFFSETS = new Map(RANGES.map((range, index) => [range, bucketCountOf(RANGES.slice(0, index))]));

/** The history of one node, app or site. Times are in Unix milliseconds. */
interface SeriesEntry {
  createdAt: number;
  updatedAt: number;
  /** For each metric, one ring buffer per range. Each ring ends with the bucket of `updatedAt`. */
  values: Float32Array;
}

/** The content of a store, independent of its metrics. */
export interface SeriesEntries {
  readonly entries: Map<string, SeriesEntry>;
  readonly bytesPerEntry: number;
  /** Adds an entry. If the store is full, the entry that has been idle longest is dropped. */
  add(key: string, entry: SeriesEntry): void;
  /** Drops the entries that have no value in any range. */
  dropExpired(): void;
}

/** Stores some metrics by key, in all ranges. Each metric needs 2 KB per key. */
export interface SeriesStore<Metric extends string> extends SeriesEntries {
  /** Replaces each metric's value in the current bucket of each range. */
  update(key: string, next: (metric: Metric, before: number, range: UsageRange) => number): void;
  recordPeaks(key: string, values: Record<Metric, number>): void;
  /** Returns the keys that have a value in the range. */
  keys(range: UsageRange): string[];
  /** Returns one whole number per bucket, up to the bucket that contains `at`. */
  series(key: string, metric: Metric, range: UsageRange, at: number): number[];
}

export function createSeriesStore<Metric extends string>(
  metrics: readonly Metric[],
  maxEntries: number,
  now: () => number,
): SeriesStore<Metric> {
  const entries = new Map<string, SeriesEntry>();
  const length = metrics.length * BUCKETS_PER_METRIC;
  const indexOf = (metric: Metric, range: UsageRange, bucket: number) =>
    metrics.indexOf(metric) * BUCKETS_PER_METRIC + (OFFSETS.get(range) ?? 0) + (bucket % range.count);
  const isInRange = ({ updatedAt }: SeriesEntry, range: UsageRange) =>
    bucketAt(range, updatedAt) > bucketAt(range, now()) - range.count;

  function add(key: string, entry: SeriesEntry): SeriesEntry {
    if (entries.size >= maxEntries) {
      const [idlest] = [...entries].reduce((a, b) => (b[1].updatedAt < a[1].updatedAt ? b : a));
      entries.delete(idlest);
    }
    entries.set(key, entry);
    return entry;
  }

  /** Moves the end of the rings to `at`, which is earlier if the clock was set back. */
  function advance(entry: SeriesEntry, at: number): void {
    for (const range of RANGES) {
      const from = bucketAt(range, Math.min(at, entry.updatedAt));
      const to = Math.min(bucketAt(range, Math.max(at, entry.updatedAt)), from + range.count);
      for (let bucket = from + 1; bucket <= to; bucket += 1)
        for (const metric of metrics) entry.values[indexOf(metric, range, bucket)] = NO_DATA;
    }
    entry.updatedAt = at;
  }

  const update: SeriesStore<Metric>['update'] = (key, next) => {
    const at = now();
    const entry =
      entries.get(key) ??
      add(key, { createdAt: at, updatedAt: at, values: new Float32Array(length).fill(NO_DATA) });
    advance(entry, at);
    for (const range of RANGES) {
      for (const metric of metrics) {
        const index = indexOf(metric, range, bucketAt(range, at));
        entry.values[index] = next(metric, entry.values[index] ?? NO_DATA, range);
      }
    }
  };

  return {
    entries,
    bytesPerEntry: length * Float32Array.BYTES_PER_ELEMENT,
    add,
    dropExpired: () => {
      for (const [key, entry] of entries) if (!isInRange(entry, USAGE_RANGES.week)) entries.delete(key);
    },
    update,
    recordPeaks: (key, values) =>
      update(key, (metric, before) => Math.max(before, Math.round(values[metric]))),
    keys: (range) => [...entries].flatMap(([key, entry]) => (isInRange(entry, range) ? [key] : [])),
    series: (key, metric, range, at) => {
      const { updatedAt = 0, values } = entries.get(key) ?? {};
      const newest = bucketAt(range, updatedAt);
      const first = bucketAt(range, at) - range.count + 1;
      return Array.from({ length: range.count }, (_, index) => {
        const bucket = first + index;
        const isStored = bucket <= newest && bucket > Math.max(-1, newest - range.count);
        return isStored ? Math.round(values?.[indexOf(metric, range, bucket)] ?? NO_DATA) : NO_DATA;
      });
    },
  };
}
