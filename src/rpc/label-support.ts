import { CoveyError } from '../lib/errors.ts';
import type { PeerConnection } from './connection.ts';
import { clusterMethods } from './proto.ts';

/**
 * Checks that the peer is not older than 0.4.0, which drops proxy labels and `--protect`. A newer peer
 * checks the other nodes itself.
 * @throws CoveyError `refused`
 */
export async function assertLabelsSupported({
  connection,
  signal,
}: {
  connection: PeerConnection;
  signal: AbortSignal;
}): Promise<void> {
  if ((await connection.call(clusterMethods.Nodes, {}, { signal })).checksProxyLabels) return;
  throw new CoveyError(
    'refused',
    'Proxy labels and `--protect` need a newer version of covey on the nodes. The site could otherwise become public.',
    { hint: 'Finish the upgrade of the cluster, and try again.' },
  );
}
