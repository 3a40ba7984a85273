import { markdown } from '../markdown.ts';
import { median, quantile } from '../statistics.ts';
import type { Costs, Join, Spread } from './runs.ts';

const max = (values: readonly number[]) => values.reduce((a, b) => Math.max(a, b), 0);
const mean = (values: readonly number[]) => values.reduce((a, b) => a + b, 0) / values.length;
const kib = (bytes: number) => `${(bytes / 1024).toFixed(bytes < 10 * 1024 ? 2 : 1)} KiB`;

export function spreadTable(results: readonly Spread[]): string {
  return markdown(
    ['nodes', 'lost', 'how', 'median', 'most', 'aim', 'reached'],
    results.map(({ nodes, loss, news, rounds, aim }) => [
      `${nodes}`,
      `${loss * 100} %`,
      news ? 'news and exchanges' : 'exchanges alone',
      `${median(rounds)}`,
      `${max(rounds)}`,
      aim.toFixed(1),
      max(rounds) <= aim ? 'yes' : '**no**',
    ]),
  );
}

export function costsTable(results: readonly Costs[]): string {
  return markdown(
    ['nodes', 'at rest', 'one change a round', 'one of each node', 'p99 of that', 'most'],
    results.map(({ nodes, rest, one, each }) => [
      `${nodes}`,
      ...[mean(rest), mean(one), mean(each), quantile(each, 0.99), max(each)].map(kib),
    ]),
  );
}

export function joinTable(results: readonly Join[]): string {
  return markdown(
    ['nodes', 'one that starts', 'all at once', 'longest message', 'bytes a node and round', 'most'],
    results.map(({ nodes, one, all, longest, bytes }) => [
      `${nodes}`,
      `${max(one)} rounds`,
      `${max(all)} rounds`,
      kib(longest),
      kib(mean(bytes)),
      kib(max(bytes)),
    ]),
  );
}
