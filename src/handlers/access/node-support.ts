import { assertNodesHaveVersion, type ReportedPeer } from '../../cluster/node-support.ts';

/** Returns the last reports of the cluster's nodes. */
export type ListPeers = () => readonly ReportedPeer[];

/**
 * Checks that every node supports site users. An older one denies them, and passes on a user name
 * that a client has sent.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertSiteUsersSupported(peers: readonly ReportedPeer[]): void {
  assertNodesHaveVersion('0.5.0', peers, 'Site users need');
}

/**
 * Checks that every node supports restricted deploy tokens. An older one rejects the token, but would
 * deploy its pushed commits without a review.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertRestrictedTokensSupported(peers: readonly ReportedPeer[]): void {
  assertNodesHaveVersion(
    '0.5.0',
    peers,
    'A deploy token that cannot add access to the node needs',
    'Finish the upgrade of the cluster, or create the token with `--allow-host-access`.',
  );
}
