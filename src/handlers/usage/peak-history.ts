/** The period that one value covers. */
export const BUCKET_MS = 10 * 60_000;
/** The buckets cover one day. */
export const BUCKET_COUNT = 144;

/**
 * The peak values of some metrics in each ten minutes of the last day, stored by name. Each metric
 * needs about 600 bytes per name.
 */
export interface PeakHistory<Metric extends string> {
  record(name: string, values: Record<Metric, number>): void;
  /** Returns the sorted names that have a value from the last day. */
  names(): string[];
  /**
   * Returns one value per ten minutes for each metric, or -1 for no data. The last is still open.
   */
  series(name: string): Record<Metric, number[]>;
  /** Returns the start of the current ten minutes, in Unix milliseconds. */
  since(): number;
}

export function createPeakHistory<Metric extends string>(
  metrics: readonly Metric[],
  now: () => number = Date.now,
): PeakHistory<Metric> {
  const width = metrics.length + 1;
  /** For each name, a ring buffer. Each slot holds the bucket's number, followed by its peaks. */
  const rings = new Map<string, { numbers: Float32Array; newest: number }>();
  const currentBucket = () => Math.floor(now() / BUCKET_MS);

  function sweep(): void {
    for (const [name, { newest }] of rings) if (newest <= currentBucket() - BUCKET_COUNT) rings.delete(name);
  }

  return {
    record: (name, values) => {
      const bucket = currentBucket();
      const ring = rings.get(name) ?? {
        numbers: new Float32Array(BUCKET_COUNT * width).fill(-1),
        newest: bucket,
      };
      rings.set(name, ring);
      const offset = (bucket % BUCKET_COUNT) * width;
      const isNew = ring.numbers[offset] !== bucket;
      const before = ring.numbers.slice(offset + 1, offset + width);
      const next = metrics.map((metric, index) =>
        Math.max(isNew ? -1 : (before[index] ?? -1), values[metric]),
      );
      ring.numbers.set([bucket, ...next], offset);
      ring.newest = bucket;
    },
    names: () => {
      sweep();
      return [...rings.keys()].toSorted();
    },
    series: (name) => {
      const last = currentBucket();
      const numbers = rings.get(name)?.numbers;
      const all = Array.from({ length: BUCKET_COUNT }, (_, index) => last - BUCKET_COUNT + 1 + index);
      const seriesAt = (index: number) =>
        all.map((bucket) => {
          const offset = (bucket % BUCKET_COUNT) * width;
          return numbers?.[offset] === bucket ? Math.round(numbers[offset + 1 + index] ?? -1) : -1;
        });
      return Object.fromEntries(metrics.map((metric, index) => [metric, seriesAt(index)])) as Record<
        Metric,
        number[]
      >;
    },
    since: () => currentBucket() * BUCKET_MS,
  };
}
