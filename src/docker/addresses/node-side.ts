// HAProxy may connect with a client's address, to which a container replies through its default route. An
// app's proxy network is never that route, and a kernel that filters reverse paths would drop the packets.
import { readFileSync } from 'node:fs';
import { CLUSTER_NETWORK, isAppNetwork, isManagedNetwork } from '../../access/people.ts';
import { isFreeOf, parseRouteTable } from '../address-pools.ts';
import type { Container } from '../engine.ts';

/** Matches the lines of `/proc/net/route` whose interface is a bridge that Docker or covey has named. */
const BRIDGE_ROUTE = /^(?:br-[\da-f]{12}|cvt-\w+)\s.*$/gm;

/** Returns a test for whether an address is on a Docker network to which the node itself is attached now. */
export function createBridgeTest(
  table = readFileSync('/proc/net/route', 'utf8'),
): (address: string) => boolean {
  const isFree = isFreeOf(parseRouteTable(table.match(BRIDGE_ROUTE)?.join('\n') ?? ''));
  return (address) => !isFree(`${address}/32`);
}

/**
 * Returns the address at which the node connects to a container on an app's proxy network, or undefined for
 * any other container. As with a port that Docker publishes, it is the one with the default route, if the
 * node is on that network.
 */
export function nodeSideAddressOf(
  { networks, endpoints }: Pick<Container, 'networks' | 'endpoints'>,
  isOnBridge: (address: string) => boolean,
): string | undefined {
  const names = Object.keys(networks).sort();
  const proxyNetwork = names.find(isAppNetwork);
  if (proxyNetwork === undefined) return undefined;
  // Docker takes the default route from the first network by name that has a gateway.
  const routed = names.find(
    (name) => name !== CLUSTER_NETWORK && !isManagedNetwork(name) && endpoints[name]?.hasGateway,
  );
  const address = routed && networks[routed];
  return address && isOnBridge(address) ? address : networks[proxyNetwork];
}
