// Measures how a redeploy, a move and a backup affect clients, compared with a bare `docker compose
// stop` and `up` of the same app. Runs in the lab and has the same requirements.
// Usage: `npm run bench:cutover -- [--rate N] [--requests N] [--size MIB] [--times N]
//   [--parts bare,redeploy,move,beside,quiet,backup]`
// docs/design/benchmarks.md explains the tables that it prints.
import { parseArgs } from 'node:util';
import { type Measurement, measureUnderLoad } from './cutover/measure.ts';
import { type Stage, setStage } from './cutover/stage.ts';
import { formatFailures, operationsTable, requestsTable } from './cutover/table.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';

const { values } = parseArgs({
  options: {
    rate: { type: 'string', default: '200' },
    requests: { type: 'string', default: '10000' },
    size: { type: 'string', default: '1024' },
    times: { type: 'string', default: '5' },
    parts: { type: 'string', default: 'bare,redeploy,move,beside,quiet,backup' },
  },
});
const parts = values.parts.split(',');
const rate = Number(values.rate);
const requests = Number(values.requests);

const cleanup = createCleanup();
const signal = stopSignal();
try {
  const stage = await setStage(Number(values.size), cleanup, print, signal);
  print(`${values.size} MiB are written, and written to`);
  const results: Record<string, Measurement> = {};
  const measure = async (scenario: keyof Stage, options: { times?: number } = {}) => {
    if (!parts.includes(scenario)) return;
    const measured = await measureUnderLoad(stage[scenario], { rate, requests, ...options }, signal);
    results[scenario] = measured;
    print(`${scenario}: ${measured.durations.map((time) => (time / 1000).toFixed(1)).join(' ')} s`);
    if (scenario !== 'bare') for (const line of formatFailures(measured, 20)) print(`  ${line}`);
  };
  // Do not measure the first bare start. It recreates the containers, because covey created the
  // running ones.
  if (parts.includes('bare')) await stage.bare.run();
  await measure('bare', { times: Number(values.times) });
  await measure('redeploy');
  await measure('move');
  await measure('beside');
  await measure('quiet', { times: Number(values.times) });
  await measure('backup', { times: Number(values.times) });
  print(`\n${rate} requests a second\n\n${requestsTable(results)}\n\n${operationsTable(results)}\n`);
} finally {
  await cleanup.run();
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
