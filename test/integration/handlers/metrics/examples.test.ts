import { readFileSync } from 'node:fs';
import { parser } from '@prometheus-io/lezer-promql';
import { load } from 'js-yaml';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OPERATION_KINDS } from '../../../../src/engine/operations/log.ts';
import { parseInterval } from '../../../../src/lib/durations.ts';
import { loadConfig } from '../../../support/config.ts';
import { cleanup, startMetricsServer } from './servers.ts';

const read = (name: string) =>
  readFileSync(new URL(`../../../../examples/monitoring/${name}`, import.meta.url), 'utf8');

interface Rule {
  alert: string;
  expr: string;
  for?: string;
  annotations: { summary: string; action: string };
}
interface Panel {
  title: string;
  targets: { expr: string; legendFormat: string }[];
}

const rules = (load(read('covey-alerts.yml')) as { groups: { rules: Rule[] }[] }).groups.flatMap(
  (group) => group.rules,
);
const { panels, templating } = JSON.parse(read('covey-dashboard.json')) as {
  panels: Panel[];
  templating: { list: { query: string }[] };
};

/** The labels that Prometheus adds, as configured by the jobs in `prometheus.yml`. */
const TARGET_LABELS = ['job', 'instance', 'node'];

/** The label names of each metric that a real server exports. */
const scraped = new Map<string, Set<string>>();

beforeAll(async () => {
  const { metrics, url } = await startMetricsServer();
  // A counter has labels only after its first event.
  metrics.watchCall('/covey.v1.Cluster/Deploy')('OK');
  const operation = { app: 'shop', requestId: 'r1', by: 'alice', kind: OPERATION_KINDS[0] };
  await metrics.operations.operation({ ...operation, phase: 'started' });
  await metrics.operations.operation({ ...operation, phase: 'done', durationMs: 1 });
  const body = await (await fetch(`${url}/metrics`)).text();
  for (const [, name = '', labels = ''] of body.matchAll(/^([a-z]\w*)(?:\{(.*)\})? \S+$/gm)) {
    const all = scraped.get(name) ?? new Set();
    for (const [, label = ''] of labels.matchAll(/(\w+)="/g)) all.add(label);
    scraped.set(name, all);
  }
  scraped.set('up', new Set());
});
afterAll(() => cleanup.run());

/** Returns the metrics and labels that an expression uses, and whether it is valid PromQL. */
function analyzeExpression(expr: string): { metrics: string[]; labels: string[]; isWhole: boolean } {
  const text = expr.replaceAll('$node', 'x');
  const found = { metrics: [] as string[], labels: [] as string[], isWhole: true };
  parser.parse(text).iterate({
    enter: ({ type, name, from, to, node }) => {
      const part = text.slice(from, to);
      if (type.isError) found.isWhole = false;
      if (name === 'Identifier' && node.parent?.name === 'VectorSelector') found.metrics.push(part);
      if (name === 'LabelName') found.labels.push(part);
    },
  });
  return found;
}

const expressions = [
  ...rules.map(({ alert, expr, annotations }) => ({
    of: alert,
    expr,
    texts: Object.values(annotations).join(),
  })),
  ...panels.flatMap(({ title, targets }) =>
    targets.map(({ expr, legendFormat }) => ({ of: title, expr, texts: legendFormat })),
  ),
];

describe('an alert or dashboard expression uses only exported metrics and labels', () => {
  test.each(expressions)('$of: $expr', ({ expr, texts }) => {
    const { metrics, labels, isWhole: isValid } = analyzeExpression(expr);
    expect(isValid, 'the expression is valid PromQL').toBe(true);
    expect(metrics.length).toBeGreaterThan(0);
    for (const metric of metrics) expect([...scraped.keys()]).toContain(metric);
    const availableLabels = [
      ...TARGET_LABELS,
      ...metrics.flatMap((metric) => [...(scraped.get(metric) ?? [])]),
    ];
    for (const label of labels) expect(availableLabels).toContain(label);
    for (const [, label] of texts.matchAll(/\{\{ ?(?:\$labels\.)?(\w+) ?\}\}/g))
      expect(availableLabels).toContain(label);
    // The text cannot use a label that the aggregation drops.
    const by = /^(?:sum|min|max|count) by \(([^)]*)\)/.exec(expr)?.[1]?.split(', ');
    if (by)
      for (const [, label] of texts.matchAll(/\{\{ ?(?:\$labels\.)?(\w+) ?\}\}/g))
        expect(by).toContain(label);
  });
});

test('the expression parser of this test finds metrics, labels and syntax errors', () => {
  expect(analyzeExpression('sum by (app) (covey_nothing{shape="x"})')).toEqual({
    metrics: ['covey_nothing'],
    labels: ['app', 'shape'],
    isWhole: true,
  });
  expect(analyzeExpression('sum by (app (covey_nothing').isWhole).toBe(false);
});

test("the dashboard's variable queries a metric that exists", () => {
  const metric = /label_values\((\w+), node\)/.exec(templating.list.map(({ query }) => query).join())?.[1];
  expect([...scraped.keys()]).toContain(metric);
});

test('CoveyServiceDown waits longer than a failed deploy and its undo can take', () => {
  const rule = rules.find(({ alert }) => alert === 'CoveyServiceDown');
  const { timeout } = loadConfig({ env: {}, readFile: () => undefined }).health;
  // The new release and then the previous one may each need the full health timeout.
  expect(parseInterval(rule?.for ?? '')).toBeGreaterThan(2 * timeout);
});

test('each alert has a summary and an action', () => {
  for (const { annotations } of rules)
    expect(annotations).toEqual({
      summary: expect.stringMatching(/\.$/),
      action: expect.stringMatching(/\w/),
    });
});
