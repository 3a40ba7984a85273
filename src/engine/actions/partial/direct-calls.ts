// Finds the calls that other apps make to a container on the network of the proxies. No proxy holds
// those. A container's ARP table lists the addresses with which it has exchanged packets, also after
// their connections have closed. The kernel keeps an entry for at least a minute.

import { CLUSTER_NETWORK, isTenantNetwork } from '../../../access/people.ts';
import { NODE_PROJECT } from '../../../docker/containers.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { readNeighborAddresses } from './running-programs.ts';

type DirectCallEngine = Pick<Engine, 'containers' | 'exec'>;

/** Returns those of an app's containers that a container of another project may have called. */
export async function findDirectlyCalled(
  engine: DirectCallEngine,
  containers: readonly Container[],
  signal: AbortSignal,
): Promise<Container[]> {
  const all = await engine.containers({ signal });
  const called: Container[] = [];
  for (const container of containers) {
    const others = all.filter(({ project }) => project !== container.project && project !== NODE_PROJECT);
    if (await hasCaller(engine, container, others, signal)) called.push(container);
  }
  return called;
}

/**
 * An entry in one table proves nothing, because Docker reuses the addresses of removed containers. A
 * table that cannot be read may have any entry.
 */
async function hasCaller(
  engine: DirectCallEngine,
  container: Container,
  others: readonly Container[],
  signal: AbortSignal,
): Promise<boolean> {
  for (const [network, address] of Object.entries(container.networks)) {
    const members = others.filter(({ networks }) => network in networks);
    if (members.length === 0 || (network !== CLUSTER_NETWORK && !isTenantNetwork(network))) continue;
    const neighbors = await readNeighborAddresses(engine, container, signal);
    for (const member of members) {
      if (neighbors && !neighbors.includes(member.networks[network] ?? '')) continue;
      const neighborsOfMember = await readNeighborAddresses(engine, member, signal);
      if (neighborsOfMember === undefined || neighborsOfMember.includes(address)) return true;
    }
  }
  return false;
}
