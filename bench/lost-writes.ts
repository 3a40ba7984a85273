// Cuts the power of a master while clients write, and counts the confirmed writes that each failover
// has lost. Runs in the lab.
// Usage: `npm run bench:lost-writes -- [--cuts N]`
// docs/design/benchmarks.md explains the table that it prints.
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { retry } from '../src/lib/retry.ts';
import { sleep, sleepOrThrow } from '../src/lib/sleep.ts';
import { NODES } from './cutover/app.ts';
import { markdown } from './markdown.ts';
import { integerOption, printLine, runOnNode } from './replication/lab-apps.ts';
import { deployLedger, type Site, STORES, setDurable } from './rounds/apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { quantile } from './statistics.ts';

const { values } = parseArgs({ options: { cuts: { type: 'string', default: '100' } } });
const cuts = integerOption('cuts', values.cuts, 1, 1_000);

const BUSY_PAUSE_MS = 200;
const between = (min: number, max: number): number => min + Math.random() * (max - min);
const patiently = <T>(attempt: () => Promise<T>): Promise<T> =>
  retry(attempt, { intervalMs: 500, timeoutMs: 240_000 }, signal);

/** One client, which writes to one store of an app. */
interface Writer {
  title: string;
  site: Site;
  store: string;
  pauseMs(): number;
  /** The result of each cut. `ageMs` is that of the oldest lost write, or 0. */
  results: { confirmed: number; lost: number; ageMs: number }[];
}

const cleanup = createCleanup();
const signal = stopSignal();
const writers: Writer[] = [];
let lastId = 0;
try {
  await lab.up(NODES.length, { log: printLine, signal });
  const context = { cleanup, signal };
  const occasional = await deployLedger('occasional', {}, context);
  const durable = await deployLedger('durable', { hasMariadb: true }, context);
  const busy = await deployLedger('busy', { hasMariadb: true }, context);
  await setDurable(durable, 'on');
  writers.push({
    title: 'Default, every 5 to 10 s',
    site: occasional,
    store: 'postgres',
    pauseMs: () => between(5_000, 10_000),
    results: [],
  });
  for (const [title, site] of [
    ['Durable', durable],
    ['Default, constantly', busy],
  ] as const)
    for (const store of STORES)
      writers.push({ title, site, store, pauseMs: () => BUSY_PAUSE_MS, results: [] });
  for (let cut = 1; cut <= cuts; cut++) {
    await cutPower(await prepareMaster([occasional, durable, busy]));
    const lost = writers
      .map(({ results }) => results.at(-1))
      .map((each) => `${each?.lost}/${each?.confirmed}`);
    printLine(`Cut ${cut}: lost ${lost.join(' ')}`);
  }
} finally {
  printLine(
    `\n${markdown(['Writes', 'Store', 'Cuts', 'Confirmed', 'Lost', 'Cuts with a loss', 'Oldest lost write, p95', 'Maximum'], writers.map(rowOf))}`,
  );
  await cleanup.run();
}

function rowOf({ title, store, results }: Writer): string[] {
  const sum = (key: 'confirmed' | 'lost') => results.reduce((total, each) => total + each[key], 0);
  const ages = results.map(({ ageMs }) => ageMs);
  const counts = [
    results.length,
    sum('confirmed'),
    sum('lost'),
    results.filter(({ lost }) => lost > 0).length,
  ];
  return [
    title,
    store,
    ...counts.map(String),
    ...[0.95, 1].map((share) => `${(quantile(ages, share) / 1_000).toFixed(1)} s`),
  ];
}

/** Waits until all apps run on one node and would fail over, and returns that node. */
function prepareMaster(sites: readonly Site[]): Promise<string> {
  return patiently(async () => {
    const { stdout } = await lab.exec('node3', ['covey', 'status', '--json']);
    const all: { app: string; master: string; failover: string; reason: string }[] = JSON.parse(stdout).risks;
    const risks = all.filter(({ app }) => sites.some(({ name }) => name === app));
    const { master = '' } = risks[0] ?? {};
    for (const risk of risks) {
      if (risk.master !== master)
        await runOnNode('node3', ['covey', 'move', risk.app, '--to', master, '--yes', '--wait']);
      if (risk.master !== master || risk.failover !== 'automatic')
        throw new Error(`${risk.app} is not ready: ${risk.reason}`);
    }
    return master;
  });
}

async function cutPower(master: string): Promise<void> {
  const via = NODES.findLast((node) => node !== master) ?? master;
  const stop = new AbortController();
  const writing = Promise.all(writers.map((writer) => write(writer, via, stop.signal)));
  await sleepOrThrow(between(6_000, 13_000), signal);
  await lab.kill(master);
  try {
    stop.abort();
    const confirmations = await writing;
    // The busy clients' last confirmation is the closest known time to the cut.
    const cutAt = Math.max(...confirmations.flatMap((each) => [...each.values()]));
    for (const [index, { site, store, results }] of writers.entries()) {
      const read = () => site.send('GET', `/${store}`, { via, signal: AbortSignal.timeout(5_000) });
      const found = new Set((await patiently(read)).split('\n'));
      const confirmed = [...(confirmations[index] ?? [])];
      const ages = confirmed.filter(([id]) => !found.has(id)).map(([, at]) => cutAt - at);
      results.push({ confirmed: confirmed.length, lost: ages.length, ageMs: Math.max(0, ...ages) });
    }
  } finally {
    await lab.start(master);
  }
}

/** Writes until the signal aborts, and returns the time at which each ID was confirmed. */
async function write(
  { site, store, pauseMs }: Writer,
  via: string,
  until: AbortSignal,
): Promise<Map<string, number>> {
  const confirmed = new Map<string, number>();
  await sleep(Math.random() * Math.min(5_000, pauseMs()));
  while (!until.aborted) {
    const id = `${++lastId}`;
    // A request that the cut has interrupted is not confirmed, so its error does not matter.
    await site.send('POST', `/${store}/${id}`, { via, signal: until }).then(
      () => confirmed.set(id, performance.now()),
      () => undefined,
    );
    await sleep(pauseMs(), until);
  }
  return confirmed;
}
