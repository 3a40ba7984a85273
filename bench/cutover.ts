// Measures how a backup affects clients, compared with a quiet period. Runs in the lab and has the same
// requirements.
// Usage: `npm run bench:cutover -- [--rate N] [--size MIB] [--rounds N]`
// docs/design/benchmarks.md explains the table that it prints.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { deployBenchApp, NODES } from './cutover/app.ts';
import { execOn, runOperation } from './cutover/commands.ts';
import { type MeasuredRun, measureRun, type Scenario } from './cutover/measure.ts';
import { describeRun, scenariosTable } from './cutover/table.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';

/** About as long as a backup. */
const QUIET_MS = 10_000;

const BACKUPS = '/var/lib/buttervolume/bench-backups';
const SET_STORE = 'mkdir -p "$1" && echo RESTIC_PASSWORD=only-for-the-bench | covey backup store "$1"';

async function removeBackups(): Promise<void> {
  for (const node of NODES) await execOn(node, ['rm', '-rf', BACKUPS]);
  await execOn('node1', ['consul', 'kv', 'delete', '-recurse', 'covey/backup']);
}

const { values } = parseArgs({
  options: {
    rate: { type: 'string', default: '50' },
    size: { type: 'string', default: '1024' },
    rounds: { type: 'string', default: '9' },
  },
});
const count = z.coerce.number().int().positive();
const { rate, size, rounds } = z.object({ rate: count, size: count, rounds: count }).parse(values);

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(NODES.length, { log: print, signal });
  const app = await deployBenchApp('bench-cutover', { mib: size, files: 0 }, { cleanup, signal });
  cleanup.add(removeBackups);
  const scenarios: Record<string, Scenario> = {
    quiet: { targets: app.targets, run: () => pause(QUIET_MS, [], { signal }) },
    backup: {
      targets: app.targets,
      // The slave writes the backup to a local directory.
      prepare: async () => {
        await removeBackups();
        await execOn(app.slave(), ['sh', '-ec', SET_STORE, 'sh', BACKUPS], signal);
      },
      run: () => runOperation(['backup', 'create', app.name], signal, app.slave()),
    },
  };
  const results = new Map<string, MeasuredRun[]>();
  for (let round = 1; round <= rounds; round++) {
    for (const [name, scenario] of Object.entries(scenarios)) {
      const run = await measureRun(scenario, rate, signal);
      results.set(name, [...(results.get(name) ?? []), run]);
      print(`Round ${round}, ${name}: ${describeRun(run)}`);
    }
  }
  print(`\n${scenariosTable(results)}`);
} finally {
  await cleanup.run();
}
