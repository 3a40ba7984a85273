import type { ServiceUse__Output as ServiceUse } from '../../src/generated/covey/v1/ServiceUse.ts';

/** One value for each interval. Null is a gap. */
export type SeriesValues = readonly (number | null)[];

/** The intervals of a reply's series. `since` is the start of the last one, in Unix milliseconds. */
export interface SeriesTiming {
  since: number;
  intervalMs: number;
}

/** Returns a map key for a service on a node. */
export const serviceKeyOf = ({ node, service }: { node: string; service: string }): string =>
  `${node} ${service}`;

/**
 * Returns the CPU usage of each service between two samples, in percent of one core. Omits a
 * service that is new or whose containers restarted.
 */
export function computeCpuPercent(
  before: readonly ServiceUse[],
  after: readonly ServiceUse[],
): Map<string, number> {
  const previousByKey = new Map(before.map((each) => [serviceKeyOf(each), each]));
  return new Map(
    after.flatMap((each) => {
      const previous = previousByKey.get(serviceKeyOf(each));
      if (!previous || each.at <= previous.at || each.cpuMs < previous.cpuMs) return [];
      return [
        [serviceKeyOf(each), Math.round(((each.cpuMs - previous.cpuMs) / (each.at - previous.at)) * 100)],
      ];
    }),
  );
}

/** Converts a series of the API, in which -1 is a gap, and multiplies it by `factor`. */
export const toValues = (numbers: readonly number[], factor = 1): SeriesValues =>
  numbers.map((each) => (each < 0 ? null : each * factor));

export const sumOf = (...values: SeriesValues): number =>
  values.reduce<number>((sum, each) => sum + (each ?? 0), 0);

/** Joins series of equal length. The result has a gap only if all of them have one. */
export const combineSeries = (
  all: readonly SeriesValues[],
  join: (...values: number[]) => number,
): SeriesValues =>
  (all[0] ?? []).map((_, index) => {
    const present = all.flatMap((values) => values[index] ?? []);
    return present.length > 0 ? join(...present) : null;
  });

/** A peer takes one sample in this time. */
export const SAMPLE_INTERVAL_MS = 20_000;

/** Fills each gap of one or two values with the previous value. */
export const bridgeShortGaps = (values: SeriesValues): SeriesValues =>
  values.map((value, index) => {
    const at = (offset: number) => values[index + offset] ?? null;
    if (value !== null) return value;
    if (at(1) !== null) return at(-1) ?? at(-2);
    return at(2) === null ? null : at(-1);
  });

/** Converts counts to rates per second. The last interval has only the samples taken so far. */
export function toRates(
  counts: SeriesValues,
  { since, intervalMs }: SeriesTiming,
  now: number,
): SeriesValues {
  const samples = Math.max(1, Math.ceil((now - since) / SAMPLE_INTERVAL_MS));
  const lastMs = Math.min(intervalMs, samples * SAMPLE_INTERVAL_MS);
  return counts.map(
    (count, index) => count && (count * 1_000) / (index === counts.length - 1 ? lastMs : intervalMs),
  );
}

/** Returns the start times of the intervals, from the first one in which a series is above zero. */
export function fitTimes(all: readonly SeriesValues[], { since, intervalMs }: SeriesTiming): number[] {
  const lengths = all.map((values) => {
    const first = values.findIndex(Boolean);
    // An axis needs two times.
    return first < 0 ? 0 : Math.max(2, values.length - first);
  });
  const length = Math.max(0, ...lengths);
  return Array.from({ length }, (_, index) => since - (length - 1 - index) * intervalMs);
}
