import { CoveyError } from '../lib/errors.ts';
import type { PeerConnection } from './connection.ts';
import { clusterMethods } from './proto.ts';

/**
 * Checks that no node runs a version before 0.4.0, which drops proxy labels and `--protect`.
 * @throws CoveyError `refused`
 */
export async function assertLabelsSupported({
  connection,
  signal,
}: {
  connection: PeerConnection;
  signal: AbortSignal;
}): Promise<void> {
  const { nodes } = await connection.call(clusterMethods.Nodes, {}, { signal });
  const older = nodes.filter(({ state, version }) => state !== 'left' && /^0\.[1-3]\./.test(version));
  if (older.length === 0) return;
  throw new CoveyError(
    'refused',
    `Proxy labels and \`--protect\` need a newer version of covey on ${older.map(({ name }) => name).join(', ')}. The site could otherwise become public.`,
    { hint: 'Finish the upgrade of the cluster, and try again.' },
  );
}
