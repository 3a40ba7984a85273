import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { listMetrics, metricsPage } from '../../../docs/generate/metrics-page.ts';
import { root } from '../../../docs/generate/root.ts';

test('docs/reference/metrics.md is up to date', () => {
  const hasPage = readFileSync(`${root}docs/reference/metrics.md`, 'utf8') === metricsPage();
  expect(hasPage, 'docs/reference/metrics.md is outdated: run `npm run docs`').toBe(true);
});

test.each(listMetrics())(
  '$name follows the Prometheus naming conventions',
  ({ name, help, type, labels }) => {
    expect(name).toMatch(/^covey_[a-z0-9]+(_[a-z0-9]+)*$/);
    expect(name.endsWith('_total')).toBe(type === 'counter');
    expect(name).not.toMatch(/_(ms|milliseconds|minutes|kb|mb|percent)(_|$)/);
    expect(help).toMatch(/\S.*\.$/);
    // These labels are attached to each scrape target, so Prometheus would rename covey's.
    for (const label of ['job', 'instance', 'node']) expect(labels).not.toContain(label);
  },
);
