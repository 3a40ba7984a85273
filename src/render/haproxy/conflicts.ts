import { readHaproxy } from './checks.ts';
import { compareCodeUnits, hostsOfDomains } from './domains.ts';
import { parseBindPorts } from './line.ts';
import {
  backendName,
  frontendBinds,
  frontendName,
  type HaproxyDefinition,
  isBuiltInFrontend,
} from './sections.ts';

/** An app or a swarm key, with the resources that it claims exclusively. */
export interface ProxyClaimant {
  /** The name of the app, or `swarm/<key>`. */
  readonly name: string;
  /** Its site addresses in canonical form (`formatSiteAddress`). */
  readonly urls: readonly string[];
  /**
   * The hosts of its domains (`hostsOfDomains`). Apps can share a host through different addresses,
   * but a swarm key cannot share one.
   */
  readonly hosts?: readonly string[];
  readonly haproxy?: HaproxyDefinition;
  readonly swarm?: boolean;
}

/** @throws CoveyError `invalid` if the app's domains or its stored HAPROXY are unreadable */
export function appClaimant(
  name: string,
  { domains, urls, haproxy }: { domains: readonly string[]; urls: readonly string[]; haproxy: unknown },
): ProxyClaimant {
  return { name, hosts: hostsOfDomains(name, domains), urls, haproxy: readHaproxy(haproxy) };
}

export interface ProxyConflict {
  readonly kind: 'address' | 'domain' | 'frontend' | 'backend' | 'bind';
  /** The address, the host, the rendered name, or the port. */
  readonly value: string;
  /** The apps that claim the value, sorted. */
  readonly apps: readonly string[];
}

/**
 * Returns everything that has two or more claimants, sorted by kind and value. An app never
 * conflicts with itself.
 */
export function findProxyConflicts(claimants: readonly ProxyClaimant[]): ProxyConflict[] {
  const swarm = new Set(claimants.filter((claimant) => claimant.swarm).map(({ name }) => name));
  const owners = new Map<string, Set<string>>();
  for (const claimant of claimants) {
    for (const { kind, value } of claimsOf(claimant, swarm.size > 0)) {
      const key = `${kind} ${value}`;
      owners.set(key, (owners.get(key) ?? new Set()).add(claimant.name));
    }
  }
  return [...owners]
    .filter(([, names]) => names.size > 1)
    .filter(([key, names]) => !key.startsWith('domain ') || [...names].some((name) => swarm.has(name)))
    .map(([key, names]) => {
      const [kind = '', value = ''] = key.split(/ (.*)/s);
      return { kind: kind as ProxyConflict['kind'], value, apps: [...names].sort(compareCodeUnits) };
    })
    .sort((a, b) => compareCodeUnits(`${a.kind} ${a.value}`, `${b.kind} ${b.value}`));
}

/**
 * Yields the claims of an app or swarm key.
 * @param withHosts whether to include hosts, which only swarm keys claim exclusively
 */
function* claimsOf(
  claimant: ProxyClaimant,
  withHosts: boolean,
): Iterable<Pick<ProxyConflict, 'kind' | 'value'>> {
  const { urls, hosts = [], haproxy = {}, swarm = false } = claimant;
  for (const url of urls) yield { kind: 'address', value: withoutPort(url) };
  if (withHosts) for (const value of hosts) yield { kind: 'domain', value };
  for (const [key, { frontend, backends }] of Object.entries(haproxy)) {
    for (const backend of backends) yield { kind: 'backend', value: backendName(key, backend, swarm) };
    if (isBuiltInFrontend(key) || frontend === undefined) continue;
    yield { kind: 'frontend', value: frontendName(key, swarm) };
    for (const bind of frontendBinds(frontend)) {
      const ranges = parseBindPorts(bind);
      if (typeof ranges === 'string') continue;
      for (const [first, last] of ranges)
        for (let port = first; port <= last; port += 1) yield { kind: 'bind', value: String(port) };
    }
  }
}

/** Removes the port, because sites are selected by host regardless of the port (`claimOf`). */
function withoutPort(url: string): string {
  return url.replace(/^(https?:\/\/(?:\[[^\]]*\]|[^/:]*)):\d+/, '$1');
}
