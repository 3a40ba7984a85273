import { afterAll, beforeAll, expect, it, onTestFailed } from 'vitest';
import { seededRandom } from '../../support/gossip-simulation.ts';
import { type Cluster, recreateLab, startCluster } from './cluster.ts';
import { NODE_STRIKES } from './strikes.ts';

const SEED = Number(process.env.COVEY_SEED ?? Date.now() % 100_000);
const APPS = Number(process.env.COVEY_APPS ?? 10);
const CHOSEN = Object.entries(NODE_STRIKES).filter(([name]) =>
  name.includes(process.env.COVEY_STRIKES ?? ''),
);
if (CHOSEN.length === 0)
  throw new Error(`--strikes: expected words of ${Object.keys(NODE_STRIKES).join('; ')}`);
/** A round is one app under one strike. By default, each strike occurs once. */
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? APPS * CHOSEN.length);
const STRIKE_COUNT = Math.ceil(ROUNDS / APPS);

const print = (text: string) => process.stdout.write(text);

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster(APPS);
  await cluster.waitUntilHealthy();
  cluster.startClients(3_000);
}, 1_200_000);
afterAll(async () => {
  await cluster?.stopClients();
  await recreateLab();
});

/** Yields the strikes in random order, and repeats one only after all others have occurred. */
function* shuffledStrikes(random: () => number) {
  for (;;) {
    const remaining = [...CHOSEN];
    while (remaining.length > 0) yield* remaining.splice(Math.floor(random() * remaining.length), 1);
  }
}

it(`five nodes recover from ${ROUNDS} rounds of node and DNS faults without a command (seed ${SEED})`, {
  timeout: STRIKE_COUNT * 900_000,
}, async () => {
  onTestFailed(cluster.printLogs);
  const random = seededRandom(SEED);
  const countRows = () => [...cluster.clients.values()].flatMap((client) => client.acknowledged()).length;
  let rounds = 0;
  for (const [name, strike] of shuffledStrikes(random).take(STRIKE_COUNT)) {
    const startedAt = Date.now();
    print(`${new Date(startedAt).toISOString()} ${name}: `);
    await strike(cluster, random);
    await cluster.restoreNodes();
    await cluster.waitUntilHealthy();
    const onlyInSnapshots = await cluster.expectInvariants();
    rounds += APPS;
    const totals = { rounds, rows: countRows(), onlyInSnapshots };
    print(`${Math.round((Date.now() - startedAt) / 1_000)} s, totals ${JSON.stringify(totals)}\n`);
  }
  // With fewer rows, the test would be meaningless.
  expect(countRows()).toBeGreaterThan(ROUNDS);
});
