// Measures what the volume store costs an app, compared with an ordinary Docker volume on the same disk.
// Requires root, Docker, loop devices, btrfs-progs, fincore and 20 GB of free space, but not the lab.
// Usage: `npm run bench:store -- [--parts pgbench,miniflux,wordpress] [--seconds N] [--rounds N]`
// docs/design/benchmarks.md and bench/README.md explain the tables that it prints.
import { parseArgs } from 'node:util';
import { limited } from '../lab/run.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import {
  type StartStoreApp,
  type StoreApp,
  startMiniflux,
  startPgbench,
  startWordpress,
} from './store/apps.ts';
import { createBenchDisk, type DiskKind } from './store/disks.ts';
import { ageByAnHour, compareLoads, comparePageCache } from './store/measure.ts';

const PARTS = new Map<string, StartStoreApp>([
  ['pgbench', startPgbench],
  ['miniflux', startMiniflux],
  ['wordpress', startWordpress],
]);
const MAIN_DISKS: readonly DiskKind[] = ['docker', 'dup', 'single'];
/** These disks show the share of the loop device. They run only pgbench, and do not age. */
const LOOP_DISKS: readonly DiskKind[] = ['direct', 'ext4'];

const { values } = parseArgs({
  options: {
    parts: { type: 'string', default: [...PARTS.keys()].join() },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '6' },
  },
});
const options = { seconds: Number(values.seconds), rounds: Number(values.rounds) };
if (!Object.values(options).every((each) => Number.isInteger(each) && each > 0))
  throw new Error('`--seconds` and `--rounds` must be positive integers.');
const parts = values.parts.split(',').map((name) => {
  const start = PARTS.get(name);
  if (start === undefined) throw new Error(`Unknown part "${name}". Use ${[...PARTS.keys()].join(', ')}.`);
  return { name, start };
});

const print = (text: string) => void process.stdout.write(`${text}\n\n`);
const signal = stopSignal();

async function measurePhase(title: string, apps: readonly StoreApp[], hasPageCache: boolean): Promise<void> {
  print(`Measuring ${title}`);
  print(await compareLoads(apps, options));
  if (hasPageCache) print(await comparePageCache(apps));
}

for (const { name, start } of parts) {
  const isPgbench = name === 'pgbench';
  const cleanup = createCleanup();
  try {
    print(`Starting ${name}`);
    const apps: StoreApp[] = [];
    for (const kind of [...MAIN_DISKS, ...(isPgbench ? LOOP_DISKS : [])])
      apps.push(await start(await createBenchDisk(kind, cleanup), cleanup, signal));
    await measurePhase(`${name} on fresh stores`, apps, isPgbench);

    print('Aging the stores');
    const aged = apps.filter(({ disk }) => MAIN_DISKS.includes(disk.kind));
    await limited(
      aged.length,
      aged.map((app) => () => ageByAnHour(app)),
    );
    await measurePhase(`${name} after an hour of snapshots`, aged, isPgbench);
  } finally {
    await cleanup.run();
  }
}
