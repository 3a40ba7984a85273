// Measures the time until an app is served again after its master loses power, first with the last
// release and then, on the same machines, with the working tree. It replaces the lab's machines.
// Usage: `npm run bench:power-cut -- [--rounds N]`
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { PREVIOUS_RELEASE, upAtRelease, upgradeNodes } from '../lab/releases.ts';
import { probes, waitFor } from '../lab/stack.ts';
import { NODES } from './cutover/app.ts';
import { seconds } from './cutover/table.ts';
import { waitUntilServed } from './failover/client.ts';
import { isConsulLeader, startCoveyApp } from './failover/covey.ts';
import { markdown } from './markdown.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } });
const rounds = z.coerce.number().int().positive().parse(values.rounds);

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const signal = stopSignal();

async function findNode(isLeader: boolean): Promise<string> {
  for (const node of NODES) if ((await isConsulLeader(node, signal)) === isLeader) return node;
  throw new Error('Consul has no leader.');
}

async function boot(node: string): Promise<void> {
  await lab.start(node);
  for (const [service, probe] of Object.entries(probes(NODES))) await waitFor(node, service, probe);
}

/** Returns the downtime in milliseconds. */
async function measurePowerCut(node: string): Promise<number> {
  const cleanup = createCleanup();
  try {
    const { site } = await startCoveyApp(node, { cleanup, signal });
    const survivors = await Promise.all(NODES.filter((each) => each !== node).map(lab.address));
    cleanup.add(() => boot(node));
    const lostAt = performance.now();
    await lab.kill(node);
    await waitUntilServed(site, survivors, signal);
    return performance.now() - lostAt;
  } finally {
    await cleanup.run();
  }
}

/** Returns the table's row for the version that the lab runs. */
async function measureVersion(version: string): Promise<string[]> {
  const row = [version];
  for (const isLeader of [false, true]) {
    const times: number[] = [];
    for (let round = 0; round < rounds; round++) times.push(await measurePowerCut(await findNode(isLeader)));
    print(`${version}, ${isLeader ? 'leader' : 'follower'}: ${times.map(seconds).join(', ')}`);
    row.push(`${seconds(median(times))} (${seconds(Math.min(...times))} to ${seconds(Math.max(...times))})`);
  }
  return row;
}

const { version, commit } = PREVIOUS_RELEASE;
await upAtRelease(commit, NODES.length, { log: print, signal });
const released = await measureVersion(version);
for (const node of NODES) await upgradeNodes([node], { log: print, signal });
const rows = [released, await measureVersion('Working tree')];
print(`\n${markdown(['Time to serve again', 'A follower is lost', 'The leader is lost'], rows)}`);
