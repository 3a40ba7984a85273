import type { Tenant } from '../../access/people.ts';
import type { Memory } from '../../cluster/memory.ts';
import type { NodeGossip } from '../../cluster/node-gossip.ts';
import type { AppRecords } from '../../cluster/records.ts';
import type { Member } from '../../consul/members.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { CoveyError } from '../../lib/errors.ts';
import { APP_SETTINGS_CAPABILITY, type Fact } from '../../observed/facts.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import type { NodeCandidate } from './choose-nodes.ts';

/** A member of the cluster with its last report. Gossip retains the report of a node that is down. */
export interface ReportedNode {
  member: Member;
  status: NodeStatus | undefined;
  peer: Fact<'peer'> | undefined;
  /** Consul reports the node as failed, or this node has tried to reach its peer and failed. */
  isDown: boolean;
}

export interface NodeReportDeps {
  memory: Pick<Memory, 'nodes'>;
  gossip: Pick<NodeGossip, 'states' | 'contacts'>;
}

/** Returns the members that have not left the cluster. */
export function reportedNodes(
  { memory, gossip }: NodeReportDeps,
  members: readonly Member[],
): ReportedNode[] {
  const statuses = memory.nodes();
  return members
    .filter(({ state }) => state !== 'left')
    .map((member) => {
      const state = gossip.states().get(member.name);
      return {
        member,
        status: statuses.find(({ name }) => name === member.name),
        peer: state && publishedFactsOf(state).peer,
        isDown: member.state !== 'alive' || gossip.contacts().get(member.name)?.reached === false,
      };
    });
}

/**
 * Checks that every node can apply settings. An older peer that coordinated a deploy or a failover
 * would start the app without its volumes and variables.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertSettingsSupported(nodes: readonly ReportedNode[], records: AppRecords): void {
  const namesOf = (some: readonly ReportedNode[]) => some.map(({ member }) => member.name).join(', ');
  const older = nodes.filter(({ peer }) => peer && !peer.capabilities?.includes(APP_SETTINGS_CAPABILITY));
  if (older.length > 0)
    throw new CoveyError(
      'refused',
      `\`covey up\` needs a newer version of covey on ${namesOf(older)}, because every node must support app settings.`,
      { hint: 'Finish the upgrade of the cluster. Until then, use `covey deploy` or `covey push`.' },
    );
  // Reports are lost if all other peers restart while a node is down. An app with settings shows
  // that the cluster has passed this check before.
  const hasPassed = records.readable.some(({ record }) => record.settings);
  const unknown = nodes.filter(({ peer, isDown }) => !peer && !(isDown && hasPassed));
  if (unknown.length > 0)
    throw new CoveyError(
      'refused',
      `The version of covey on ${namesOf(unknown)} is unknown, and every node must support app settings.`,
      {
        hint: 'If a node has just started, try again. Otherwise start it, or remove it from the cluster. Run `covey nodes` to list the nodes.',
      },
    );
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
