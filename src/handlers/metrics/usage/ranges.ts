import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { poll } from '../../../lib/retry.ts';
import { sleep } from '../../../lib/sleep.ts';

/** A period that ends now, divided into `count` buckets of `intervalMs`. */
export interface UsageRange {
  intervalMs: number;
  count: number;
}

/** The stored ranges. Their order and sizes are part of the history file's format. */
export const USAGE_RANGES = {
  hour: { intervalMs: 20_000, count: 180 },
  day: { intervalMs: 10 * MINUTE_MS, count: 144 },
  week: { intervalMs: HOUR_MS, count: 168 },
} as const satisfies Record<string, UsageRange>;

/** Returns the range that a request names, by default the day. Errors: `invalid`. */
export function parseUsageRange(name: string): UsageRange {
  const [, range] = Object.entries(USAGE_RANGES).find(([each]) => each === (name || 'day')) ?? [];
  if (range) return range;
  throw new CoveyError('invalid', `${JSON.stringify(name.slice(0, 40))} is not a valid time range.`, {
    hint: 'Use "hour", "day" or "week".',
  });
}

/** Returns the number of the bucket that contains a time in Unix milliseconds. */
export const bucketAt = ({ intervalMs }: UsageRange, at: number): number => Math.floor(at / intervalMs);

/** Returns the time fields of a reply. The interval is set only if the request names a range. */
export function timeAxisOf(rangeName: string, at: number): { since: number; intervalMs?: number } {
  const range = parseUsageRange(rangeName);
  const { intervalMs } = range;
  return { since: bucketAt(range, at) * intervalMs, ...(rangeName && { intervalMs }) };
}

/** A timer may fire slightly early, which would put two samples into one bucket. */
const TIMER_MARGIN_MS = 50;

/** Calls `sample` at the start of each of the shortest buckets, until the signal aborts. */
export function sampleEachBucket(
  sample: () => unknown,
  onError: (error: CoveyError) => void,
  signal: AbortSignal,
): Promise<void> {
  const { intervalMs } = USAGE_RANGES.hour;
  const sampleNext = async () => {
    await sleep(intervalMs - (Date.now() % intervalMs) + TIMER_MARGIN_MS, signal);
    if (!signal.aborted) await sample();
  };
  return poll(sampleNext, { intervalMs: 0, onError }, signal);
}
