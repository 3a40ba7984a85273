// Measures how a deploy, a restart and a move affect the clients of a web service with PostgreSQL,
// compared with plain Compose on the same node. Runs in the lab and has the same requirements.
// Usage: `npm run bench:deploy -- [--rate N] [--rounds N] [--mounted-files N] [--chart FILE.svg] [--parts compose,up,…]`
// docs/design/benchmarks.md explains the tables that it prints.
import { writeFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { NODES } from './cutover/app.ts';
import { type MeasuredRun, measureRun } from './cutover/measure.ts';
import { describeRun, scenariosTable, seconds, stepsTable, verdict } from './cutover/table.ts';
import { latencyChart } from './deploy/latency-chart.ts';
import { createScenarios, SCENARIO_NAMES, type ScenarioName } from './deploy/scenarios.ts';
import { markdown } from './markdown.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

type DeployRun = MeasuredRun & { servedAfterMs: number };

/** How much longer than in the scenario `against` each measure may be. */
const TARGETS = [
  ['Longest wait when one service changes', 'up', 'compose', 'longestWaitMs', 500],
  ['The same with start-first', 'start-first', 'quiet', 'longestWaitMs', 100],
  ['The same for a broken release', 'broken', 'quiet', 'longestWaitMs', 100],
  ['Time until the new release serves', 'up', 'compose', 'servedAfterMs', 2_000],
  ['Longest wait in a restart', 'restart', 'bare', 'longestWaitMs', 700],
  ['Longest wait in a move', 'move', 'bare', 'longestWaitMs', 700],
] as const;

/** Compares the two scenarios within each round, and shows the median of the differences. */
function targetsTable(results: ReadonlyMap<ScenarioName, readonly DeployRun[]>): string {
  const rows = TARGETS.flatMap(([title, scenario, against, measure, allowedMs]) => {
    const [own, other] = [scenario, against].map((name) => results.get(name)?.map((run) => run[measure]));
    if (!own || !other) return [];
    const extra = median(own.map((value, round) => value - (other[round] ?? Number.NaN)));
    const target = `${seconds(allowedMs)}: ${verdict(extra <= allowedMs)}`;
    return [
      [title, seconds(median(own)), `\`${against}\`: ${seconds(median(other))}`, seconds(extra), target],
    ];
  });
  return markdown(['Measure', 'covey', 'Compared with', 'Difference', 'Target'], rows);
}

const { values } = parseArgs({
  options: {
    rate: { type: 'string', default: '20' },
    rounds: { type: 'string', default: '7' },
    parts: { type: 'string', default: SCENARIO_NAMES.join(',') },
    'mounted-files': { type: 'string', default: '0' },
    chart: { type: 'string' },
  },
});
const count = z.coerce.number().int().positive();
const { rate, rounds } = z.object({ rate: count, rounds: count }).parse(values);
const mountedFiles = z.coerce.number().int().nonnegative().parse(values['mounted-files']);
const parts = z.array(z.enum(SCENARIO_NAMES)).parse(values.parts.split(','));
if (values.chart && !parts.includes('move')) throw new Error('`--chart` needs the part `move`.');

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(NODES.length, { log: print, signal });
  const scenarios = await createScenarios({ cleanup, signal, mountedFiles });
  const results = new Map<ScenarioName, DeployRun[]>(parts.map((name) => [name, []]));
  for (let round = 1; round <= rounds; round++) {
    for (const name of parts) {
      const run = await measureRun(scenarios[name], rate, signal);
      results.get(name)?.push({ ...run, servedAfterMs: scenarios[name].servedAfterMs?.() ?? Number.NaN });
      print(`Round ${round}, ${name}: ${describeRun(run)}`);
    }
  }
  for (const name of ['up', 'restart', 'move'] as const)
    if (results.has(name)) print(`\n${stepsTable(name, results.get(name) ?? [])}`);
  print(`\n${scenariosTable(results)}\n\n${targetsTable(results)}`);
  if (values.chart) await writeFile(values.chart, latencyChart(results.get('move') ?? [], rate));
} finally {
  await cleanup.run();
}
