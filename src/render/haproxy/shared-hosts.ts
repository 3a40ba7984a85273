import { createHash } from 'node:crypto';
import { isWildcardHost } from '../wildcards.ts';
import type { BalancedApp } from './balance.ts';

/** An app's share of a host whose apps may run on different nodes. */
export interface SharedHost {
  readonly host: string;
  /** The app's position among the apps of the host. Clients go to the first node that is up. */
  readonly rank: number;
  /** Whether the app serves the host over TLS. */
  readonly isTls: boolean;
}

interface SharingApp extends BalancedApp {
  readonly leadsTo?: string;
  readonly sharedHosts?: readonly SharedHost[] | undefined;
}

const shortHash = (text: string): string => createHash('sha256').update(text).digest().toString('hex', 0, 8);

/** The suffix of the names of relayed apps. It is not a real domain. */
export const RELAY_HOST_SUFFIX = '.relay.covey';

/**
 * Returns the name under which the domain map lists the node of one app of a shared host. It is
 * also the TLS server name between the nodes, so relaying needs no public certificate.
 */
export const relayHost = (app: string, host: string): string =>
  `${shortHash(`${app} ${host}`)}${RELAY_HOST_SUFFIX}`;

/** The header that carries the `relayHost` of a plain HTTP request from Caddy to HAProxy. */
export const RELAY_HEADER = 'Covey-Relay';

/** Returns the socket to which Caddy sends the requests for paths of apps on other nodes. */
export const relaySocket = (run: string, scheme: 'http' | 'https'): string => `${run}/relay-${scheme}.sock`;

/** Returns the name from which a shared host's backends and check site are derived. */
export const sharedHostName = (host: string): string => `shared/${shortHash(host)}`;

/**
 * Returns the nodes that accept the clients of each shared host, in order of preference, in the
 * form of a balanced app. A host is omitted if its apps are all balanced over the same nodes.
 */
export function entryNodesOf(apps: readonly SharingApp[]): Map<string, BalancedApp> {
  const shares = apps
    .filter(({ sharedHosts }) => sharedHosts)
    .flatMap((app) => (app.sharedHosts ?? []).map((share) => ({ ...share, app })));
  const entries = new Map<string, BalancedApp>();
  for (const [host, unordered] of Map.groupBy(shares, ({ host }) => host)) {
    const sharing = unordered.toSorted((a, b) => a.rank - b.rank);
    const balancedOn = sharing.map(({ app: { balance } }) =>
      balance?.hosts.includes(host) ? balance.nodes.toSorted().join() : undefined,
    );
    if (balancedOn.every((nodes) => nodes !== undefined && nodes === balancedOn[0])) continue;
    const nodes = [...new Set(sharing.map(({ app }) => app.leadsTo ?? app.master))];
    // A wildcard may have no certificate until a client requests one of its hosts.
    const tlsHosts = !isWildcardHost(host) && sharing.some(({ isTls }) => isTls) ? [host] : [];
    entries.set(host, {
      name: sharedHostName(host),
      master: nodes[0] ?? '',
      balance: nodes.length > 1 ? { nodes, hosts: [host], tlsHosts, checks: 1, isOrdered: true } : undefined,
    });
  }
  return entries;
}
