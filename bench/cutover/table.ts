import { markdown } from '../markdown.ts';
import { median, quantile } from '../statistics.ts';
import { longestOutage, type Measurement } from './measure.ts';

/** The target: a client waits at most this much longer than for a bare stop and start. */
const ALLOWED_EXTRA_MS = 500;

const MIB = 1024 * 1024;
const ms = (value: number) => `${value.toFixed(value < 10 ? 2 : 0)} ms`;

/** Returns a table with one row per scenario and connection type, and a total for each scenario. */
export function requestsTable(results: Readonly<Record<string, Measurement>>): string {
  const rows = Object.entries(results).flatMap(([scenario, { samples }]) => {
    const byWay = Map.groupBy(samples, ({ way }) => way);
    const all: [string, typeof samples][] = [...[...byWay].toSorted(), ['all', samples]];
    return all.map(([way, group]) => [
      scenario,
      way,
      `${group.length}`,
      `${group.filter(({ problem }) => problem !== undefined).length}`,
      `${group.filter(({ retried }) => retried).length}`,
      ms(
        quantile(
          group.map(({ wait }) => wait),
          0.99,
        ),
      ),
      ms(longestOutage(group)),
    ]);
  });
  return markdown(['what', 'by', 'requests', 'failed', 'retried', 'p99', 'longest wait'], rows);
}

/**
 * Returns a table with the runs and the duration of each scenario, and compares its longest wait
 * with the baseline.
 */
export function operationsTable(results: Readonly<Record<string, Measurement>>): string {
  const { bare } = results;
  const limit = bare && longestOutage(bare.samples) + ALLOWED_EXTRA_MS;
  const rows = Object.entries(results).map(([scenario, { samples, durations, sentBytes }]) => {
    const longest = longestOutage(samples);
    const verdict =
      limit === undefined || !['redeploy', 'move', 'beside'].includes(scenario)
        ? '-'
        : `${ms(limit)}: ${longest <= limit ? 'reached' : '**missed**'}`;
    return [
      scenario,
      `${durations.length}`,
      ms(median(durations)),
      `${(median(sentBytes) / MIB).toFixed(1)} MiB`,
      ms(longest),
      verdict,
    ];
  });
  return markdown(['what', 'times', 'median', 'sent', 'longest wait', 'aim'], rows);
}

/** Returns the first `limit` failed requests, one per line. */
export function formatFailures({ samples }: Measurement, limit: number): string[] {
  return samples
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ at, node, way, problem }) =>
      problem === undefined ? [] : [`${(at / 1000).toFixed(1)} s, ${node}, ${way}: ${problem}`],
    )
    .slice(0, limit);
}
