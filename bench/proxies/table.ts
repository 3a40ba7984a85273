import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import { PROXY_CPU_COLUMNS, type ProxySample } from './measure.ts';
import type { ProxyVariant } from './variants.ts';

/** The share of kamal-proxy's requests per second that covey should reach. */
const TARGET_RATIO = 0.9;

/** Returns the table of one workload. A ratio is the median of the ratios within a round. */
export function proxiesTable(
  title: string,
  results: ReadonlyMap<ProxyVariant['name'], readonly ProxySample[]>,
): string {
  const rows = [...results].map(([name, samples]) => {
    const rates = samples.map(({ requestsPerSecond }) => requestsPerSecond);
    const ratioTo = (baseline: readonly ProxySample[] | undefined) =>
      baseline &&
      median(baseline.map(({ requestsPerSecond }, round) => (rates[round] ?? 0) / requestsPerSecond));
    const toKamal = ratioTo(results.get('kamal-proxy'));
    const cpu = PROXY_CPU_COLUMNS.map((_, column) => median(samples.map((each) => each.cpu[column] ?? 0)));
    return [
      name,
      median(rates).toFixed(0),
      toKamal?.toFixed(2) ?? '',
      ratioTo(results.get('Caddy alone'))?.toFixed(2) ?? '',
      ...cpu.map((micros) => (micros > 0 ? `${micros.toFixed(0)} µs` : '')),
      name === 'covey' ? `${TARGET_RATIO}: ${verdict(toKamal)}` : '',
    ];
  });
  return markdown([title, 'Requests/s', 'vs kamal-proxy', 'vs Caddy', ...PROXY_CPU_COLUMNS, 'Target'], rows);
}

function verdict(ratio: number | undefined): string {
  if (ratio === undefined) return 'not measured';
  return ratio >= TARGET_RATIO ? 'met' : '**missed**';
}
