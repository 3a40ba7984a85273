// Measures how a redeploy, a move and a backup affect clients, compared with a bare `docker compose
// stop` and `up` of the same app. Runs in the lab and has the same requirements.
// Usage: `npm run bench:cutover -- [--rate N] [--size MIB] [--rounds N] [--chart FILE.svg]
//   [--parts bare,manual,redeploy,move,beside,quiet,backup]`
// docs/design/benchmarks.md explains the tables that it prints.
import { writeFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { NODES } from './cutover/app.ts';
import { latencyChart } from './cutover/latency-chart.ts';
import { type MeasuredRun, measureRun } from './cutover/measure.ts';
import { createScenarios, SCENARIO_NAMES, type ScenarioName } from './cutover/scenarios.ts';
import { describeRun, scenariosTable, stepsTable, targetsTable } from './cutover/table.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';

const { values } = parseArgs({
  options: {
    rate: { type: 'string', default: '50' },
    size: { type: 'string', default: '1024' },
    rounds: { type: 'string', default: '9' },
    parts: { type: 'string', default: SCENARIO_NAMES.join(',') },
    chart: { type: 'string' },
  },
});
const count = z.coerce.number().int().positive();
const { rate, size, rounds } = z.object({ rate: count, size: count, rounds: count }).parse(values);
const parts = z.array(z.enum(SCENARIO_NAMES)).parse(values.parts.split(','));
if (values.chart && !parts.includes('move')) throw new Error('`--chart` needs the part `move`.');

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(NODES.length, { log: print, signal });
  const scenarios = await createScenarios(parts, size, { cleanup, signal });
  const results = new Map<ScenarioName, MeasuredRun[]>(parts.map((name) => [name, []]));
  for (let round = 1; round <= rounds; round++) {
    for (const [name, scenario] of scenarios) {
      const run = await measureRun(scenario, rate, signal);
      results.get(name)?.push(run);
      print(`Round ${round}, ${name}: ${describeRun(run)}`);
    }
  }
  for (const name of ['redeploy', 'move'] as const)
    if (results.has(name)) print(`\n${stepsTable(name, results.get(name) ?? [])}`);
  print(`\n${scenariosTable(results)}\n\n${targetsTable(results)}`);
  if (values.chart) await writeFile(values.chart, latencyChart(results.get('move') ?? [], rate));
} finally {
  await cleanup.run();
}
