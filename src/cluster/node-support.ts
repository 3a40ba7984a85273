import type { Member } from '../consul/members.ts';
import { CoveyError } from '../lib/errors.ts';
import {
  describeUnsupportedNodes,
  isOlderVersion,
  isUnsupportedVersion,
  type NodeVersion,
  UPGRADE_PATH_HINT,
} from '../lib/peer-versions.ts';
import type { Fact } from '../observed/facts.ts';
import { publishedFactsOf } from '../observed/node-facts.ts';
import type { NodeGossip } from './node-gossip.ts';

/** A member of the cluster with its last report. Gossip retains the report of a node that is down. */
export interface ReportedPeer {
  member: Member;
  peer: Fact<'peer'> | undefined;
  /** Consul reports the node as failed, or this node has tried to reach its peer and failed. */
  isDown: boolean;
}

export type PeerReports = Pick<NodeGossip, 'states' | 'contacts'>;

/** Returns the members that have not left the cluster. */
export function reportedPeers(gossip: PeerReports, members: readonly Member[]): ReportedPeer[] {
  return members
    .filter(({ state }) => state !== 'left')
    .map((member) => {
      const state = gossip.states().get(member.name);
      return {
        member,
        peer: state && publishedFactsOf(state).peer,
        isDown: member.state !== 'alive' || gossip.contacts().get(member.name)?.reached === false,
      };
    });
}

/** Like `reportedPeers`, for the members that gossip has cached. */
export const cachedPeers = (gossip: PeerReports & Pick<NodeGossip, 'members'>): ReportedPeer[] =>
  reportedPeers(gossip, gossip.members() ?? []);

/**
 * The version that a feature needs. It is always the one in development, because no supported peer is
 * older than the previous release. After a release, change it, and delete the checks that no longer compile.
 */
export type FeatureVersion = '0.6.0';

/** Returns whether a node has reported this version or a later one. An unknown version is empty or undefined. */
export const hasVersion = (needed: FeatureVersion, reported: string | undefined): boolean =>
  Boolean(reported) && !isOlderVersion(reported ?? '', needed);

/**
 * Checks that no node has reported a version before `needed`.
 * @param subject the start of the message, such as "A link needs"
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertNodesHaveVersion(
  needed: FeatureVersion,
  nodes: readonly ReportedPeer[],
  subject: string,
  hint = 'Finish the upgrade of the cluster.',
): void {
  const older = nodeVersionsOf(nodes).filter(({ version }) => isOlderVersion(version, needed));
  if (older.length === 0) return;
  const names = older.map(({ name }) => name).join(', ');
  throw new CoveyError('refused', `${subject} a newer version of covey on ${names}.`, { hint });
}

export const nodeVersionsOf = (nodes: readonly ReportedPeer[]): NodeVersion[] =>
  nodes.map(({ member, peer }) => ({ name: member.name, version: peer?.version ?? '' }));

/** Returns the names of the nodes that have reported a version before the previous release. */
export const unsupportedNodesOf = (nodes: readonly ReportedPeer[]): string[] =>
  nodeVersionsOf(nodes).flatMap(({ name, version }) => (isUnsupportedVersion(version) ? [name] : []));

/** Returns whether any node, even a former one, has reported such a version. It needs no call to Consul. */
export const hasUnsupportedReport = (gossip: PeerReports): boolean =>
  [...gossip.states().values()].some((state) =>
    isUnsupportedVersion(publishedFactsOf(state).peer?.version ?? ''),
  );

/**
 * Checks that none of these nodes is older than the previous release.
 * @throws CoveyError `refused`, with the upgrade path
 */
export function assertPeersSupported(nodes: readonly ReportedPeer[]): void {
  const message = describeUnsupportedNodes(nodeVersionsOf(nodes));
  if (message !== undefined) throw new CoveyError('refused', message, { hint: UPGRADE_PATH_HINT });
}
