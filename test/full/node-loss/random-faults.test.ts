import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { ensureDocker } from '../../../lab/host/engine.ts';
import { STATE_DIR } from '../../../lab/identity.ts';
import * as lab from '../../../lab/lab.ts';
import { readIfExists } from '../../../src/lib/files.ts';
import { eventually, runOn } from '../../e2e/support.ts';
import { clearWriteLogs } from '../../e2e/write-log.ts';
import { seededRandom } from '../../support/gossip-simulation.ts';
import { APP, mixedApps } from './apps.ts';
import { type Cluster, FIVE_NODES, LAB_OPTIONS, recreateLab, resumeLab, startCluster } from './cluster.ts';
import { readLogs, repairMachine } from './machine-faults.ts';
import type { NodeStrike } from './promise.ts';
import { SERVICE_STRIKES } from './service-strikes.ts';
import { NODE_STRIKES } from './strikes.ts';

const SEED = Number(process.env.COVEY_SEED ?? Date.now() % 100_000);
const APPS = mixedApps(Number(process.env.COVEY_APPS ?? 10));
const TALLY_FILE = join(STATE_DIR, `node-strikes-${SEED}.json`);

/** The strikes in the seed's order. The single faults come first, because they are easier to diagnose. */
const STRIKES = [SERVICE_STRIKES, NODE_STRIKES].flatMap((group) => {
  const random = seededRandom(SEED);
  return Object.entries(group)
    .map(([name, strike]) => ({ name, strike, position: random() }))
    .sort((a, b) => a.position - b.position);
});
const WORDS = (process.env.COVEY_STRIKES ?? '').split(',');
const CHOSEN = STRIKES.filter(({ name }) => WORDS.some((words) => name.includes(words)));
if (CHOSEN.length === 0)
  throw new Error(`--strikes: expected words of ${STRIKES.map(({ name }) => name).join('; ')}`);
/** A round is one app under one strike. By default, each strike occurs once. */
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? APPS.length * CHOSEN.length);

const count = z.number().default(0);
/** The totals of all runs with one seed. Only `failures` includes strikes that did not pass. */
const tallySchema = z.object({
  apps: z.number(),
  rounds: count,
  rows: count,
  onlyInSnapshots: count,
  /** For each strike and each time that it passed, the longest time in which an app acknowledged no write. */
  outageSeconds: z.record(z.string(), z.array(z.number())).default({}),
  failures: z.array(z.object({ strike: z.string(), error: z.string() })).default([]),
});

const print = (text: string) => process.stdout.write(text);
const secondsSince = (time: number) => Math.round((Date.now() - time) / 1_000);

let tally: z.infer<typeof tallySchema>;
let cluster: Cluster | undefined;
let hasPassed = false;

const saveTally = () => writeFile(TALLY_FILE, JSON.stringify(tally));

/** Resumes the lab of an unfinished run with the same seed and apps, or else creates a new one. */
async function prepareLab(): Promise<void> {
  const stored = await readIfExists(TALLY_FILE);
  tally = tallySchema.parse(stored === undefined ? { apps: APPS.length } : JSON.parse(stored));
  if (tally.apps !== APPS.length)
    throw new Error(`--apps: the unfinished run with seed ${SEED} has ${tally.apps} apps`);
  await ensureDocker(LAB_OPTIONS.log);
  const machines = await lab.machineNames();
  if (stored !== undefined && FIVE_NODES.every((node) => machines.includes(node))) await resumeLab();
  else await recreateLab(FIVE_NODES.length);
  await saveTally();
}

beforeAll(async () => {
  const startedAt = Date.now();
  await prepareLab();
  print(`The lab is ready after ${secondsSince(startedAt)} s.\n`);
  cluster = await startCluster(APPS);
  await cluster.waitUntilHealthy();
  await clearWriteLogs(FIVE_NODES);
  cluster.startClients(2_000);
  await cluster.waitForClients();
  await eventually(
    cluster.status,
    ({ details }) => details.some(({ app, kind }) => app === APP.crashing && kind === 'service'),
    90_000,
    2_000,
  );
  print(`The apps are ready after ${secondsSince(startedAt)} s.\n`);
}, 1_800_000);

