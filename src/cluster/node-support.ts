import { appModelOf } from '../app/model.ts';
import type { Member } from '../consul/members.ts';
import { CoveyError } from '../lib/errors.ts';
import {
  APP_SETTINGS_CAPABILITY,
  type Fact,
  SERVICE_VARIABLES_CAPABILITY,
  TEMPLATES_CAPABILITY,
} from '../observed/facts.ts';
import { publishedFactsOf } from '../observed/node-facts.ts';
import { isWildcardHost } from '../render/wildcards.ts';
import type { NodeGossip } from './node-gossip.ts';
import type { AppRecords } from './records.ts';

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
 * Returns the names of the nodes that have reported a version without this capability.
 * @param onlyReachable omits the nodes that are down
 */
export function nodesWithout(
  capability: string,
  nodes: readonly ReportedPeer[],
  { onlyReachable = false } = {},
): string[] {
  return nodes
    .filter(
      ({ peer, isDown }) => peer && !(onlyReachable && isDown) && !peer.capabilities?.includes(capability),
    )
    .map(({ member }) => member.name);
}

/** The words for a request that needs a feature on every node. */
interface FeatureRequest {
  subject: string;
  feature: string;
  /** A sentence that names what works during the upgrade. */
  meanwhile: string;
}

/**
 * Checks that every node supports app settings and wildcard hosts, which came in the same version.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertSupportedByAllNodes(
  { subject, feature, meanwhile }: FeatureRequest,
  nodes: readonly ReportedPeer[],
  records: AppRecords,
): void {
  const older = nodesWithout(APP_SETTINGS_CAPABILITY, nodes);
  if (older.length > 0)
    throw new CoveyError(
      'refused',
      `${subject} needs a newer version of covey on ${older.join(', ')}, because every node must support ${feature}.`,
      { hint: `Finish the upgrade of the cluster. ${meanwhile}` },
    );
  // Reports are lost if all other peers restart while a node is down. An app with settings, a
  // stop or a wildcard shows that the cluster has passed this check before.
  const hasPassed = records.readable.some(
    ({ record }) =>
      appModelOf(record).provesNodeSupport || record.stopped || record.domains.some(isWildcardHost),
  );
  const unknown = nodes.filter(({ peer, isDown }) => !peer && !(isDown && hasPassed));
  if (unknown.length > 0)
    throw new CoveyError(
      'refused',
      `The version of covey on ${unknown.map(({ member }) => member.name).join(', ')} is unknown, and every node must support ${feature}.`,
      {
        hint: 'If a node has just started, try again. Otherwise start it, or remove it from the cluster. Run `covey node list` to list the nodes.',
      },
    );
}

/**
 * Checks that every node can apply settings. An older peer that coordinated a deploy or a failover
 * would start the app without its volumes and variables.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertSettingsSupported(nodes: readonly ReportedPeer[], records: AppRecords): void {
  const meanwhile = 'Until then, use `covey app deploy REPO BRANCH` or `covey app push`.';
  assertSupportedByAllNodes({ subject: '`covey up`', feature: 'app settings', meanwhile }, nodes, records);
}

/**
 * Checks that every node can start an app from a template. An older one would not know the app's domain.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertTemplatesSupported(nodes: readonly ReportedPeer[]): void {
  const older = nodesWithout(TEMPLATES_CAPABILITY, nodes);
  if (older.length > 0)
    throw new CoveyError('refused', `A template needs a newer version of covey on ${older.join(', ')}.`, {
      hint: 'Finish the upgrade of the cluster.',
    });
}

/**
 * Checks that every node passes service variables on. An older one would start the app without them.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertServiceVariablesSupported(nodes: readonly ReportedPeer[]): void {
  const older = nodesWithout(SERVICE_VARIABLES_CAPABILITY, nodes);
  if (older.length > 0)
    throw new CoveyError(
      'refused',
      `A variable for one service needs a newer version of covey on ${older.join(', ')}.`,
      { hint: 'Finish the upgrade of the cluster.' },
    );
}
