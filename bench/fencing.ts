// Measures how long a node's watchdog needs to freeze many containers after their lease has expired.
// That must finish before a slave may start the apps.
// Usage: `npm run bench:fencing -- [--containers 30,100]`
import { readFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { images } from '../lab/settings.ts';
import { DEFAULT_LEASE_TERM_MS, freezeDelayMs } from '../src/lease/timing.ts';
import { NODES } from './cutover/app.ts';
import { execOn } from './cutover/commands.ts';
import { seconds, verdict } from './cutover/table.ts';
import { markdown } from './markdown.ts';
import { stopSignal } from './routes/cleanup.ts';

const { values } = parseArgs({ options: { containers: { type: 'string', default: '30,100,150' } } });
const counts = z.array(z.coerce.number().int().min(1).max(500)).parse(values.containers.split(','));

const NODE = 'node1';
const PROJECT = 'benchfencing';
/** The time between the freeze and the earliest failover. */
const MARGIN_MS = DEFAULT_LEASE_TERM_MS - freezeDelayMs(DEFAULT_LEASE_TERM_MS);

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const signal = stopSignal();
const script = await readFile(new URL('fencing/time-freeze.pl', import.meta.url), 'utf8');

async function startContainer(): Promise<string> {
  const options = ['--detach', '--network=none', `--label=com.docker.compose.project=${PROJECT}`];
  return (await execOn(NODE, ['docker', 'run', ...options, images.trixie, 'sleep', '3600'])).trim();
}

await lab.up(NODES.length, { log: print, signal });
const containers: string[] = [];
const rows: string[][] = [];
try {
  for (const count of counts.toSorted((a, b) => a - b)) {
    while (containers.length < count) {
      signal.throwIfAborted();
      containers.push(await startContainer());
    }
    const ms = Number(await execOn(NODE, ['perl', '-e', script, PROJECT, ...containers]));
    rows.push([String(count), seconds(ms), verdict(ms < MARGIN_MS)]);
  }
} finally {
  if (containers.length > 0) await execOn(NODE, ['docker', 'rm', '--force', ...containers]);
}
print(`\n${markdown(['Containers', 'All frozen after', 'Before the earliest failover'], rows)}`);