afterAll(async () => {
  await cluster?.stopClients();
  if (hasPassed) {
    if (CHOSEN.length < STRIKES.length) print('The lab keeps five nodes for the other strikes.\n');
    else await recreateLab();
    return;
  }
  const files = await collectEvidence();
  const directory = join(STATE_DIR, `failure-${new Date().toISOString().replaceAll(':', '')}`);
  await mkdir(directory, { recursive: true });
  for (const [name, text] of files) await writeFile(join(directory, name), text);
  print(`The logs are in ${directory}.\n`);
});

/** Returns the status during the fault and all logs, by file name. Undoes the fault in between. */
async function collectEvidence(): Promise<Map<string, string>> {
  const script = 'timeout 20 covey status --all; timeout 20 covey app history --limit 60';
  const { stdout, stderr } = await runOn(cluster?.liveNodes()[0] ?? 'node1', ['sh', '-c', script]);
  // A machine must be running for its logs, and a read-only store could not be deleted.
  for (const repair of await Promise.allSettled(FIVE_NODES.map(repairMachine)))
    if (repair.status === 'rejected') print(`Cannot repair a machine: ${repair.reason}\n`);
  const failed = [...(cluster?.clients ?? [])].flatMap(([app, client]) =>
    client.failed().map(({ sentAt, outcome }) => `${new Date(sentAt).toISOString()} ${app} ${outcome}\n`),
  );
  return new Map([
    ['status.txt', `${stdout}${stderr}`],
    ['failed-requests.txt', failed.sort().join('')],
    ...(await readLogs(FIVE_NODES)),
  ]);
}

/** Runs one strike, checks the invariants, and adds the results to the totals. */
async function runStrike(cluster: Cluster, name: string, strike: NodeStrike): Promise<void> {
  const clients = [...cluster.clients.values()];
  const countRows = () => clients.reduce((sum, client) => sum + client.acknowledged().length, 0);
  const rowsBefore = countRows();
  const startedAt = Date.now();
  print(`${new Date(startedAt).toISOString()} ${name}: `);
  await strike(cluster, seededRandom(SEED * 1_000_003 + tally.rounds));
  await cluster.restoreNodes();
  await cluster.waitUntilHealthy();
  // An outage ends only with a write, and the next strike must not inherit failing requests.
  await cluster.waitForClients();
  const outage = Math.round(Math.max(...clients.map((client) => client.longestGapMs(startedAt))) / 1_000);
  print(`longest outage ${outage} s; healthy after ${secondsSince(startedAt)} s; `);
  tally.onlyInSnapshots += await cluster.expectInvariants();
  tally.rows += countRows() - rowsBefore;
  tally.rounds += APPS.length;
  tally.outageSeconds[name] = [...(tally.outageSeconds[name] ?? []), outage];
  print(`checked after ${secondsSince(startedAt)} s; ${tally.rounds} rounds\n`);
}

it(`five nodes recover from ${ROUNDS} rounds of faults without a command (seed ${SEED})`, {
  timeout: Math.ceil(ROUNDS / APPS.length) * 900_000,
}, async () => {
  const timesPassed = ({ name }: { name: string }) => tally.outageSeconds[name]?.length ?? 0;
  while (tally.rounds < ROUNDS) {
    const { name, strike } = CHOSEN.reduce((a, b) => (timesPassed(b) < timesPassed(a) ? b : a));
    try {
      await runStrike(cluster as Cluster, name, strike);
    } catch (error) {
      tally.failures.push({ strike: name, error: String(error).slice(0, 300) });
      print(`failed: ${error}\n`);
      throw error;
    } finally {
      await saveTally();
    }
  }
  print(`seed ${SEED}: ${JSON.stringify(tally)}\n`);
  // With fewer rows, the test would be meaningless.
  expect(tally.rows).toBeGreaterThan(ROUNDS);
  hasPassed = true;
});
