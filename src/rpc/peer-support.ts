import { CoveyError } from '../lib/errors.ts';
import { OLDEST_PEER_VERSION, UPGRADE_PATH_HINT } from '../lib/peer-versions.ts';
import type { PeerConnection } from './connection.ts';
import { clusterMethods } from './proto.ts';

/**
 * Checks that the peer is not older than the previous release. It would ignore parts of an `Up`, and make
 * a protected site public. A supported peer checks the other nodes itself.
 * @throws CoveyError `refused`, with the upgrade path
 */
export async function assertPeerSupported({
  connection,
  signal,
}: {
  connection: PeerConnection;
  signal: AbortSignal;
}): Promise<void> {
  // The field came with 0.5.0. Unlike the versions, it is also sent to tenants and deploy tokens.
  if ((await connection.call(clusterMethods.Nodes, {}, { signal })).checksAddresses) return;
  throw new CoveyError(
    'refused',
    `This CLI can deploy only to nodes of covey ${OLDEST_PEER_VERSION} or later, and the peer is older.`,
    { hint: UPGRADE_PATH_HINT },
  );
}
