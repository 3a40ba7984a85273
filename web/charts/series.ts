import type { ServiceUse__Output as ServiceUse } from '../../src/generated/covey/v1/ServiceUse.ts';
import { formatTime } from '../format.ts';
import { t } from '../i18n.ts';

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

/** The time that one value of a 24-hour series covers. */
const INTERVAL_MS = 10 * 60_000;

/**
 * Returns a function that formats the start time of the value at an index. `since` is the start
 * time of the last value.
 */
export const createTimeLabels =
  (since: number, count: number) =>
  (at: number): string =>
    at >= count - 1 ? t('now') : formatTime(since - (count - 1 - at) * INTERVAL_MS);

/** A rate is computed over at least this time, because it would fluctuate over a shorter one. */
const MIN_RATE_WINDOW_MS = 60_000;

/**
 * Converts request counts to requests per second. The last count belongs to the current, incomplete
 * interval.
 */
export const toRequestRates = (requests: readonly number[], since: number, now: number): number[] =>
  requests.map((count, at) => {
    const isLast = at === requests.length - 1;
    const durationMs = isLast
      ? Math.min(INTERVAL_MS, Math.max(MIN_RATE_WINDOW_MS, now - since))
      : INTERVAL_MS;
    return count < 0 ? count : (count / durationMs) * 1_000;
  });
