import type { Tenant } from '../../access/people.ts';
import type { Member } from '../../consul/members.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { NodeCandidate } from '../../placement/choose-nodes.ts';
import type { Memory } from '../memory.ts';
import {
  assertSupportedByAllNodes,
  type PeerReports,
  type ReportedPeer,
  reportedPeers,
} from '../node-support.ts';
import type { AppRecords } from '../records.ts';

export interface ReportedNode extends ReportedPeer {
  status: NodeStatus | undefined;
}

/** Returns the members that have not left the cluster. */
export function reportedNodes(
  { memory, gossip }: { memory: Pick<Memory, 'nodes'>; gossip: PeerReports },
  members: readonly Member[],
): ReportedNode[] {
  const statuses = memory.nodes();
  return reportedPeers(gossip, members).map((node) => ({
    ...node,
    status: statuses.find(({ name }) => name === node.member.name),
  }));
}

/**
 * Checks that every node can apply settings. An older peer that coordinated a deploy or a failover
 * would start the app without its volumes and variables.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertSettingsSupported(nodes: readonly ReportedNode[], records: AppRecords): void {
  const meanwhile = 'Until then, use `covey deploy` or `covey push`.';
  assertSupportedByAllNodes({ subject: '`covey up`', feature: 'app settings', meanwhile }, nodes, records);
}

/** Describes the nodes for `chooseNodes`. */
export function nodeCandidates(
  nodes: readonly ReportedNode[],
  records: AppRecords,
  owner: Tenant | undefined,
): NodeCandidate[] {
  const allowed = owner?.limits.nodes ?? [];
  const count = (role: 'master' | 'slave', name: string) =>
    records.readable.filter(({ record }) => record[role] === name).length;
  return nodes.map((node) => {
    const { member, status, peer } = node;
    const { name } = member;
    const isAllowed = allowed.length === 0 || allowed.includes(name);
    return {
      name,
      exclusion: isAllowed ? exclusionOf(node) : `is not among the nodes that ${owner?.name} may use`,
      isUnhealthy: (status?.findings ?? []).some(({ state, app }) => state === 'error' && !app),
      architecture: peer?.architecture,
      freeMemoryBytes: Number(status?.load?.memoryAvailableBytes ?? 0),
      freeDiskBytes: Number(status?.load?.storeFreeBytes ?? 0),
      masters: count('master', name),
      slaves: count('slave', name),
    };
  });
}

function exclusionOf({ member, status, peer }: ReportedNode): string | undefined {
  if (peer?.witness) return 'is a witness';
  if (member.state !== 'alive' || !status?.reachable) return 'is down or unreachable';
  return status.load ? undefined : 'has not reported its free space yet';
}
