// The rule for single faults: an app whose failover status was `automatic` serves again without a command.
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { eventually } from '../../e2e/support.ts';
import type { Cluster } from './cluster.ts';

/** Injects a fault into a healthy cluster. The caller brings the lost nodes back. */
export type NodeStrike = (cluster: Cluster, random: () => number) => Promise<void>;

export const pick = (all: readonly string[], random: () => number): string =>
  all[Math.floor(random() * all.length)] as string;

/** Five nodes saturate a small host, so test/full/broken-machine checks the promised minute on three. */
const RECOVERY_TIMEOUT_MS = 120_000;
/** A slave takes over from a machine that still responds after 25 s without a renewal. */
const FAILOVER_WINDOW_MS = 35_000;

/** Reads which apps would fail over, once all apps of `node` would. Call it just before a fault of that node. */
export async function readPromise(cluster: Cluster, node: string) {
  const risks = await eventually(
    async () => (await cluster.status()).risks,
    (all) => all.every(({ master, failover }) => master !== node || failover === 'automatic'),
    30_000,
    1_000,
  );
  const promised = risks.filter(({ failover }) => failover === 'automatic');

  /** Waits until the apps respond from other nodes than `lostNode`. Returns when each first did. */
  async function waitUntilServed(lostNode?: string): Promise<Map<string, number>> {
    const servedAt = new Map<string, number>();
    const poll = async () => {
      const masters = await cluster.masters();
      const check = async (app: string): Promise<string[]> => {
        if (servedAt.has(app)) return [];
        if (masters.get(app) === lostNode) return [`${app} has not failed over from ${lostNode}.`];
        const result = await cluster.readRows(app, 3_000).catch((error: Error) => error);
        if (result instanceof Error) return [`${app} on ${masters.get(app)}: ${result.message}`];
        servedAt.set(app, Date.now());
        return [];
      };
      return (await Promise.all(promised.map(({ app }) => check(app)))).flat();
    };
    await eventually(poll, (obstacles) => obstacles.length === 0, RECOVERY_TIMEOUT_MS, 1_000);
    return servedAt;
  }

  return {
    /** Expects the node's apps to serve from other nodes, and all others to serve too, while the fault lasts. */
    async expectFailover({ faultAt = Date.now() } = {}) {
      expect(
        promised.map(({ master }) => master),
        'masters of the apps with automatic failover',
      ).toContain(node);
      const times = [...(await waitUntilServed(node))].map(([app, at]) => ({ app, ms: at - faultAt }));
      const slowest = times.reduce((a, b) => (b.ms > a.ms ? b : a));
      process.stdout.write(`${node}, ${slowest.app} served last after ${Math.round(slowest.ms / 1_000)} s; `);
      expect(
        times.filter(({ ms }) => ms > RECOVERY_TIMEOUT_MS),
        `apps that served later than ${RECOVERY_TIMEOUT_MS} ms after the fault`,
      ).toEqual([]);
      await cluster.waitForClients();
    },

    /** Expects all apps to serve from the same masters, after a fault that has ended. */
    async expectNoFailover(faultAt: number) {
      await waitUntilServed();
      await cluster.waitForClients();
      await pause(Math.max(0, faultAt + FAILOVER_WINDOW_MS - Date.now())); // A wrong failover could still start.
      await cluster.waitUntilHealthy();
      const before = Object.fromEntries(promised.map(({ app, master }) => [app, master]));
      expect(Object.fromEntries(await cluster.masters()), 'masters').toMatchObject(before);
    },
  };
}
