// Measures the CPU and the anonymous memory of idle nodes. Runs in the lab, which must have no apps.
// Usage: `npm run bench:idle -- [--settle SECONDS] [--seconds SECONDS] [--parts empty,app,scraped] [--apps N]`
// docs/design/benchmarks.md explains the tables that it prints.

import { parseArgs } from 'node:util';
import { z } from 'zod';
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { names } from '../lab/settings.ts';
import type { AppRecord } from '../src/app/record.ts';
import { sleepOrThrow } from '../src/lib/sleep.ts';
import { deployIdleApp } from './idle/app.ts';
import { type IdleUsage, measureIdleUsage, NODE_SERVICES, restartServices, sum } from './idle/usage.ts';
import { markdown } from './markdown.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';

const { values } = parseArgs({
  options: {
    settle: { type: 'string', default: '120' },
    seconds: { type: 'string', default: '180' },
    parts: { type: 'string', default: 'empty,app,scraped' },
    apps: { type: 'string', default: '1' },
  },
});
const options = z
  .object({
    settle: z.coerce.number().min(0).max(3600),
    seconds: z.coerce.number().min(1).max(3600),
    apps: z.coerce.number().int().min(1).max(30),
    parts: z.array(z.enum(['empty', 'app', 'scraped'])),
  })
  .safeParse({ ...values, parts: values.parts.split(',') });
if (!options.success) throw new Error(`Invalid options:\n${z.prettifyError(options.error)}`);
const { settle, seconds, parts, apps } = options.data;

const NODES = ['node1', 'node2', 'node3'];
const print = (text: string) => void process.stdout.write(`${text}\n`);
const execOn = (node: string, ...argv: string[]) => mustExec(names.machine(node), argv);
const rows: { label: string; usage: IdleUsage[] }[] = [];
const cleanup = createCleanup();
const signal = stopSignal();

async function measure(state: string, record?: AppRecord): Promise<void> {
  print(`Measuring: ${state}`);
  const measured = NODES.map(async (node) => {
    const usage = await measureIdleUsage(node, seconds, signal);
    const roles = [/leader = true/.test(await execOn(node, 'consul', 'info')) ? 'leader' : 'follower'];
    roles.push(...(['master', 'slave'] as const).filter((role) => record?.[role] === node));
    return { label: `${state}: ${roles.join(', ')}`, usage };
  });
  rows.push(...(await Promise.all(measured)));
}

function table(title: string, field: keyof IdleUsage, target: number, digits: number): string {
  return markdown(
    [title, 'Peer', 'Consul', 'HAProxy', 'Caddy', 'Total', `Under ${target}`, 'dockerd'],
    rows.map(({ label, usage }) => {
      const figures = usage.map((each) => each[field]);
      const total = sum(figures.slice(0, NODE_SERVICES.length));
      const summary = [total.toFixed(digits), total < target ? 'met' : '**missed**'];
      return [
        label,
        ...figures.map((each) => each.toFixed(digits)).toSpliced(NODE_SERVICES.length, 0, ...summary),
      ];
    }),
  );
}

try {
  await lab.up(NODES.length, { log: print, signal });
  if ((await execOn('node1', 'consul', 'kv', 'get', '-keys', 'app/')).trim() !== '')
    throw new Error('The lab has apps. Destroy them, or run `npm run lab -- down`.');
  await restartServices(NODES, signal);
  // The runtimes compile code and resize their heaps for a while after a start or a deploy.
  const settleDown = () => sleepOrThrow(settle * 1000, signal);
  if (parts.includes('empty')) {
    await settleDown();
    await measure('No apps');
  }
  if (parts.some((part) => part !== 'empty')) {
    let record: AppRecord | undefined;
    for (let count = 1; count <= apps; count += 1)
      record = await deployIdleApp(`benchidle${count}`, NODES, cleanup, signal);
    const state = apps === 1 ? 'One app' : `${apps} apps`;
    await settleDown();
    if (parts.includes('app')) await measure(state, record);
    if (parts.includes('scraped')) {
      // A peer samples its event loop from the first scrape on.
      for (const node of NODES)
        await execOn(node, 'curl', '-sf', '--max-time', '10', 'http://127.0.0.1:7702/metrics');
      await measure(`${state}, after a scrape`, record);
    }
  }
  print(`\n${table('CPU (% of a core)', 'cpuPercent', 2, 2)}\n`);
  print(table('Anonymous memory (MiB)', 'memoryMib', 110, 0));
} finally {
  await cleanup.run();
}
