// A deploy connects a running container to its app's proxy network. Disconnecting it from its former
// network at once would leave the connections there hanging, so the peer does that when there are none.
import { CLUSTER_NETWORK, isAppNetwork, isTenantNetwork } from '../../access/people.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { countConnectionsFrom } from '../connections.ts';
import type { Container, Engine } from '../engine.ts';
import { scopedName } from '../scoped-names.ts';

/** Returns the alias that marks a container on its app's proxy network as having moved there. */
export const movingAliasOf = (project: string): string => scopedName(project, 'covey-moved');

/** Returns the networks that a moved container has not left yet. */
export function formerNetworksOf({ project, endpoints }: Pick<Container, 'project' | 'endpoints'>): string[] {
  const hasMoved = Object.entries(endpoints).some(
    ([network, { aliases }]) => isAppNetwork(network) && aliases.includes(movingAliasOf(project)),
  );
  const isShared = (network: string) => network === CLUSTER_NETWORK || isTenantNetwork(network);
  return hasMoved ? Object.keys(endpoints).filter(isShared) : [];
}

/** Returns the TCP sockets of a running container, or undefined if it cannot list them. */
export async function readConnectionTables(
  engine: Pick<Engine, 'exec'>,
  { id }: Pick<Container, 'id'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    // The exit status is ignored, because the IPv6 file is missing if the kernel has no IPv6.
    const { stdout } = await engine.exec(id, ['cat', '/proc/net/tcp', '/proc/net/tcp6'], { signal });
    return stdout.includes('local_address') ? stdout : undefined;
  } catch (thrown) {
    if (['unavailable', 'cancelled'].includes(asCoveyError(thrown).code)) throw thrown;
    return undefined; // The container has just exited, is paused, or has no `cat`.
  }
}

/** Disconnects a moved container from each former network on which it has no open TCP connection. */
export async function leaveIdleFormerNetworks(
  engine: Pick<Engine, 'exec' | 'disconnect'>,
  container: Pick<Container, 'id' | 'project' | 'endpoints' | 'networks'>,
  signal: AbortSignal,
): Promise<void> {
  for (const network of formerNetworksOf(container)) {
    const address = container.networks[network];
    if (address !== undefined) {
      const tables = await readConnectionTables(engine, container, signal);
      if (tables === undefined || countConnectionsFrom(tables, address) > 0) continue;
    }
    await engine.disconnect(network, container.id, { signal });
  }
}
