import { afterEach, expect, it } from 'vitest';
import { requestSite } from '../../lab/http-client.ts';
import * as lab from '../../lab/lab.ts';
import {
  dns,
  floatingIp,
  holders,
  manageZone,
  nodesInDns,
  TTL_SECONDS,
  useDnsServer,
} from '../e2e/dns-lab.ts';
import { covey, must, NODES, type NodeName, runOn } from '../e2e/support.ts';
import { bringBack, waitUntilAllReachable } from './failover/cluster-state.ts';

const WAIT = { timeout: 60_000, interval: 250 };
const OUTAGE_MS = Number(process.env.COVEY_OUTAGE_SECONDS ?? 20) * 1_000;

const without = (node: string) => NODES.filter((each) => each !== node);
const nodeList = () => must('node1', 'covey', 'node', 'list');
const show = async (node: string, command: string) =>
  JSON.parse((await covey(node, 'cluster', command, 'show', '--json')).stdout);

/** HAProxy responds to an unknown host with 503. */
const expectFloatingIpServes = () =>
  expect
    .poll(async () => (await requestSite({ via: floatingIp, host: 'none.lab', path: '/' })).status, {
      timeout: 10_000,
    })
    .toBe(503);

useDnsServer();

afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script =
    'covey cluster dns show; covey cluster floating-ip show; docker logs covey-peer 2>&1 | grep -E "DNS|role|floating" | tail';
  for (const node of NODES) console.log(node, (await runOn(node, ['sh', '-c', script])).stdout);
});

it('publishes all nodes, and assigns the floating IP to one', async () => {
  const result = await manageZone();
  expect(result.exitCode, result.stderr).toBe(0);
  expect(result.stdout).toMatch(/node3 +[\d.]+ +yes +serving/);
  expect(await nodesInDns()).toEqual(NODES);
  expect(await must('node1', 'consul', 'kv', 'get', '-recurse', 'covey/')).not.toContain(
    dns.credentials.TSIG_SECRET,
  );

  expect((await covey('node1', 'cluster', 'floating-ip', 'set', dns.address)).stderr).toContain(
    'Another machine',
  );
  const output = await must('node1', 'covey', 'cluster', 'floating-ip', 'set', floatingIp);
  expect(output).toContain(`Holder: ${await holders()}\n`);
  await expectFloatingIpServes();
});

// With a majority, another node could acquire the address. Without one, the holder's agent accepts calls
// but cannot complete them.
it.each([
  ["the holder's Consul agent", (holder: string) => [holder]],
  ['a Consul majority', without],
])('the floating IP stays on its holder and serves without %s', async (_, agentsToKill) => {
  const [holder = ''] = await holders();
  const killed = agentsToKill(holder);
  for (const node of killed) await must(node, 'docker', 'kill', 'covey-consul');
  try {
    for (const endsAt = Date.now() + OUTAGE_MS; Date.now() < endsAt;) {
      expect(await holders()).toEqual([holder]);
      expect((await requestSite({ via: floatingIp, host: 'none.lab', within: 2_000 })).status).toBe(503);
    }
  } finally {
    for (const node of killed) await must(node, 'docker', 'start', 'covey-consul');
  }
  await waitUntilAllReachable();
  await expect.poll(async () => (await show(holder, 'floating-ip')).standby, WAIT).toHaveLength(2);
  expect(await holders()).toEqual([holder]);
});

it('a killed peer loses the floating IP, but its node stays in DNS', async () => {
  const [node = ''] = await holders();
  await must(node, 'docker', 'kill', 'covey-peer');
  try {
    await expect.poll(() => holders(without(node)), WAIT).toHaveLength(1);
    expect(await holders([node])).toEqual([]);
    await expectFloatingIpServes();
    expect(await nodesInDns()).toEqual(NODES);
  } finally {
    await must(node, 'docker', 'start', 'covey-peer');
  }
  await expect.poll(async () => (await show(node, 'floating-ip')).standby, WAIT).toHaveLength(2);
});

it('a node without Caddy leaves DNS and hands over the floating IP', async () => {
  const [node = ''] = await holders();
  await must(node, 'docker', 'stop', 'covey-caddy');
  try {
    await expect.poll(nodesInDns, WAIT).toEqual(without(node));
    await expect.poll(() => holders(without(node)), WAIT).toHaveLength(1);
  } finally {
    await must(node, 'docker', 'start', 'covey-caddy');
  }
  await expect.poll(nodesInDns, WAIT).toEqual(NODES);
});

it('a drain withdraws the node and waits for the TTL, and an uncordon brings it back', async () => {
  const [node = ''] = await holders();
  try {
    const drained = must('node1', 'covey', 'node', 'drain', node, '--yes').then(() => performance.now());
    const removed = expect
      .poll(nodesInDns, WAIT)
      .toEqual(without(node))
      .then(() => performance.now());
    const [drainedAt, removedAt] = await Promise.all([drained, removed]);
    expect(drainedAt - removedAt).toBeGreaterThan(TTL_SECONDS * 1000 - 2 * WAIT.interval);
    expect(await holders(without(node))).toHaveLength(1);
    expect(await nodeList()).toMatch(new RegExp(`^${node} .* drained$`, 'm'));
  } finally {
    await must('node1', 'covey', 'node', 'uncordon', node);
  }
  await expect.poll(nodesInDns, WAIT).toEqual(NODES);
  expect(await nodeList()).not.toContain('drained');
});

it("removes a dead node within 15 s if it was the writer and Consul's leader", async () => {
  const [, leader = ''] =
    /^(\S+) .* leader /m.exec(await must('node1', 'consul', 'operator', 'raft', 'list-peers')) ?? [];
  const makeWriter = async () => {
    const { writer } = (await show(leader, 'dns')).zones[0];
    if (writer !== leader)
      await must(
        leader,
        'consul',
        'kv',
        'put',
        `covey/role-leases/dns/${dns.zone}`,
        JSON.stringify({ holder: leader }),
      );
    return writer;
  };
  await expect.poll(makeWriter, WAIT).toBe(leader);
  await lab.kill(leader);
  try {
    const killedAt = performance.now();
    await expect.poll(nodesInDns, WAIT).toEqual(without(leader));
    const elapsed = performance.now() - killedAt;
    console.log(`${leader} left DNS after ${Math.round(elapsed)} ms`);
    expect(elapsed).toBeLessThan(15_000);
    await expect.poll(() => holders(without(leader)), WAIT).toHaveLength(1);
    await expectFloatingIpServes();
  } finally {
    await bringBack(leader as NodeName);
  }
  await expect.poll(nodesInDns, WAIT).toEqual(NODES);
});

it('`remove` leaves the address records, and removes the claims and the floating IP', async () => {
  await must('node1', 'covey', 'cluster', 'dns', 'remove', dns.zone);
  await must('node1', 'covey', 'cluster', 'floating-ip', 'remove');
  expect(await nodesInDns()).toEqual(NODES);
  expect(await dns.query('_covey.covey.test', 'TXT')).toEqual([]);
  await expect.poll(() => holders(), WAIT).toEqual([]);
});
