import { splitBlock } from '../lib/blocks.ts';
import { type AddressLists, resolveClientAddresses } from './client-addresses.ts';

/** The Caddy variable with a site's encoded `TrafficGate`. `proxy/caddy/traffic.ts` adds the handlers. */
export const TRAFFIC_VARIABLE = 'covey_traffic';

/** Returns the socket on which the peer applies rate limits and queues requests. */
export const trafficSocket = (run: string): string => `${run}/traffic.sock`;

export interface TrafficRules {
  /** The entries of the setting `block`. */
  readonly blocks: readonly string[];
  /** The peer is asked about the paths that start with one of these. */
  readonly limitedPaths: readonly string[];
}

/** The networks whose blocks end at the same time, in Unix seconds. */
export interface BlockedNetworks {
  readonly networks: readonly string[];
  readonly until?: number;
}

export interface TrafficGate extends Pick<TrafficRules, 'limitedPaths'> {
  readonly socket: string;
  readonly blocked: readonly BlockedNetworks[];
}

/** An invalid entry and a missing list block no client. */
export function resolveBlocks(
  entries: readonly string[],
  lists: AddressLists | undefined,
): BlockedNetworks[] {
  return [...Map.groupBy(entries.map(splitBlock), ({ until }) => until)].flatMap(([until, blocks]) => {
    const networks = resolveClientAddresses(
      blocks.map(({ client }) => client),
      lists,
    );
    if (networks.length === 0 || Number.isNaN(until)) return [];
    return { networks, ...(Number.isFinite(until) && { until: Math.ceil(until / 1_000) }) };
  });
}

/** The result has no character with a meaning in a Caddyfile or in a placeholder. */
export const encodeTrafficGate = (gate: TrafficGate): string =>
  Buffer.from(JSON.stringify(gate)).toString('base64url');

export const decodeTrafficGate = (encoded: string): TrafficGate =>
  JSON.parse(Buffer.from(encoded, 'base64url').toString());
