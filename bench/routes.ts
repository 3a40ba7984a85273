// Measures how quickly a new record is served, the overhead of routing, and the peer's resource
// usage. Starts a private node, separate from any node on this machine. Requires root, btrfs-progs
// and Docker.
// Usage: `npm run bench:routes -- [--apps 10,200,2000] [--samples N]
//   [--parts changes,loads,usage,hops,throughput,encryption]`
// bench/README.md explains the tables that it prints.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Cleanup, createCleanup, stopSignal } from './routes/cleanup.ts';
import { hasConsulTemplate, startConsulTemplate } from './routes/consul-template.ts';
import { startNodeProxies } from './routes/containers.ts';
import { measureEncryption } from './routes/encryption.ts';
import { measureHops } from './routes/hops.ts';
import { measureChanges, type Router } from './routes/latency.ts';
import { measureLoads } from './routes/loads.ts';
import { waitUntilIdle } from './routes/process.ts';
import { makeTempDirectory, type Stage, setStage } from './routes/stage.ts';
import {
  type Changes,
  changesTable,
  hopsTable,
  loadsTable,
  throughputTable,
  usageTable,
} from './routes/table.ts';
import { measureThroughput } from './routes/throughput.ts';
import { measureAtRest, measureUnderChanges } from './routes/usage.ts';

const { values } = parseArgs({
  options: {
    apps: { type: 'string', default: '10,200,2000' },
    samples: { type: 'string', default: '100' },
    parts: { type: 'string', default: 'changes,loads,usage,hops,throughput,encryption' },
  },
});
const counts = values.apps.split(',').map(Number);
const parts = values.parts.split(',');
const samples = Number(values.samples);

const cleanup = createCleanup();
const signal = stopSignal();
try {
  const directory = await makeTempDirectory(cleanup);
  if (parts.includes('loads')) await loads(directory, cleanup);
  if (parts.some((part) => !['throughput', 'loads', 'encryption'].includes(part)))
    await withPeer(await setStage(directory, cleanup, signal));
  if (parts.includes('throughput')) await throughput(directory, cleanup);
  if (parts.includes('encryption'))
    print(`\n${await measureEncryption(directory, 1_000, cleanup, signal)}\n`);
} finally {
  await cleanup.run();
}

async function withPeer(stage: Stage): Promise<void> {
  const changes: Changes[] = [];
  const hasTemplate = parts.includes('changes') && (await hasConsulTemplate());
  if (parts.includes('changes') && !hasTemplate) print('consul-template is not measured: it is not on PATH');
  const measure = async (by: string, router: Router, count: number) => {
    for (const kind of ['map', 'caddy'] as const) {
      const results = await measureChanges(stage, router, kind, count, signal);
      changes.push({ by, apps: stage.apps.length, kind, ...results });
      print(
        `${by}, ${stage.apps.length} apps, ${kind}: ${results.times.map((time) => time.toFixed(0)).join(' ')}`,
      );
    }
  };
  /**
   * Measures consul-template. The peer is suspended, because both would do the same work at the
   * same time.
   */
  const withTemplate = async () => {
    const own = createCleanup();
    process.kill(stage.peer.pid, 'SIGSTOP');
    try {
      await measure('consul-template', await startConsulTemplate(stage, own, signal), Math.ceil(samples / 4));
    } finally {
      process.kill(stage.peer.pid, 'SIGCONT');
      await own.run();
    }
    await waitUntilIdle(stage.peer.pid, signal);
  };
  for (const apps of counts) {
    await stage.grow(apps);
    print(`${apps} apps are served`);
    if (!parts.includes('changes')) continue;
    await measure('covey', { address: stage.proxies.address, pid: stage.peer.pid }, samples);
    if (hasTemplate) await withTemplate();
  }
  if (changes.length > 0) print(`\n${changesTable(changes)}\n`);
  if (parts.includes('usage')) {
    const rest = await measureAtRest(stage, 30, signal);
    const load = await measureUnderChanges(stage, { rate: 100, seconds: 20 }, signal);
    print(`\n${usageTable(stage.apps.length, rest, load)}\n`);
  }
  if (parts.includes('hops')) {
    const results = await measureHops(stage, { rounds: 8, requests: 250 }, cleanup, signal);
    print(`\n${hopsTable(results)}\n`);
  }
}

async function loads(directory: string, parentCleanup: Cleanup): Promise<void> {
  const own = createCleanup();
  parentCleanup.add(own.run);
  const proxies = await startNodeProxies('loads', directory, own);
  for (const apps of counts) {
    const results = await measureLoads(proxies, { apps, rounds: 5 }, signal);
    print(`\n${loadsTable(apps, results)}\n`);
  }
  await own.run();
}

async function throughput(directory: string, parentCleanup: Cleanup): Promise<void> {
  const plan = { domains: 2000, rounds: 8, seconds: 3 };
  const results = await measureThroughput(join(directory, 'throughput'), plan, parentCleanup, signal);
  print(`\n2000 domains, median of ${plan.rounds} rounds\n\n${throughputTable(results)}\n`);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
