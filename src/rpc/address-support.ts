import { CoveyError } from '../lib/errors.ts';
import type { PeerConnection } from './connection.ts';
import { clusterMethods } from './proto.ts';

/**
 * Checks that the peer is newer than 0.4.0, which ignores the addresses of a rule. A newer peer checks the
 * other nodes itself.
 * @throws CoveyError `refused`
 */
export async function assertAddressesSupported({
  connection,
  signal,
}: {
  connection: PeerConnection;
  signal: AbortSignal;
}): Promise<void> {
  if ((await connection.call(clusterMethods.Nodes, {}, { signal })).checksAddresses) return;
  throw new CoveyError('refused', 'A protection by address needs a newer version of covey on the nodes.', {
    hint: 'Finish the upgrade of the cluster, and try again.',
  });
}
