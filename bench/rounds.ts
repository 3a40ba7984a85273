// Measures what the rounds after writes and durable writes cost. Runs in the lab.
// Usage: `npm run bench:rounds -- [--only default|bytes|durable] [--seconds N] [--rounds N]`
// docs/design/benchmarks.md explains the table that it prints.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { DAY_MS } from '../src/lib/durations.ts';
import { markdown } from './markdown.ts';
import { openBareReplication } from './replication/bare.ts';
import { integerOption, MASTER, printLine, runOnNode, SLAVE, STORE } from './replication/lab-apps.ts';
import { type BenchContext, deployLedger, deployMiniflux, type Site, setDurable } from './rounds/apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    seconds: { type: 'string', default: '30' },
    rounds: { type: 'string', default: '5' },
  },
});
const durationMs = 1_000 * integerOption('seconds', values.seconds, 3, 600);
const rounds = integerOption('rounds', values.rounds, 1, 30);

/** A write starts no round with any other interval than the default. */
const SCHEDULE_ONLY = '31s';
const SINGLE_WRITES = 8;
/** About as many sets as the default retention keeps of an app that has run for a year. */
const RETAINED_SETS = 70;
/** Longer than the wait for the round that follows a durable write. */
const BETWEEN_WRITES_MS = 2_000;

const signal = stopSignal();
const rows: string[][] = [];
let lastId = 0;

const write = (site: Site) => site.send('POST', `/postgres/${++lastId}`);
const runSql = ({ project }: Site, statement: string) =>
  runOnNode(MASTER, ['docker', 'exec', `${project}-postgres-1`, 'psql', '-U', 'ledger', '-c', statement]);

