// Measures how the pause of a move depends on the size of the data, compared with stopping the app,
// copying its volume with tar over SSH and starting it. Runs in the lab, and needs three times the
// sum of the sizes as free disk space.
// Usage: `npm run bench:sizes -- [--gib 1,3,10] [--rounds N] [--rate N] [--chart FILE.svg]`
import { writeFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { type BenchApp, deployBenchApp, NODES } from './cutover/app.ts';
import { runOperation } from './cutover/commands.ts';
import { measureRun } from './cutover/measure.ts';
import { describeRun, stepsTable } from './cutover/table.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { pauseChart, type SizeResult, sizesTable, sizeTargetsTable } from './sizes/report.ts';
import { prepareTarCopy } from './sizes/tar-copy.ts';

const FILES_PER_GIB = 20_000;

const { values } = parseArgs({
  options: {
    gib: { type: 'string', default: '1,3,10' },
    rounds: { type: 'string', default: '7' },
    rate: { type: 'string', default: '50' },
    chart: { type: 'string' },
  },
});
const count = z.coerce.number().int().positive();
const { rate, rounds } = z.object({ rate: count, rounds: count }).parse(values);
const sizes = z.array(z.coerce.number().min(0.01).max(20)).parse(values.gib.split(','));

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(NODES.length, { log: print, signal });
  const copyWithTar = await prepareTarCopy({ cleanup, signal });
  const results: (SizeResult & { app: BenchApp })[] = [];
  for (const gib of sizes.toSorted((a, b) => a - b)) {
    const size = { mib: Math.round(gib * 1024), files: Math.round(gib * FILES_PER_GIB) };
    const app = await deployBenchApp(`bench-size-${size.mib}`, size, { cleanup, signal });
    results.push({ app, gib, files: size.files, tarMs: await copyWithTar(app, size), moves: [] });
    print(`${gib} GiB: deployed, and copied with tar`);
  }
  for (let round = 1; round <= rounds; round++) {
    for (const { app, gib, moves } of results) {
      // Only one app runs at a time, so that the writes of the others do not affect it.
      await runOperation(['start', app.name], signal);
      const run = await measureRun({ targets: app.targets, run: app.move }, rate, signal);
      await runOperation(['stop', app.name], signal);
      moves.push(run);
      print(`Round ${round}, ${gib} GiB: ${describeRun(run)}`);
    }
  }
  for (const { gib, moves } of results) print(`\n${stepsTable(`move of ${gib} GiB`, moves)}`);
  print(`\n${sizesTable(results)}\n\n${sizeTargetsTable(results)}`);
  if (values.chart) await writeFile(values.chart, pauseChart(results));
} finally {
  await cleanup.run();
}
