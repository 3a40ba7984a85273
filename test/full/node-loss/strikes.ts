import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { arm } from '../../e2e/fault-injection.ts';
import { eventually, must } from '../../e2e/support.ts';
import type { Cluster } from './cluster.ts';
import { type NodeStrike, pick, readPromise } from './promise.ts';

/** Returns the master of a random app, because a node without apps would test little. */
async function pickMaster(cluster: Cluster, random: () => number): Promise<string> {
  const masters = await cluster.masters();
  return pick([...masters.values()], random);
}

const waitForFailover = (cluster: Cluster, node: string) =>
  eventually(cluster.masters, (masters) => ![...masters.values()].includes(node), 120_000, 1_000);

/** The strikes that switch nodes off, disconnect them, or interrupt DNS. */
export const NODE_STRIKES: Record<string, NodeStrike> = {
  'two nodes are switched off one after the other': async (cluster, random) => {
    for (let losses = 0; losses < 2; losses++) {
      const node = await pickMaster(cluster, random);
      const promise = await readPromise(cluster, node);
      await cluster.switchOff(node);
      await promise.expectFailover();
      await cluster.waitForDns();
      if (losses === 0) await cluster.waitForReplicas();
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
    const node = await pickMaster(cluster, random);
    const promise = await readPromise(cluster, node);
    await cluster.partition(node);
    await promise.expectFailover();
  },

  'a node flaps': async (cluster, random) => {
    const node = await pickMaster(cluster, random);
    // The last absence may end before, during or after a failover.
    for (const longestMs of [12_000, 12_000, 26_000]) {
      await cluster.partition(node);
      await pause(3_000 + random() * (longestMs - 3_000)); // The time for which the node is gone.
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
