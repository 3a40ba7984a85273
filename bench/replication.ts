// Measures the replica lag and the throughput of PostgreSQL under pgbench with `covey.replicate: 5s`,
// compared with no replication and with bare `btrfs` commands. Runs in the lab.
// Usage: `npm run bench:replication -- [--seconds N] [--rounds N] [--scale N] [--clients N] [--up]`
// docs/design/benchmarks.md explains the tables that it prints.
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { until } from '../lab/run.ts';
import { markdown } from './markdown.ts';
import { BARE_REPLICA_PREFIX, openBareReplication } from './replication/bare.ts';
import {
  deployReplicatedApp,
  integerOption,
  MASTER,
  printLine,
  runOnNode,
  SLAVE,
  STORE,
} from './replication/lab-apps.ts';
import { sampleReplicaLag } from './replication/lag.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median, quantile } from './statistics.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    rounds: { type: 'string', default: '5' },
    scale: { type: 'string', default: '10' },
    clients: { type: 'string', default: '4' },
    up: { type: 'boolean', default: false },
  },
});
// A round must be longer than the target for the lag, or it could not miss the target.
const seconds = integerOption('seconds', values.seconds, 15, 600);
const rounds = integerOption('rounds', values.rounds, 1, 30);
const scale = integerOption('scale', values.scale, 1, 200);
const clients = integerOption('clients', values.clients, 1, 90);

const INTERVAL_MS = 5_000;
const TARGET = { lagMs: 10_000, ratio: 0.9 };
/** Each variant has a volume of that name with its own database. */
const VARIANTS = ['none', 'covey', 'bare'] as const;
type Variant = (typeof VARIANTS)[number];
type Results = Record<Variant, { tps: number; lags: number[] }[]>;

const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(3, { log: printLine, signal });
  const measure = await setUp();
  const results: Results = { none: [], covey: [], bare: [] };
  for (let round = 0; round < rounds; round++) {
    const first = round % VARIANTS.length;
    for (const variant of [...VARIANTS.slice(first), ...VARIANTS.slice(0, first)]) {
      const result = await measure(variant);
      results[variant].push(result);
      printLine(`round ${round + 1}, ${variant}: ${result.tps.toFixed(0)} transactions per second`);
    }
  }
  printResults(results);
} finally {
  await cleanup.run();
}

/** Creates the databases and their first replicas. Returns the function that measures one round. */
async function setUp() {
  const off = { 'covey.replicate': 'off' };
  const project = await deployReplicatedApp(
    {
      name: 'bench-replication',
      command: values.up ? 'up' : 'deploy',
      files: new URL('replication/app/', import.meta.url),
      services: { db: { build: '.', init: true, volumes: VARIANTS.map((each) => `${each}:/${each}`) } },
      volumes: { none: off, bare: off, covey: { 'covey.replicate': `${INTERVAL_MS / 1000}s` } },
    },
    cleanup,
    signal,
  );
  const inContainer = (user: string, ...argv: string[]) =>
    runOnNode(MASTER, ['docker', 'exec', '--user', user, `${project}-db-1`, ...argv], { signal });
  const database = (command: string, variant: Variant, ...args: string[]) =>
    inContainer('postgres', 'sh', '/round.sh', command, `/${variant}`, ...args);
  const bare = await openBareReplication(`${project}_bare`, cleanup);
  const prefixes = { covey: `${STORE}/snapshots/${project}_covey@`, bare: BARE_REPLICA_PREFIX };

  /** Finishes a variant's replication and writes, so that they do not slow down the next one. */
  async function catchUp(variant: Variant): Promise<void> {
    if (variant === 'bare') await bare.once();
    if (variant === 'covey') {
      const marker = `marker-${Date.now()}`;
      await inContainer('root', 'touch', `/covey/${marker}`);
      const find = ['sh', '-c', 'ls "$1"*/"$2"', 'sh', prefixes.covey, marker];
      const describe = () => `The replica on ${SLAVE} does not catch up.`;
      await until(async () => (await lab.exec(SLAVE, find)).exitCode === 0 || undefined, {
        timeout: 300_000,
        signal,
        describe,
      });
    }
    for (const node of [MASTER, SLAVE]) await runOnNode(node, ['sync', '-f', STORE]);
  }

  for (const variant of VARIANTS) {
    await inContainer('root', 'chown', 'postgres', `/${variant}`);
    await database('init', variant, `${scale}`);
  }
  for (const variant of VARIANTS) await catchUp(variant);

  return async (variant: Variant) => {
    await database('start', variant);
    const [output, lags] = await Promise.all([
      database('load', variant, `--time=${seconds}`, `--client=${clients}`),
      variant === 'none' ? [] : sampleReplicaLag(prefixes[variant], seconds, signal),
      variant === 'bare' && bare.repeat(INTERVAL_MS, seconds * 1000, signal),
    ]);
    await database('stop', variant);
    await catchUp(variant);
    return { tps: Number(/^tps = ([\d.]+)/m.exec(output)?.[1]), lags };
  };
}

function printResults(results: Results): void {
  const ratio = (variant: Variant, base: Variant) =>
    median(results[variant].map(({ tps }, round) => tps / (results[base][round]?.tps ?? Number.NaN)));
  const lag = (variant: Variant, share: number) =>
    quantile(
      results[variant].flatMap(({ lags }) => lags),
      share,
    );
  const rows = VARIANTS.map((variant) => [
    variant,
    median(results[variant].map(({ tps }) => tps)).toFixed(0),
    ratio(variant, 'none').toFixed(2),
    ratio(variant, 'bare').toFixed(2),
    ...[0.5, 0.99].map((share) => (variant === 'none' ? '' : `${(lag(variant, share) / 1000).toFixed(1)} s`)),
  ]);
  printLine(
    `\n${markdown(['Replication', 'Transactions/s', 'vs none', 'vs bare', 'Median lag', 'p99 lag'], rows)}`,
  );
  const verdict = (isMet: boolean) => (isMet ? 'Met' : '**Missed**');
  const targets = [
    [`p99 lag under ${TARGET.lagMs / 1000} s`, verdict(lag('covey', 0.99) < TARGET.lagMs)],
    [
      `At least ${TARGET.ratio} times the throughput without replication`,
      verdict(ratio('covey', 'none') >= TARGET.ratio),
    ],
  ];
  printLine(`\n${markdown(['Target', 'Result'], targets)}`);
}
