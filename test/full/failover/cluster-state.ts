// Reads the cluster's state through node3, and repairs a lost node.
import { containerStatus } from '../../../lab/containers.ts';
import * as lab from '../../../lab/lab.ts';
import { names } from '../../../lab/settings.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { records } from '../../e2e/consul-keys.ts';
import { covey, eventually, NODES, type NodeName } from '../../e2e/support.ts';

export const POLL = { timeout: 90_000, interval: 500 };

const readStatusOn = async (node: NodeName, ...flags: string[]): Promise<StatusReply> =>
  JSON.parse((await covey(node, 'status', '--json', ...flags)).stdout);

export const readStatus = (...flags: string[]) => readStatusOn('node3', ...flags);

/** Unlike `record`, this works without node1. */
export const recordOf = async (name: string) => (await records('node3')).get(name);

export const riskOf = async (name: string) => (await readStatus()).risks.find(({ app }) => app === name);

/** Returns the app's errors, each as its reason and subject. */
export const problemsOf = async (name: string): Promise<string[]> =>
  (await readStatus()).details
    .filter(({ app, severity }) => app === name && severity === 'error')
    .map(({ reason, subject }) => `${reason} ${subject}`.trim());

/** Waits until status reports this kind of failover for the app. */
export const waitForFailover = (name: string, expected: 'automatic' | 'none') =>
  eventually(
    () => riskOf(name),
    (risk) => risk?.failover === expected,
    POLL.timeout,
    POLL.interval,
  );

/** Waits until every peer reports all nodes as alive and reachable. */
export async function waitUntilAllReachable(): Promise<void> {
  for (const node of NODES)
    await eventually(
      () => readStatusOn(node),
      ({ nodes }) => nodes.length === NODES.length && nodes.every(({ reachable }) => reachable),
      180_000,
      POLL.interval,
    );
}

/** Undoes a power cut or a partition of the node, if it had one. */
export async function bringBack(node: NodeName): Promise<void> {
  if ((await containerStatus(names.machine(node))) !== 'running') await lab.start(node);
  await lab.heal(node);
  await waitUntilAllReachable();
}
