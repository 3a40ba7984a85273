// Measures idle nodes with ten apps and their HTTPS throughput, first with the previous release and then after an upgrade.
// Replaces the lab's machines. Requires h2load (nghttp2-client).
// Usage: `npm run bench:previous-release`
// docs/design/benchmarks.md explains the table that it prints.
import { availableParallelism } from 'node:os';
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
const [SETTLE_S, IDLE_S] = [40, 40];
/** The load must be long enough to include the peer's work on the access log. */
const [LOAD_S, REQUESTS_PER_ROUND] = [40, 10_000];
const MEASURED = [...NODE_SERVICES, 'dockerd'];

const print = (line: string) => void process.stdout.write(`${line}\n`);
const [cleanup, signal] = [createCleanup(), stopSignal()];

async function measureIdle(): Promise<Record<string, number>> {
  await restartServices(NODES, signal);
  await sleepOrThrow(SETTLE_S * 1_000, signal);
  const nodes = await Promise.all(NODES.map((node) => measureIdleUsage(node, IDLE_S, signal)));
  // The average does not depend on which node is Consul's leader.
  const averages = (field: keyof IdleUsage) =>
    MEASURED.map(
      (_, service) => sum(nodes.map((usage) => usage[service]?.[field] ?? Number.NaN)) / nodes.length,
    );
  const memory = averages('memoryMib').slice(0, NODE_SERVICES.length);
  return {
    'Idle CPU of a node, with dockerd (% of a core)': sum(averages('cpuPercent')),
    'Idle memory of a node (MiB)': sum(memory),
    ...Object.fromEntries(memory.map((mib, service) => [`Idle memory of ${MEASURED[service]} (MiB)`, mib])),
  };
}

async function measureThroughput(): Promise<Record<string, number>> {
  const [address, site] = [await lab.address('node1'), { host: `${APPS[0]}.lab`, body: IDLE_APP_BODY }];
  const round = () => measureRequestRate(address, 'h1', REQUESTS_PER_ROUND, signal, site);
  await round();
  const [startedAt, busyBefore] = [performance.now(), busyMsPerCore()];
  const rates: number[] = [];
  const load = async () => {
    while (performance.now() - startedAt < LOAD_S * 1_000) rates.push(await round());
  };
  const [usage] = await Promise.all([measureIdleUsage('node1', LOAD_S, signal), load()]);
  const busyCores =
    (availableParallelism() * (busyMsPerCore() - busyBefore)) / (performance.now() - startedAt);
  const shares = usage.map(({ cpuPercent }) => cpuPercent / busyCores);
  return {
    'HTTPS requests per second': median(rates),
    // Their work for a request is the same in both releases, so this share does not depend on the machine's speed.
    'CPU time left for the client and the app (%)': 100 - sum(shares),
    ...Object.fromEntries(shares.map((share, service) => [`CPU time of ${MEASURED[service]} (%)`, share])),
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
