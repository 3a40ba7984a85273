// Measures how long an app with three busy volumes is frozen for a snapshot set, and how long its
// transactions wait, compared with the same app without replication. Runs in the lab.
// Usage: `npm run bench:freeze -- [--seconds N] [--rounds N] [--rate N]`
// docs/design/benchmarks.md explains the table that it prints.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { markdown } from './markdown.ts';
import { deployReplicatedApp, integerOption, MASTER, printLine, runOnNode } from './replication/lab-apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { quantile } from './statistics.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '5' },
    rate: { type: 'string', default: '100' },
  },
});
const seconds = integerOption('seconds', values.seconds, 15, 600);
const rounds = integerOption('rounds', values.rounds, 1, 30);
const rate = integerOption('rate', values.rate, 1, 10_000);

/** Each volume has its own PostgreSQL server. */
const VOLUMES = ['first', 'second', 'third'];
const INTERVALS = ['off', '5s'];
/** Shorter than the interval, so that two freezes never fall between two readings. */
const METRICS_POLL_MS = 2_000;

const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(3, { log: printLine, signal });
  const apps = [];
  for (const interval of INTERVALS) apps.push(await deployApp(interval));
  for (let round = 0; round < rounds; round++) for (const app of apps) await app.measureRound();
  const summarize = (samples: number[]) =>
    [0.5, 0.99, 1].map((share) => `${quantile(samples, share).toFixed(0)} ms`);
  const rows = apps.flatMap(({ interval, latencies, freezes }) => [
    [`Transaction, replication ${interval}`, `${latencies.length}`, ...summarize(latencies)],
    ...(freezes.length > 0 ? [['Freeze', `${freezes.length}`, ...summarize(freezes)]] : []),
  ]);
  printLine(`\n${markdown(['Duration', 'Samples', 'Median', 'p99', 'Longest'], rows)}`);
} finally {
  await cleanup.run();
}

async function deployApp(interval: string) {
  const name = `bench-freeze-${interval}`;
  const project = await deployReplicatedApp(
    {
      name,
      command: 'up',
      files: new URL('replication/app/', import.meta.url),
      services: { db: { build: '.', init: true, volumes: VOLUMES.map((each) => `${each}:/${each}`) } },
      volumes: Object.fromEntries(VOLUMES.map((each) => [each, { 'covey.replicate': interval }])),
    },
    cleanup,
    signal,
  );
  const inContainer = (options: string[], ...argv: string[]) =>
    runOnNode(MASTER, ['docker', 'exec', ...options, `${project}-db-1`, ...argv], { signal });
  const onEachDatabase = (command: string, ...args: string[]) =>
    Promise.all(
      VOLUMES.map((volume, index) => {
        const options = ['--user', 'postgres', '--env', `PGPORT=${5432 + index}`];
        return inContainer(options, 'sh', '/round.sh', command, `/${volume}`, ...args);
      }),
    );
  await inContainer([], 'chown', 'postgres', ...VOLUMES.map((each) => `/${each}`));
  await onEachDatabase('init', '5');
  const latencies: number[] = [];
  const freezes: number[] = [];

  async function measureRound(): Promise<void> {
    await onEachDatabase('start');
    // Unwritten data from the setup or the previous round would stall this one.
    await runOnNode(MASTER, ['sh', '-c', 'sync; sync'], { signal });
    // With a fixed rate, pgbench counts a transaction's latency from the time at which it was due.
    const load = [`--time=${seconds}`, `--rate=${rate}`, '--client=4', '--log', '--log-prefix=/tmp/latency'];
    const [, frozen] = await Promise.all([onEachDatabase('load', ...load), sampleFreezes(name)]);
    await onEachDatabase('stop');
    const log = await inContainer([], 'sh', '-c', 'cut -d " " -f 3 /tmp/latency.* && rm /tmp/latency.*');
    for (const microseconds of log.split('\n')) latencies.push(Number(microseconds) / 1000);
    freezes.push(...frozen);
  }
  return { interval, latencies, freezes, measureRound };
}

/** Returns the duration of each freeze during one round, in milliseconds. */
async function sampleFreezes(app: string): Promise<number[]> {
  const metric = new RegExp(`^covey_freeze_duration_seconds_sum\\{.*app="${app}".*\\} (.+)$`, 'm');
  const readTotal = async () =>
    Number(metric.exec(await runOnNode(MASTER, ['curl', '-fsS', 'http://127.0.0.1:7702/metrics']))?.[1] ?? 0);
  const durations: number[] = [];
  let previous = await readTotal();
  for (const end = Date.now() + seconds * 1000; Date.now() < end;) {
    await sleep(METRICS_POLL_MS, undefined, { signal });
    const total = await readTotal();
    if (total > previous) durations.push((total - previous) * 1000);
    previous = total;
  }
  return durations;
}
