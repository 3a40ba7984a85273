// Runs ten apps and five deploys at once on four overloaded nodes. No app may stop, and none may fail
// over. Busy loops on the nodes raise the host's load to the target if the deploys do not reach it.
// Usage: `npm run bench:overload -- [--minutes 20] [--load 30]`
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { recordContainerStarts } from '../lab/container-starts.ts';
import { raiseLoad } from '../lab/degrade.ts';
import * as lab from '../lab/lab.ts';
import { limited } from '../lab/run.ts';
import { NODES, removeApp, waitForCommand } from './cutover/app.ts';
import { execOn } from './cutover/commands.ts';
import { seconds, verdict } from './cutover/table.ts';
import { markdown } from './markdown.ts';
import { deployRelease, type OverloadApp, visitUntil } from './overload/apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: { minutes: { type: 'string', default: '20' }, load: { type: 'string', default: '30' } },
});
const durationMs = z.coerce.number().positive().max(120).parse(values.minutes) * 60_000;
const load = z.coerce.number().int().min(1).max(100).parse(values.load);

const ADDED_NODE = 'node4';
const FOUR_NODES = [...NODES, ADDED_NODE];
const DEPLOYS_AT_ONCE = 5;
const LOAD_SAMPLE_INTERVAL_MS = 30_000;
const APPS: OverloadApp[] = Array.from({ length: 10 }, (_, index) => ({
  name: `overload${index}`,
  master: FOUR_NODES[index % FOUR_NODES.length] as string,
  slave: FOUR_NODES[(index + 1) % FOUR_NODES.length] as string,
}));

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const signal = stopSignal();
const cleanup = createCleanup();
const deploys: { app: string; ms: number; hasFailed: boolean }[] = [];

/** Deploys the app that has waited longest, again and again. */
async function deployUntil(waiting: OverloadApp[], end: AbortSignal): Promise<void> {
  while (!end.aborted) {
    const app = waiting.shift() as OverloadApp;
    const startedAt = performance.now();
    const error = await deployRelease(app).then(() => undefined, String);
    deploys.push({ app: app.name, ms: performance.now() - startedAt, hasFailed: error !== undefined });
    if (error !== undefined) print(`The deploy of ${app.name} failed: …${error.slice(-800)}`);
    waiting.push(app);
  }
}

/** Returns samples of the host's load average over one minute. */
async function sampleLoadUntil(end: AbortSignal): Promise<number[]> {
  const samples: number[] = [];
  while (!end.aborted) {
    await sleep(Math.min(LOAD_SAMPLE_INTERVAL_MS, durationMs / 2));
    const [sample = 0] = loadavg();
    samples.push(sample);
    print(`${new Date().toISOString()} load ${sample.toFixed(1)}, ${deploys.length} deploys`);
  }
  return samples;
}

async function countFailoversSince(time: number): Promise<number> {
  const operation = z.object({ takeover: z.boolean(), outcome: z.string(), begun: z.coerce.number() });
  const history = await execOn('node1', ['covey', 'app', 'history', '--limit', '1000', '--json']);
  const { operations } = z.object({ operations: z.array(operation) }).parse(JSON.parse(history));
  return operations.filter((each) => each.takeover && each.outcome === 'done' && each.begun >= time).length;
}

async function countOnNodes(script: string): Promise<number> {
  const outputs = await Promise.all(
    FOUR_NODES.map((node) => execOn(node, ['sh', '-c', `${script} | wc -l`])),
  );
  return outputs.reduce((sum, output) => sum + Number(output), 0);
}

const countFreezes = () => countOnNodes('grep Freezing /var/log/covey-watchdog.log');

async function startApps(): Promise<void> {
  await lab.up(FOUR_NODES.length, { log: print, signal });
  cleanup.add(async () => {
    await lab.remove(ADDED_NODE, { log: print });
    await waitForCommand('node1', ['covey', 'node', 'remove', ADDED_NODE], AbortSignal.timeout(90_000));
  });
  const forEachApp = (work: (app: OverloadApp) => Promise<void>) =>
    limited(
      DEPLOYS_AT_ONCE,
      APPS.map((app) => () => work(app)),
    );
  cleanup.add(() => forEachApp(({ name }) => removeApp(name, name)));
  await forEachApp(deployRelease);
  const countProtected = `covey status --json | jq '[.risks[] | select(.failover == "automatic")] | length'`;
  await waitForCommand('node1', ['sh', '-c', `[ "$(${countProtected})" -ge ${APPS.length} ]`], signal);
}

try {
  await startApps();
  const containerStarts = await recordContainerStarts(FOUR_NODES);
  cleanup.add(() => containerStarts[Symbol.asyncDispose]());
  const [startedAt, freezesBefore] = [Date.now(), await countFreezes()];
  const end = AbortSignal.any([signal, AbortSignal.timeout(durationMs)]);
  const waiting = [...APPS];
  const [loads, visitsByApp] = await Promise.all([
    sampleLoadUntil(end),
    Promise.all(APPS.map((app) => visitUntil(app, end))),
    ...FOUR_NODES.map((node) => raiseLoad(node, durationMs, { load, nodes: FOUR_NODES.length, signal })),
    ...Array.from({ length: DEPLOYS_AT_ONCE }, () => deployUntil(waiting, end)),
  ]);

  const starts = await containerStarts.readNew();
  const restarts = APPS.map(({ name }) => {
    const startsOf = (service: string) =>
      starts.filter((each) => each.project === name && each.service === service).length;
    return (
      startsOf('store') + Math.max(0, startsOf('web') - deploys.filter(({ app }) => app === name).length)
    );
  }).reduce((sum, count) => sum + count);
  const notRunning = 2 * APPS.length - (await countOnNodes('docker ps --quiet --filter name=^overload'));
  const failovers = await countFailoversSince(startedAt);
  const visits = visitsByApp.flat();
  const errors = visits.flatMap(({ error }) => error ?? []);
  const rows = [
    ['Load: median, highest', `${median(loads).toFixed(1)}, ${Math.max(...loads).toFixed(1)}`],
    ['Deploys: all, failed', `${deploys.length}, ${deploys.filter(({ hasFailed }) => hasFailed).length}`],
    ['Median duration of a deploy', seconds(median(deploys.map(({ ms }) => ms)))],
    ['Requests: all, failed', `${visits.length}, ${errors.length}`],
    ['Longest wait', seconds(Math.max(...visits.map(({ waitMs }) => waitMs)))],
    ['Containers that the watchdog froze', `${(await countFreezes()) - freezesBefore}`],
    ['Containers that restarted', `${restarts}`],
    ['Containers that do not run at the end', `${notRunning}`],
    ['Failovers', `${failovers}`],
  ];
  print(`\n${markdown([`${values.minutes} minutes`, 'Result'], rows)}\n`);
  for (const error of new Set(errors)) print(`A request failed with ${error}`);
  const isMet = restarts === 0 && notRunning === 0 && failovers === 0;
  print(`No app stopped, and no failover: ${verdict(isMet)}.`);
  if (!isMet) process.exitCode = 1;
} finally {
  await cleanup.run();
}
