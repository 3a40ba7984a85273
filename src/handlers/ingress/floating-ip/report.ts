import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { FloatingIpReply } from '../../../generated/covey/v1/FloatingIpReply.ts';
import { type Problem, statusTexts } from '../../../lib/problem.ts';
import type { WithdrawalProgress } from '../withdrawal.ts';
import { type FloatingIpNode, standbyNodes } from './holder.ts';
import type { StoredFloatingIp } from './settings.ts';

/** The last report of an unreachable node is outdated, and a node without proxies serves nothing. */
export const floatingIpHolder = (nodes: readonly FloatingIpNode[]): FloatingIpNode | undefined =>
  nodes.find(
    ({ health, report }) => report?.state === 'holding' && (health === 'serving' || health === 'recovering'),
  );

/** @param isMoving the address had a holder a moment ago, so a missing one is not a problem yet */
export function floatingIpProblems(
  { settings }: StoredFloatingIp,
  nodes: readonly FloatingIpNode[],
  isMoving = false,
): Problem[] {
  const holder = floatingIpHolder(nodes);
  const unassigned = statusProblem('floating-ip-unassigned', {
    message: settings
      ? `No serving node holds the floating IP ${settings.addresses.join(', ')}.`
      : 'The settings of the floating IP in Consul are unreadable.',
    fix: 'Check that Consul has a majority, and run `covey cluster floating-ip show`. To change the settings, run `covey cluster floating-ip set ADDRESS`.',
  });
  const failures = nodes.flatMap(({ name, health, report }) =>
    report?.error && health !== 'down'
      ? statusProblem(name === holder?.name ? 'floating-ip-failing' : 'floating-ip-node-unable', {
          node: name,
          message: `Cannot assign the floating IP to ${name}: ${report.error}`,
          fix: "Check the node's network interface and the hook. To retry, run the same `covey cluster floating-ip set` again.",
        })
      : [],
  );
  return holder || isMoving ? failures : [unassigned, ...failures];
}

export function describeFloatingIp(
  stored: StoredFloatingIp | undefined,
  nodes: readonly FloatingIpNode[],
): FloatingIpReply {
  if (stored === undefined) return {};
  const { problems, notices: warnings } = statusTexts(floatingIpProblems(stored, nodes));
  const { addresses, device, hook, changed, by } = stored.settings ?? {};
  const holder = floatingIpHolder(nodes)?.name ?? '';
  const standby = standbyNodes(nodes, holder).map(({ name }) => name);
  return { addresses, device, hook, changed, by, holder, standby, problems, warnings };
}

export function floatingIpWithdrawal(nodes: readonly FloatingIpNode[], node: string): WithdrawalProgress {
  const holder = floatingIpHolder(nodes);
  if (holder && holder.name !== node)
    return { state: 'done', message: `The floating IP is on ${holder.name}.` };
  if (holder && standbyNodes(nodes, node).every(({ isWithdrawn }) => isWithdrawn))
    return {
      state: 'impossible',
      message: `The floating IP stays on ${node}, because no other node can hold it.`,
    };
  return { state: 'pending', message: 'The floating IP has not moved to another node yet.' };
}

export function floatingIpIfLost(
  nodes: readonly FloatingIpNode[],
  { node, keepsMajority }: { node: string; keepsMajority: boolean },
): string {
  const holder = floatingIpHolder(nodes);
  const standby = standbyNodes(nodes, node).map(({ name }) => name);
  if (!keepsMajority) return 'No node would hold the floating IP, because Consul would have no majority.';
  if (holder && holder.name !== node) return `The floating IP would stay on ${holder.name}.`;
  return standby.length === 0
    ? 'No other node could hold the floating IP.'
    : `The floating IP would move to ${standby.join(' or ')}.`;
}
