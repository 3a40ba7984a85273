import { isIP } from 'node:net';
import { areOnlyPublic, type IngressNode } from '../serving-nodes.ts';
import type { DnsZoneState } from './zones.ts';

export type NodeAddress = DnsZoneState['published'][number];

export const ADDRESS_TYPES = ['A', 'AAAA'] as const;

export const recordTypeOf = (address: string): 'A' | 'AAAA' => (isIP(address) === 6 ? 'AAAA' : 'A');

/**
 * Returns the addresses that belong in DNS. For each record type, a recovering or a drained node is
 * used only if there is no better one. A type is absent if no node can serve it.
 */
export function chooseAddresses(
  nodes: readonly IngressNode[],
  published: readonly NodeAddress[],
): NodeAddress[] {
  // A peer that starts while the public nodes are unreachable has no report of their addresses.
  const hasPublicClients = areOnlyPublic(published.map(({ address }) => address));
  const candidates = nodes.flatMap(({ name: node, addresses, hasPrivateDefault, health, isWithdrawn }) => {
    if (health === 'down' || (hasPublicClients && hasPrivateDefault)) return [];
    const current = published.filter((each) => each.node === node).map(({ address }) => address);
    const isPreferred = current.length > 0 || (health === 'serving' && !isWithdrawn);
    const rank = (isWithdrawn ? 2 : 0) + (isPreferred ? 0 : 1);
    return (health === 'uncertain' ? current : addresses).map((address) => ({ node, address, rank }));
  });
  return ADDRESS_TYPES.flatMap((type) => {
    const ofType = candidates.filter(({ address }) => recordTypeOf(address) === type);
    const best = Math.min(...ofType.map(({ rank }) => rank));
    return ofType.filter(({ rank }) => rank === best).map(({ node, address }) => ({ node, address }));
  });
}
