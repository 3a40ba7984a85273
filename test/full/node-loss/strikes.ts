import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { arm } from '../../e2e/fault-injection.ts';
import { eventually, must } from '../../e2e/support.ts';
import type { Cluster } from './cluster.ts';

/** Injects a fault into a healthy cluster. The caller brings the lost nodes back. */
type NodeStrike = (cluster: Cluster, random: () => number) => Promise<void>;

const pick = (nodes: readonly string[], random: () => number) =>
  nodes[Math.floor(random() * nodes.length)] as string;

/** Returns the master of a random app, because a node without apps would test little. */
async function pickMaster(cluster: Cluster, random: () => number): Promise<string> {
  const masters = (await cluster.status()).risks.map(({ master }) => master);
  return pick(masters, random);
}

async function waitForRecovery(cluster: Cluster): Promise<void> {
  await cluster.waitForDns();
  await cluster.waitForReplicas();
}

const waitForFailover = (cluster: Cluster, node: string) =>
  eventually(cluster.status, ({ risks }) => risks.every(({ master }) => master !== node), 120_000, 3_000);

export const NODE_STRIKES: Record<string, NodeStrike> = {
  'two nodes are switched off one after the other': async (cluster, random) => {
    for (let losses = 0; losses < 2; losses++) {
      await cluster.switchOff(await pickMaster(cluster, random));
      await waitForRecovery(cluster);
    }
  },

  'a second node is switched off while replicas are rebuilt': async (cluster, random) => {
    const first = await pickMaster(cluster, random);
    await cluster.switchOff(first);
    await waitForFailover(cluster, first);
    await cluster.switchOff(pick(cluster.liveNodes(), random));
    await cluster.waitForDns();
  },

  'a node is cut off': async (cluster, random) => {
    await cluster.partition(await pickMaster(cluster, random));
    await pause(random() * 26_000); // The random duration may or may not be long enough for a failover.
  },

  'a node flaps': async (cluster, random) => {
    const node = await pickMaster(cluster, random);
    for (let flaps = 0; flaps < 3; flaps++) {
      await cluster.partition(node);
      await pause(3_000 + random() * 9_000); // The time for which the node is gone.
      await cluster.restoreNodes();
      await pause(random() * 5_000); // The time for which the node is back.
    }
  },

  'the DNS writer is cut off during an update': async (cluster, random) => {
    const writer = await cluster.dnsWriter();
    const others = cluster.liveNodes().filter((node) => node !== writer);
    const notServing = pick(others, random);
    const point = await arm(writer, pick(['run:dns-update', 'ran:dns-update'], random), 'wait');
    await must(notServing, 'docker', 'kill', 'covey-haproxy');
    await point.reached();
    await cluster.partition(writer);
    await point.release();
    await cluster.waitForDns(others.filter((node) => node !== notServing));
    await must(notServing, 'docker', 'start', 'covey-haproxy');
  },

  'a node is switched off while the DNS provider is down': async (cluster, random) => {
    const { dns } = cluster;
    const [interrupt, resume] = random() < 0.5 ? [dns.stop, dns.start] : [dns.pause, dns.unpause];
    const node = await pickMaster(cluster, random);
    await interrupt();
    await cluster.switchOff(node);
    await waitForFailover(cluster, node);
    await expect
      .poll(async () => (await cluster.status()).details.map(({ reason }) => reason), {
        timeout: 120_000,
        interval: 3_000,
      })
      .toContain('dns-update-failed');
    await resume();
    await cluster.waitForDns();
  },
};
