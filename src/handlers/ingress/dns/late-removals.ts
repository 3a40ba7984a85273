// A provider without conditional writes can apply a removal after its request has timed out, or
// after its writer was replaced. If that address is then the only one, the name stops resolving.
import { canonicalAddress } from '../../../lib/ip-addresses.ts';
import { ADDRESS_TYPES, type NodeAddress, recordTypeOf } from './addresses.ts';
import type { DnsZoneState } from './zones.ts';

type UnconfirmedRemovals = DnsZoneState['unconfirmed'];

/** How long after it was started an update may still be applied. */
export const LATE_REMOVAL_WINDOW_MS = 5 * 60_000;

/**
 * Returns the value to store before removals are sent.
 * @param now Unix milliseconds
 */
export function addUnconfirmedRemovals(
  earlier: UnconfirmedRemovals,
  { removed, remaining }: { removed: readonly string[]; remaining: NodeAddress[] },
  now: number,
): UnconfirmedRemovals {
  if (removed.length === 0) return earlier;
  const all = [...(now < earlier.until ? earlier.removed : []), ...removed.map(canonicalAddress)];
  return { removed: [...new Set(all)], remaining, until: now + LATE_REMOVAL_WINDOW_MS };
}

/**
 * Adds an earlier address to each record type that unconfirmed removals could empty. Its node may be
 * down: clients can retry with another address, but resolvers cache an empty response.
 * @param now Unix milliseconds
 */
export function withSpareAddresses(
  addresses: NodeAddress[],
  { unconfirmed, published }: Pick<DnsZoneState, 'unconfirmed' | 'published'>,
  now: number,
): NodeAddress[] {
  if (now >= unconfirmed.until) return addresses;
  const isSafe = ({ address }: NodeAddress): boolean =>
    !unconfirmed.removed.includes(canonicalAddress(address));
  const spares = [...published, ...unconfirmed.remaining].filter(isSafe);
  return ADDRESS_TYPES.flatMap((type) => {
    const hasType = ({ address }: NodeAddress): boolean => recordTypeOf(address) === type;
    const chosen = addresses.filter(hasType);
    const spare = spares.find(hasType);
    return spare && chosen.length > 0 && !chosen.some(isSafe) ? [...chosen, spare] : chosen;
  });
}
