import { CoveyError } from '../../lib/errors.ts';
import { type Balance, balancedBackend } from './balance.ts';
import { isIdentifier } from './line.ts';

/** What routing by domain needs to know of an app. */
export interface RoutedApp {
  readonly name: string;
  readonly master: string;
  /** `domains` of its record: host[:port]. */
  readonly domains: readonly string[];
  /** Those of its sites that several nodes have. */
  readonly balance?: Balance | undefined;
  /** The node to which the domains lead on the one that is rendered. Default: the master. */
  readonly leadsTo?: string;
  /** The node to which it sends its own visitors on: only what other nodes bring comes here. */
  readonly sendsTo?: string | undefined;
}

/** What routing by domain needs to know of a swarm key; `key` is its name behind `swarm/`. */
export interface RoutedSwarm {
  readonly key: string;
  readonly domains: readonly string[];
}

/**
 * The HAProxy map from host (no port, lower case) to the beginning of a backend's name; the same on
 * every node, but for apps that are at their cutover.
 */
export interface DomainMap {
  /** Sorted by key, each key once. */
  readonly entries: readonly (readonly [host: string, backend: string])[];
  /** The file's text: `key value` a line. */
  readonly text: string;
  /** The app that has each host; those of swarm keys are not in it. */
  readonly owners: ReadonlyMap<string, string>;
}

/** Where a node's traffic goes: `<this>-http` and `<this>-https` are backends. */
export function nodeBackend(node: string): string {
  if (!isIdentifier(node)) {
    throw new CoveyError(
      'invalid',
      `The node name "${shortened(node)}" is longer than 255 characters or contains characters that HAProxy does not allow.`,
    );
  }
  return `node-${node}`;
}

/** So a value of the map begins that is for visitors alone (`sendsTo`). */
export const AWAY = 'away-';

/** As `nodeBackend`, for domains of swarm keys. */
export const swarmBackend = 'swarm';

/**
 * The hosts of a record's domains, each once.
 * @throws CoveyError `invalid` for what is no host name
 */
export function hostsOf(owner: string, domains: readonly string[]): string[] {
  // the original wrote "" where an address had no scheme
  const hosts = domains
    .filter((domain) => domain !== '')
    .map((domain) => domain.toLowerCase().replace(/:\d+$/, ''));
  for (const host of hosts) {
    // a longer one would be no name, and more than a command of HAProxy's runtime API can hold
    if (/^(\[[0-9a-f:.]+\]|[a-z0-9_.-]+)$/.test(host) && host.length <= 253) continue;
    throw new CoveyError('invalid', `The domain "${shortened(host)}" of ${owner} is not a valid hostname.`);
  }
  return [...new Set(hosts)];
}

/**
 * The domain map of the cluster. Where two claim a host, the app that had it keeps it, else the
 * first in order of name has it, apps before swarm keys; `findClashes` and `refuseSplitHosts`
 * keep that from happening unseen.
 * @param input.held `owners` of the map that is live
 * @throws CoveyError `invalid` naming the app whose domains are not usable
 */
export function renderDomainMap<App extends RoutedApp>(input: {
  apps: readonly App[];
  swarm?: readonly RoutedSwarm[];
  held?: ReadonlyMap<string, string>;
  /** The hosts of an app's domains: `hostsOf`, or what remembers them. */
  hosts?: (app: App) => readonly string[];
}): DomainMap {
  const { hosts = ({ name, domains }) => hostsOf(name, domains) } = input;
  const map = new Map<string, string>();
  const owners = new Map<string, string>();
  const apps = new Map<string, App>();
  /** Shared hosts whose apps are not all balanced over the same nodes. */
  const onMasterOnly = new Set<string>();
  const claim = (host: string, backend: string) => {
    if (!map.has(host)) map.set(host, backend);
  };
  for (const app of input.apps.toSorted((a, b) => compare(a.name, b.name))) {
    for (const host of hosts(app)) {
      const other = apps.get(host);
      if (other?.master === app.master && nodesOf(other, host) !== nodesOf(app, host)) onMasterOnly.add(host);
      const owner = other === undefined || input.held?.get(host) === app.name ? app : other;
      apps.set(host, owner);
      owners.set(host, owner.name);
      map.set(host, backendOf(onMasterOnly.has(host) ? { ...owner, balance: undefined } : owner, host));
    }
  }
  for (const swarm of (input.swarm ?? []).toSorted((a, b) => compare(a.key, b.key))) {
    for (const host of hostsOf(`swarm/${swarm.key}`, swarm.domains)) claim(host, swarmBackend);
  }
  const entries = [...map].sort(([a], [b]) => compare(a, b));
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
  return sendsTo === undefined ? nodeBackend(leadsTo) : `${AWAY}${nodeBackend(sendsTo)}`;
}

/** What an error needs of a text that may be anything. */
function shortened(text: string): string {
  return text.length > 260 ? `${text.slice(0, 60)}…` : text;
}

/** Order by code units: the same everywhere, whatever the locale. */
export function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
