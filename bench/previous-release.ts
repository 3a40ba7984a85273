// Measures idle nodes with ten apps and their HTTPS throughput, first with the previous release and then after an upgrade.
// Replaces the lab's machines. Requires h2load (nghttp2-client).
// Usage: `npm run bench:previous-release`
// docs/design/benchmarks.md explains the table that it prints.
import * as lab from '../lab/lab.ts';
import { PREVIOUS_RELEASE, upAtRelease, upgradeNodes } from '../lab/releases.ts';
import { sleepOrThrow } from '../src/lib/sleep.ts';
import { busyMsPerCore } from './cpu-time.ts';
import { deployIdleApp, IDLE_APP_BODY } from './idle/app.ts';
import { type IdleUsage, measureIdleUsage, NODE_SERVICES, restartServices, sum } from './idle/usage.ts';
import { markdown } from './markdown.ts';
import { measureRequestRate, requireH2load } from './proxies/load.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const NODES = ['node1', 'node2', 'node3'];
const APPS = Array.from({ length: 10 }, (_, index) => `benchidle${index + 1}`);
const [SETTLE_S, IDLE_S] = [45, 60];
/** The rounds together must be long enough to include the peer's work on the access log. */
const [ROUNDS, REQUESTS] = [7, 15_000];

const print = (line: string) => void process.stdout.write(`${line}\n`);
const [cleanup, signal] = [createCleanup(), stopSignal()];

async function measureIdle(): Promise<Record<string, number>> {
  await restartServices(NODES, signal);
  await sleepOrThrow(SETTLE_S * 1_000, signal);
  const nodes = await Promise.all(NODES.map((node) => measureIdleUsage(node, IDLE_S, signal)));
  // The average does not depend on which node is Consul's leader.
  const average = (field: keyof IdleUsage, services: number) =>
    sum(nodes.flatMap((usage) => usage.slice(0, services).map((each) => each[field]))) / nodes.length;
  return {
    'Idle CPU of a node, with dockerd (% of a core)': average('cpuPercent', NODE_SERVICES.length + 1),
    'Idle CPU of a peer (% of a core)': average('cpuPercent', 1),
    'Idle memory of a node (MiB)': average('memoryMib', NODE_SERVICES.length),
  };
}

async function measureThroughput(): Promise<Record<string, number>> {
  const [address, site] = [await lab.address('node1'), { host: `${APPS[0]}.lab`, body: IDLE_APP_BODY }];
  const round = () => measureRequestRate(address, 'h1', REQUESTS, signal, site);
  await round();
  const [rates, busyBefore]: [number[], number] = [[], busyMsPerCore()];
  while (rates.length < ROUNDS) rates.push(await round());
  const busyMs = busyMsPerCore() - busyBefore;
  return {
    'HTTPS requests per second, median': median(rates),
    'HTTPS requests per busy second, all rounds': (ROUNDS * REQUESTS * 1_000) / busyMs,
  };
}

const measure = async () => ({ ...(await measureIdle()), ...(await measureThroughput()) });

await requireH2load();
try {
  await upAtRelease(PREVIOUS_RELEASE.commit, NODES.length, { log: print, signal });
  for (const app of APPS) await deployIdleApp(app, NODES, cleanup, signal);
  const before = await measure();
  await upgradeNodes(NODES, { log: print, signal });
  const after = await measure();
  const rows = Object.entries(before).map(([name, old]) => {
    const now = after[name] ?? Number.NaN;
    return [name, old.toFixed(1), now.toFixed(1), (now / old).toFixed(2)];
  });
  print(`\n${markdown(['Measure', PREVIOUS_RELEASE.version, 'Now', 'Ratio'], rows)}`);
} finally {
  await cleanup.run();
}