function report(measure: string, baseline: number[], measured: number[], unit: string): void {
  const ratios = measured.map((value, index) => value / (baseline[index] ?? Number.NaN));
  const [middle, least, most] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((each) =>
    each.toFixed(2),
  );
  const shown = (all: number[]) => `${median(all).toFixed(1)} ${unit}`;
  rows.push([measure, shown(baseline), shown(measured), `${middle} (${least} to ${most})`]);
  printLine(`${rows.at(-1)?.join(', ')}`);
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

/** Each client sends one request after another. Returns the requests per second and their median time. */
async function load(clients: number, forMs: number, send: (client: number) => Promise<unknown>) {
  const end = performance.now() + forMs;
  const times: number[] = [];
  const client = async (_: unknown, index: number) => {
    while (performance.now() < end && !signal.aborted) times.push(await timeOf(() => send(index)));
  };
  const elapsedMs = await timeOf(() => Promise.all(Array.from({ length: clients }, client)));
  return { rate: (1_000 * times.length) / elapsedMs, latency: median(times) };
}

/** Runs both variants in each round, in alternating order. */
async function alternate<T>(
  measure: (isMeasured: boolean) => Promise<T>,
): Promise<[baseline: T[], measured: T[]]> {
  const results: [T[], T[]] = [[], []];
  for (let round = 0; round < rounds; round++)
    for (const isMeasured of round % 2 ? [true, false] : [false, true])
      results[isMeasured ? 1 : 0].push(await measure(isMeasured));
  return results;
}

async function measureDefault(context: BenchContext): Promise<void> {
  const scheduled = await deployMiniflux('scheduled', SCHEDULE_ONLY, context);
  const early = await deployMiniflux('early', undefined, context);
  for (const [title, pauseMs] of [
    ['constant writes', 0],
    ['a write every 5 s', 5_000],
  ] as const) {
    const results = await alternate((isMeasured) => {
      const app = isMeasured ? early : scheduled;
      return load(8, durationMs, (client) =>
        client > 0 ? app.read() : app.write().then(() => pause(pauseMs)),
      );
    });
    for (const [key, unit] of [
      ['rate', 'per second'],
      ['latency', 'ms'],
    ] as const) {
      const [baseline = [], measured = []] = results.map((all) => all.map((each) => each[key]));
      report(`Default, Miniflux with ${title}: ${key}`, baseline, measured, unit);
    }
  }
}

/** Returns the bytes that both nodes have written to their stores. */
async function storeBytes(): Promise<number> {
  const script = 'sync -f "$1"; cat "/sys/class/block/$(basename "$(findmnt -n -o SOURCE "$1")")/stat"';
  const stats = await Promise.all(
    [MASTER, SLAVE].map((node) => runOnNode(node, ['sh', '-ec', script, 'sh', STORE])),
  );
  return stats.reduce((sum, line) => sum + 512 * Number(line.split(/\s+/)[6]), 0);
}

async function measureBytes(context: BenchContext): Promise<void> {
  const gigabytesPerDay = async (site: Site, pauseMs: number) => {
    const before = await storeBytes();
    const elapsedMs = await timeOf(() =>
      load(1, 4 * durationMs, () => write(site).then(() => pause(pauseMs))),
    );
    return (((await storeBytes()) - before) * DAY_MS) / elapsedMs / 1e9;
  };
  const [unreplicated, replicated] = [
    await deployLedger('unreplicated', { interval: 'off' }, context),
    await deployLedger('replicated', {}, context),
  ];
  // The initial copy, the first checkpoint and the kernel's write-out of the new databases must not count.
  for (const site of [unreplicated, replicated]) await runSql(site, 'CHECKPOINT');
  await gigabytesPerDay(replicated, 500);
  for (const pauseMs of [500, 5_000]) {
    const [without, withRounds] = [
      await gigabytesPerDay(unreplicated, pauseMs),
      await gigabytesPerDay(replicated, pauseMs),
    ];
    report(
      `Default, a write every ${pauseMs / 1_000} s: written, against no replication`,
      [without],
      [withRounds],
      'GB a day',
    );
  }
}

async function measureDurable(context: BenchContext): Promise<void> {
  const site = await deployLedger('durable', {}, context);
  const inMode = <T>(measure: () => Promise<T>) =>
    alternate(async (isDurable) => {
      await setDurable(site, isDurable ? 'on' : 'off');
      await write(site);
      return measure();
    });
  const medianOf = async (measure: () => Promise<number>) => {
    const times: number[] = [];
    for (let index = 0; index < SINGLE_WRITES; index++)
      times.push(await pause(BETWEEN_WRITES_MS).then(measure));
    return median(times);
  };
  const bare: Awaited<ReturnType<typeof openBareReplication>>[] = [];
  for (const key of ['postgres', 'data']) {
    bare.push(await openBareReplication(`${site.project}_${key}`, context.cleanup, `bench-${key}`));
    await bare.at(-1)?.once();
  }
  const bareRound = async () => {
    await runSql(site, 'INSERT INTO entries VALUES (0)');
    let totalMs = 0;
    for (const { once } of bare) totalMs += await once();
    return totalMs;
  };
  const measureLatency = async (subject: string) => {
    const [plain, durable] = await inMode(() => medianOf(() => timeOf(() => write(site))));
    const bareRounds: number[] = [];
    for (let round = 0; round < rounds; round++) bareRounds.push(await medianOf(bareRound));
    const added = durable.map((time, index) => time - (plain[index] ?? Number.NaN));
    report(`Durable: added latency of ${subject}, against a bare round`, bareRounds, added, 'ms');
  };
  await measureLatency('a single write');
  const rateOf = async (clients: number, send: () => Promise<unknown>) =>
    (await load(clients, durationMs / 3, send)).rate;
  for (const clients of [1, 32, 256])
    report(
      `Durable: writes, ${clients} at a time`,
      ...(await inMode(() => rateOf(clients, () => write(site)))),
      'per second',
    );
  report(
    'Durable: reads of 8 clients',
    ...(await inMode(() => rateOf(8, () => site.send('GET', '/')))),
    'per second',
  );
  for (let index = 0; index < RETAINED_SETS; index++) {
    await write(site);
    await runOnNode(MASTER, ['covey', 'snapshot', 'create', site.name, '--wait']);
  }
  await measureLatency(`a write after ${RETAINED_SETS} more snapshots`);
}

const PARTS = { default: measureDefault, bytes: measureBytes, durable: measureDurable };
const selected = Object.entries(PARTS).filter(([name]) => (values.only ?? name) === name);
if (selected.length === 0) throw new Error(`--only must be one of ${Object.keys(PARTS).join(', ')}.`);
await lab.up(3, { log: printLine, signal });
for (const [, measure] of selected) {
  const cleanup = createCleanup();
  await measure({ cleanup, signal }).finally(cleanup.run);
}
printLine(`\n${markdown(['Measure', 'Baseline', 'Measured', 'Ratio'], rows)}`);
