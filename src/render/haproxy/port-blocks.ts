// Keeps blocked clients from an app's own ports. They are in a map, because a bot can cause a block every second,
// and each reload leaves an old process that closes its connections in the end.

import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { type AddressLists, networkBitsOf } from '../client-addresses.ts';
import { resolveBlocks } from '../traffic.ts';
import { ADMITTED_SOURCE } from './port-tunnels.ts';

export const blockMapPathOf = (domainMapPath: string): string => join(dirname(domainMapPath), 'blocks.map');

/** The end of a block without one, in Unix seconds. */
const NEVER = 2 ** 40;

const CLUSTER_SCOPE = 'all';

/** An app's name may have characters that HAProxy's arguments cannot have. */
const scopeOf = (app: string | undefined): string =>
  app === undefined ? CLUSTER_SCOPE : hash('sha256', app).slice(0, 16);

/** The entries of the setting `block` of an app, or of the cluster. */
export interface BlockOwner {
  readonly app?: string;
  readonly blocks: readonly string[];
}

/**
 * Maps each blocked network to `SCOPE=END&SCOPE=END`. HAProxy finds only the narrowest network of an address,
 * so an entry includes the blocks of the networks around it.
 * @param nodes the addresses of the nodes. They are never blocked, because they forward other clients.
 */
export function renderBlockMap(
  owners: readonly BlockOwner[],
  nodes: readonly string[],
  lists?: AddressLists,
): Map<string, string> {
  const blocks = owners.flatMap(({ app, blocks: entries }) =>
    resolveBlocks(entries, lists).flatMap(({ networks, until = NEVER }) =>
      networks.map((network) => ({ network, bits: networkBitsOf(network), scope: scopeOf(app), until })),
    ),
  );
  const byBits = Map.groupBy(blocks, ({ bits }) => bits);
  const lengths = [...new Set(blocks.map(({ bits }) => bits.length))];
  const endsIn = (bits: string): string => {
    const covering = lengths.flatMap((length) => byBits.get(bits.slice(0, length)) ?? []);
    const latestLast = covering.toSorted((a, b) => a.until - b.until);
    const ends = new Map(latestLast.map(({ scope, until }) => [scope, until]));
    return [...ends].map(([scope, until]) => `${scope}=${until}`).join('&');
  };
  const forwarders = [...nodes.filter(isIP), ADMITTED_SOURCE];
  const forwarderBits = new Set(forwarders.map(networkBitsOf));
  const entries = blocks.flatMap(({ network, bits }) =>
    forwarderBits.has(bits) ? [] : [[network, endsIn(bits)] as const],
  );
  return new Map(
    entries.length === 0 ? [] : [...entries, ...forwarders.map((address) => [address, '-'] as const)],
  );
}

/** Returns the lines for each frontend of an app. */
export function portBlockRules(app: string, mapPath: string): string[] {
  const rejectFor = (scope: string) =>
    `tcp-request session reject if { src,map_ip(${mapPath}),param(${scope}),sub(sess.covey_now) gt 0 }`;
  return [
    'tcp-request session set-var(sess.covey_now) date',
    rejectFor(scopeOf(app)),
    rejectFor(CLUSTER_SCOPE),
  ];
}
