import { nodesWithout, type ReportedPeer } from '../../cluster/node-support.ts';
import { CoveyError } from '../../lib/errors.ts';
import { RESTRICTED_TOKENS_CAPABILITY, SITE_USERS_CAPABILITY } from '../../observed/facts.ts';

/** Returns the last reports of the cluster's nodes. */
export type ListPeers = () => readonly ReportedPeer[];

/**
 * Checks that every node supports site users. An older one denies them, and passes on a user name
 * that a client has sent.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertSiteUsersSupported(peers: readonly ReportedPeer[]): void {
  const older = nodesWithout(SITE_USERS_CAPABILITY, peers);
  if (older.length > 0)
    throw new CoveyError('refused', `Site users need a newer version of covey on ${older.join(', ')}.`, {
      hint: 'Finish the upgrade of the cluster.',
    });
}

/**
 * Checks that every node supports restricted deploy tokens. An older one rejects the token, but would
 * deploy its pushed commits without a review.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertRestrictedTokensSupported(peers: readonly ReportedPeer[]): void {
  const older = nodesWithout(RESTRICTED_TOKENS_CAPABILITY, peers);
  if (older.length > 0)
    throw new CoveyError(
      'refused',
      `A deploy token that cannot add access to the node needs a newer version of covey on ${older.join(', ')}.`,
      { hint: 'Finish the upgrade of the cluster, or create the token with `--allow-host-access`.' },
    );
}
