import { createMetrics } from '../../src/handlers/metrics/metrics.ts';
import { registerNodeGauges } from '../../src/handlers/metrics/node-gauges.ts';
import { createFreezeTimes } from '../../src/handlers/volumes/sets/freeze-times.ts';
import { code, escapeMarkdown, markdownTable } from './markdown.ts';

const intro = `# Metrics

Each peer exports these metrics at \`/metrics\`, in the Prometheus text format.
[Monitor with Prometheus](../guides/prometheus.md) explains how to scrape them, and
[examples/monitoring](../../examples/monitoring/README.md) contains a dashboard and alert rules. \`npm run docs\` generates
this page from \`src/handlers/metrics\`.

- A peer also exports the default Node.js metrics of \`prom-client\`: \`process_…\` (CPU, memory and open files) and
  \`nodejs_…\` (garbage collection, handles, and the event loop lag in \`nodejs_eventloop_lag_seconds\`).
  Garbage collection and lag are measured from the first scrape after the peer starts.
- The series of a histogram have the suffixes \`_bucket\`, \`_sum\` and \`_count\`.
- A metric about the node's state is absent until the peer has first measured it.

`;

interface Metric {
  name: string;
  help: string;
  type: string;
  labels: readonly string[];
}

/**
 * Returns covey's own metrics, sorted by name. They are never scraped here, so they need no data
 * source.
 */
export function listMetrics(): Metric[] {
  const { registry } = createMetrics('');
  registerNodeGauges(registry, () => {
    throw new Error('The documentation generator must not scrape metrics.');
  });
  createFreezeTimes(registry, () => false);
  return registry
    .getMetricsAsArray()
    .filter(({ name }) => name.startsWith('covey_'))
    .map((metric) => {
      const { labelNames } = metric as typeof metric & { labelNames: readonly string[] };
      return { name: metric.name, help: metric.help, type: String(metric.type ?? ''), labels: labelNames };
    })
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export function metricsPage(): string {
  const rows = listMetrics().map(({ name, help, type, labels }) => [
    code(name),
    type,
    labels.map(code).join(', '),
    escapeMarkdown(help),
  ]);
  return `${intro}${markdownTable(['Metric', 'Type', 'Labels', 'Description'], rows)}`;
}
