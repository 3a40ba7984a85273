import { memoizeByObject } from '../lib/memoize.ts';
import { usesClientAuth } from '../render/caddyfile/site-traits.ts';
import type { AppRecord } from './record.ts';

interface App {
  name: string;
  record: Pick<AppRecord, 'master' | 'domains' | 'balanced'> & { caddyfile?: string };
}

/** Returns the hosts of an app's sites, in lower case and without ports. */
export function siteHosts({ record }: { record: { domains: readonly string[] } }): readonly string[] {
  return hostsOf(record.domains);
}

/** Cached, because the hosts of all apps are needed after each change of a record. */
const hostsOf = memoizeByObject((domains: readonly string[]): readonly string[] => {
  const hosts = domains.map((domain) => domain.toLowerCase().replace(/:\d+$/, ''));
  return [...new Set(hosts)].filter((host) => host !== '');
});

/** Returns each host that several apps serve, by different paths or schemes, with those apps. */
export function findSharedHosts<T extends App>(apps: readonly T[]): [host: string, apps: T[]][] {
  const byHost = new Map<string, T[]>();
  for (const app of apps)
    for (const host of siteHosts(app)) {
      const sharing = byHost.get(host);
      if (sharing) sharing.push(app);
      else byHost.set(host, [app]);
    }
  const shared: [string, T[]][] = [];
  for (const entry of byHost) if (entry[1].length > 1) shared.push(entry);
  return shared;
}

/** Whether the nodes of these apps relay the paths of a shared host to each other. A client certificate cannot be relayed. */
export const areRelayed = (apps: readonly App[]): boolean =>
  !apps.some(({ record }) => usesClientAuth(record));

/**
 * Whether two apps serve a host from different nodes that do not relay its paths. HAProxy routes by
 * host alone, because it does not decrypt HTTPS, so only one of the apps is reachable then.
 */
export function isSplit(host: string, one: App, other: App): boolean {
  const nodesOf = ({ record: { master, balanced } }: App) =>
    balanced?.hosts.includes(host) ? balanced.nodes.toSorted().join() : master;
  const isShared = siteHosts(one).includes(host) && siteHosts(other).includes(host);
  const isApart = one.record.master !== other.record.master && nodesOf(one) !== nodesOf(other);
  return isShared && isApart && !areRelayed([one, other]);
}
