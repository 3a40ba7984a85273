import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { eventually } from '../../e2e/support.ts';
import { builtNotesApps } from './apps.ts';
import { type Cluster, FIVE_NODES, recreateLab, startCluster, TTL_SECONDS } from './cluster.ts';
import { readLogs } from './machine-faults.ts';

const MAX_OUTAGE_MS = (20 + TTL_SECONDS) * 1_000;
const MAX_REBUILD_MS = 120_000;

let cluster: Cluster;
const failedOver: { app: string; node: string }[] = [];

beforeAll(async () => {
  await recreateLab(FIVE_NODES.length);
  cluster = await startCluster(builtNotesApps(10));
  await cluster.waitUntilHealthy();
  cluster.startClients(1_000);
  // Write for longer than the replication interval, so that the replicas contain rows.
  await eventually(
    async () => Math.min(...[...cluster.clients.values()].map((client) => client.acknowledged().length)),
    (rows) => rows > 35,
  );
}, 1_200_000);
beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => {
    for (const [name, text] of await readLogs(FIVE_NODES))
      process.stdout.write(`== ${name}\n${text.split('\n').slice(-300).join('\n')}`);
  }),
);
afterAll(async () => {
  await cluster?.stopClients();
  await recreateLab();
});

it.each([
  ['the DNS writer', () => cluster.dnsWriter()],
  ["Consul's leader", () => cluster.consulLeader()],
])('ten apps serve again and get new replicas after %s is switched off', async (_, chooseNode) => {
  const node = await chooseNode();
  const missingBefore = new Set(
    (await Promise.all([...cluster.clients.keys()].map(cluster.missingWrites))).flat(),
  );
  const askedAt = Date.now();
  const { risks } = await cluster.status();
  const lostAt = Date.now();
  await cluster.switchOff(node);
  await cluster.waitForDns();
  const dnsMs = Date.now() - lostAt;
  await cluster.waitForReplicas();
  const rebuildMs = Date.now() - lostAt;
  process.stdout.write(`${JSON.stringify({ node, dnsMs, rebuildMs })}\n`);

  expect(risks).toHaveLength(10);
  for (const { app, master, atRiskSeconds } of risks) {
    const outageMs = await cluster.clients.get(app)?.outageMs(lostAt);
    const lost = (await cluster.missingWrites(app)).filter((write) => !missingBefore.has(write));
    process.stdout.write(
      `${JSON.stringify({ app, master, outageMs, atRiskSeconds, lostRows: lost.length })}\n`,
    );
    const safeUntil = master === node ? askedAt - atRiskSeconds * 1_000 : Number.POSITIVE_INFINITY;
    expect(lost.filter(({ endedAt }) => endedAt < safeUntil)).toEqual([]);
    expect.soft(outageMs, `outage of ${app}`).toBeLessThanOrEqual(MAX_OUTAGE_MS);
    if (lost.length > 0) failedOver.push({ app, node });
  }
  expect(rebuildMs).toBeLessThanOrEqual(MAX_REBUILD_MS);
});

it('the returning nodes keep and report their newer data, and no app had two writers', async () => {
  await cluster.restoreNodes();
  await cluster.waitUntilHealthy();
  expect(await cluster.expectInvariants()).toBeGreaterThan(0);
  await eventually(cluster.status, ({ details }) =>
    failedOver.every(({ app, node }) =>
      details.some(
        (notice) => notice.reason === 'diverged-data' && notice.app === app && notice.message.includes(node),
      ),
    ),
  );
});
