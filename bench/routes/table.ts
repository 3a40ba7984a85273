import { markdown } from '../markdown.ts';
import { median, quantile } from '../statistics.ts';
import { HOP_PATHS, type HopPath } from './hops.ts';
import type { ChangeKind, ChangeTimes } from './latency.ts';
import { type Form, forms, type LoadCost } from './loads.ts';
import type { Throughput } from './throughput.ts';
import type { Load, Usage } from './usage.ts';
import type { VariantName } from './variants.ts';

const ms = (value: number) => `${value.toFixed(value < 10 ? 2 : 0)} ms`;

/** The results of one tool (`by`) for one number of apps. */
export interface Changes extends ChangeTimes {
  by: string;
  apps: number;
  kind: ChangeKind;
}

export function changesTable(results: readonly Changes[]): string {
  const kinds: Record<ChangeKind, string> = { map: 'only the map', caddy: 'Caddy too' };
  return markdown(
    ['by', 'apps', 'what changes', 'samples', 'p50', 'p99', 'longest', 'CPU (median)'],
    results.map(({ by, apps, kind, times, cpu }) => [
      by,
      `${apps}`,
      kinds[kind],
      `${times.length}`,
      ms(median(times)),
      ms(quantile(times, 0.99)),
      ms(Math.max(...times)),
      ms(median(cpu)),
    ]),
  );
}

/**
 * Ratios are computed within each round, because other load on the machine slows all variants of a
 * round equally. The table shows their median.
 */
export function throughputTable(results: Record<VariantName, Throughput[]>): string {
  const names = Object.keys(results) as VariantName[];
  const ratio = (name: VariantName, to: VariantName, metric: (round: Throughput) => number) =>
    median(results[name].map((round, index) => metric(round) / metric(results[to][index] ?? round))).toFixed(
      2,
    );
  return markdown(
    ['way', 'requests/s', 'to the chain', 'to the bare map', 'CPU a request', 'to the bare map'],
    names.map((name) => [
      name,
      median(results[name].map(({ rate }) => rate)).toFixed(0),
      ratio(name, 'chain', ({ rate }) => rate),
      ratio(name, 'bare map', ({ rate }) => rate),
      `${median(results[name].map(({ cpu }) => cpu)).toFixed(0)} µs`,
      ratio(name, 'bare map', ({ cpu }) => cpu),
    ]),
  );
}

/** The last column is the median of the ratios within each round. */
export function loadsTable(apps: number, results: Record<Form, LoadCost[]>): string {
  const both = ({ read, load }: LoadCost) => read + load;
  return markdown(
    [`${apps} apps: what Caddy gets`, 'CPU to read it', 'CPU to begin with it', 'both, to the first'],
    forms.map((form) => {
      const ratios = results[form].map((cost, at) => both(cost) / both(results[forms[0]][at] ?? cost));
      const cpu = (field: keyof LoadCost) => ms(median(results[form].map((cost) => cost[field] * 1000)));
      return [form, cpu('read'), cpu('load'), median(ratios).toFixed(2)];
    }),
  );
}

export function hopsTable(results: Record<HopPath, number[][]>): string {
  return markdown(
    ['way', 'requests', 'p50', 'p99', 'p50 to the container'],
    HOP_PATHS.map((path) => {
      const all = results[path].flat();
      const ratios = results[path].map(
        (round, index) => median(round) / median(results.container[index] ?? []),
      );
      return [path, `${all.length}`, ms(median(all)), ms(quantile(all, 0.99)), median(ratios).toFixed(1)];
    }),
  );
}

export function usageTable(apps: number, rest: Usage, load: Load): string {
  const row = (label: string, { cpu, memory }: Usage) => [
    label,
    `${(cpu * 100).toFixed(1)} %`,
    `${memory.now.toFixed(0)} MiB`,
    `${memory.peak.toFixed(0)} MiB`,
  ];
  const busy = `${load.rate.toFixed(0)} changes a second; the last is served ${ms(load.behind)} after its write`;
  return markdown(
    [`${apps} apps`, 'of a core', 'memory at the end', 'peak'],
    [row('at rest', rest), row(busy, load)],
  );
}
