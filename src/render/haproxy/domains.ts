import { CoveyError } from '../../lib/errors.ts';
import { balancedBackend, type HaproxyBalance } from './balance.ts';
import { isHaproxyIdentifier } from './line.ts';
import { entryNodesOf, relayHost, type SharedHost } from './shared-hosts.ts';

/** The input for routing an app's domains. */
export interface RoutedApp {
  readonly name: string;
  readonly master: string;
  /** The `domains` of its record, as host[:port]. */
  readonly domains: readonly string[];
  /** Set if several nodes serve some of its sites. */
  readonly balance?: HaproxyBalance | undefined;
  /** The node to which the rendered node routes the domains. Default: the master. */
  readonly leadsTo?: string;
  /**
   * The node to which the rendered node sends its direct clients. Only traffic from other nodes is
   * then handled locally.
   */
  readonly sendsTo?: string | undefined;
  /** The hosts that it shares with other apps, if the nodes relay their paths to each other. */
  readonly sharedHosts?: readonly SharedHost[] | undefined;
}

/** The input for routing a swarm key's domains. `key` is its name after `swarm/`. */
export interface RoutedSwarm {
  readonly key: string;
  readonly domains: readonly string[];
}

/**
 * The HAProxy map from a host or wildcard (lower case, no port) to the prefix of a backend name. It
 * is the same on every node, except for apps during a cutover.
 */
export interface DomainMap {
  /** Sorted by host, with one entry per host. */
  readonly entries: readonly (readonly [host: string, backend: string])[];
  /** The content of the map file, with one `key value` per line. */
  readonly text: string;
  /** The app that owns each host. The hosts of swarm keys are not included. */
  readonly owners: ReadonlyMap<string, string>;
}

/** Returns the name prefix of a node's backends, `<prefix>-http` and `<prefix>-https`. */
export function nodeBackend(node: string): string {
  if (!isHaproxyIdentifier(node)) {
    throw new CoveyError(
      'invalid',
      `The node name "${truncate(node)}" is longer than 255 characters or contains characters that HAProxy does not allow.`,
    );
  }
  return `node-${node}`;
}

/** The prefix of a map value that applies only to direct clients (`sendsTo`). */
export const AWAY_BACKEND_PREFIX = 'away-';

/** Like `nodeBackend`, for the domains of swarm keys. */
export const swarmBackend = 'swarm';

/**
 * Returns the hosts of a record's domains, without duplicates.
 * @throws CoveyError `invalid` for a domain that is not a valid hostname
 */
export function hostsOfDomains(owner: string, domains: readonly string[]): string[] {
  // covey's predecessor wrote "" for an address without a scheme.
  const hosts = domains
    .filter((domain) => domain !== '')
    .map((domain) => domain.toLowerCase().replace(/:\d+$/, ''));
  for (const host of hosts) {
    // A longer name is not a valid hostname, and would not fit in a command of HAProxy's runtime
    // API.
    if (/^(\[[0-9a-f:.]+\]|(\*\.)?[a-z0-9_.-]+)$/.test(host) && host.length <= 253) continue;
    throw new CoveyError('invalid', `The domain "${truncate(host)}" of ${owner} is not a valid hostname.`);
  }
  return [...new Set(hosts)];
}

/**
 * Renders the cluster's domain map. If two apps claim a host, its current owner retains it.
 * Otherwise the first one by name gets it, and apps take precedence over swarm keys.
 * `findProxyConflicts` and `checkSplitHosts` ensure that such a conflict is reported.
 * @param input.held the `owners` of the map that is currently live
 * @throws CoveyError `invalid`, naming the app whose domains are not valid
 */
export function renderDomainMap(input: {
  apps: readonly RoutedApp[];
  swarm?: readonly RoutedSwarm[];
  held?: ReadonlyMap<string, string>;
}): DomainMap {
  const map = new Map<string, string>();
  const owners = new Map<string, string>();
  const apps = new Map<string, RoutedApp>();
  /** Shared hosts whose apps are not all balanced over the same nodes. */
  const onMasterOnly = new Set<string>();
  for (const app of input.apps.toSorted((a, b) => compareCodeUnits(a.name, b.name))) {
    for (const host of hostsOfDomains(app.name, app.domains)) {
      const other = apps.get(host);
      if (other?.master === app.master && nodesOf(other, host) !== nodesOf(app, host)) onMasterOnly.add(host);
      const owner = other === undefined || input.held?.get(host) === app.name ? app : other;
      apps.set(host, owner);
      owners.set(host, owner.name);
      map.set(host, backendOf(onMasterOnly.has(host) ? { ...owner, balance: undefined } : owner, host));
    }
  }
  for (const [host, { name, master, balance }] of entryNodesOf(input.apps))
    map.set(host, balance ? balancedBackend(name) : nodeBackend(master));
  for (const app of input.apps)
    for (const { host } of app.sharedHosts ?? []) map.set(relayHost(app.name, host), backendOf(app, host));
  for (const swarm of (input.swarm ?? []).toSorted((a, b) => compareCodeUnits(a.key, b.key))) {
    for (const host of hostsOfDomains(`swarm/${swarm.key}`, swarm.domains))
      if (!map.has(host)) map.set(host, swarmBackend);
  }
  const entries = [...map].sort((a, b) => compareCodeUnits(a[0], b[0]));
  return {
    entries,
    owners,
    get text() {
      return entries.map(([host, backend]) => `${host} ${backend}\n`).join('');
    },
  };
}

const nodesOf = ({ master, balance }: RoutedApp, host: string): string =>
  balance?.hosts.includes(host) ? balance.nodes.toSorted().join() : master;

function backendOf({ name, master, leadsTo = master, sendsTo, balance }: RoutedApp, host: string): string {
  if (balance?.hosts.includes(host)) return balancedBackend(name);
  return sendsTo === undefined ? nodeBackend(leadsTo) : `${AWAY_BACKEND_PREFIX}${nodeBackend(sendsTo)}`;
}

/** Truncates arbitrary input for an error message. */
function truncate(text: string): string {
  return text.length > 260 ? `${text.slice(0, 60)}…` : text;
}

/** Compares by code units, so that the order is the same on every node regardless of its locale. */
export function compareCodeUnits(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Returns the hosts of an app's sites, or an empty list if one of them is invalid. */
export function validSiteHosts(name: string, { domains }: { domains: string[] }): string[] {
  try {
    return hostsOfDomains(name, domains);
  } catch {
    return []; // rendering the routes reports the error
  }
}
