// Node losses in large clusters, for `npm run test:faults -- --of losses`. The tests run in order.
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import type { NodesReply__Output as NodesReply } from '../../../src/generated/covey/v1/NodesReply.ts';
import { eventually, must } from '../../e2e/support.ts';
import { WRITE_LOG_DIR } from '../../e2e/write-log.ts';
import { builtNotesApps } from './apps.ts';
import { type Cluster, FIVE_NODES, LAB_OPTIONS, recreateLab, startCluster, TTL_SECONDS } from './cluster.ts';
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

it('six nodes have five voters, and an app fails over from the node that does not vote', async () => {
  const poll = { timeout: 120_000, interval: 2_000 };
  await cluster.stopClients();
  await lab.up(6, LAB_OPTIONS);
  const { nodes } = await eventually<NodesReply>(
    async () => JSON.parse(await must('node1', 'covey', 'node', 'list', '--json')),
    ({ nodes }) =>
      nodes.filter(({ state }) => state === 'alive').length === 6 &&
      nodes.filter(({ voter }) => voter).length === 5,
    poll.timeout,
  );
  await expect
    .poll(async () => (await must('node1', 'consul', 'operator', 'raft', 'list-peers')).match(/true/g), poll)
    .toHaveLength(5);
  const master = nodes.find(({ voter }) => !voter)?.name as string;
  const slave = master === 'node2' ? 'node1' : 'node2';
  const rows = await cluster.readRows('app1');
  const risk = async () => (await cluster.status()).risks.find(({ app }) => app === 'app1');
  await must(master, 'mkdir', '-p', WRITE_LOG_DIR);
  await must('node1', 'covey', 'move', 'app1', '--to', master, '--replica', slave, '--wait');
  await expect.poll(risk, poll).toMatchObject({ master, failover: 'automatic' });
  await cluster.switchOff(master);
  await expect.poll(risk, poll).toMatchObject({ master: slave, failover: 'automatic' });
  await expect.poll(() => cluster.readRows('app1'), poll).toBe(rows);
});
