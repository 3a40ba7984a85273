import { areRelayed } from '../app/shared-hosts.ts';
import { sharedHostsIn } from '../cluster/app-queries.ts';
import type { ClusterView, RecordedApp } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { formatSiteAddress, type SiteAddress } from '../render/caddyfile/address.ts';
import { servedAddressesOf } from '../render/caddyfile/site-traits.ts';
import type { HaproxyApp } from '../render/haproxy/config.ts';
import { compareCodeUnits } from '../render/haproxy/domains.ts';
import type { PartOrError } from './quarantine.ts';
import { type HaproxyConfigPart, hostsOfPart, isSwarmPart } from './swarm.ts';

interface Parts {
  caddy: Map<string, PartOrError<CaddyApp>>;
  haproxy: Map<string, PartOrError<HaproxyApp>>;
}

/** An address on a shared host, with the app that serves it. */
interface SharedSite {
  app: CaddyApp;
  address: SiteAddress;
}

/**
 * Completes the parts of the apps that share a host. This node's apps get the addresses of apps on
 * other nodes as `remoteSites`, so that a local app does not respond to requests for a remote one.
 * If the nodes relay those requests, both parts of each app also get `sharedHosts`.
 * @param parts of all apps in the cluster; changed in place
 */
export function addSharedHosts(parts: Parts, view: ClusterView, node: string): void {
  const shared = sharedHostsIn(view);
  if (shared.length === 0) return;
  const original = new Map(parts.caddy);
  for (const [host, sharing] of shared) {
    const sites = sharing
      .map(({ name }) => original.get(name))
      .flatMap((part) => (part && 'value' in part ? [part.value] : []))
      .toSorted((a, b) => compareCodeUnits(a.name, b.name))
      .flatMap((app) => servedAddressesOf(app).map((address) => ({ app, address })))
      .filter(({ address }) => address.host === host);
    if (countServingApps(host, sharing, original) < 2) continue;
    const isRelayed = areRelayed(sharing);
    // An additional node of an app serves only its balanced hosts.
    const isServed = ({ balance }: CaddyApp) =>
      !isRelayed || !balance || balance.isMaster || balance.hosts.includes(host);
    const local = sites.filter(({ app }) => app.master === node && isServed(app));
    addRemoteSites(parts.caddy, sites, local, isRelayed);
    if (isRelayed) addRelays(parts, host, sites, local);
  }
}

/** A record that lists a host without having a site of its own there must not change the app that serves it. */
function countServingApps(host: string, sharing: readonly RecordedApp[], parts: Parts['caddy']): number {
  const claims = sharing.flatMap(({ name, record }) => {
    const part = parts.get(name);
    // An app whose part has an error may still be served with its last good one.
    const addresses = servedAddressesOf(part && 'value' in part ? part.value : record);
    return addresses
      .filter((each) => each.host === host)
      .map((each) => ({ name, address: formatSiteAddress(each) }));
  });
  const own = claims.filter(
    ({ name, address }) => !claims.some((other) => other.address === address && other.name !== name),
  );
  return new Set(own.map(({ name }) => name)).size;
}

function addRemoteSites(
  parts: Parts['caddy'],
  sites: readonly SharedSite[],
  local: readonly SharedSite[],
  isRelayed: boolean,
): void {
  // Caddy rejects an address that appears twice.
  const taken = new Set(local.map(({ address }) => formatSiteAddress(address)));
  for (const { app, address } of sites) {
    // HTTPS needs the certificate of a local site.
    const carrier = local.find((site) => address.scheme === 'http' || site.address.scheme === 'https');
    if (carrier === undefined || taken.has(formatSiteAddress(address))) continue;
    taken.add(formatSiteAddress(address));
    const remote = isRelayed ? { ...address, app: app.name } : address;
    update(parts, carrier.app.name, ({ remoteSites = [] }) => ({ remoteSites: [...remoteSites, remote] }));
  }
}

function addRelays(
  parts: Parts,
  host: string,
  sites: readonly SharedSite[],
  local: readonly SharedSite[],
): void {
  const namesOf = (some: readonly SharedSite[]) => [...new Set(some.map(({ app }) => app.name))];
  // The app with the shortest path probably gets most requests, which then need no relay.
  const pathLength = ({ address }: SharedSite) => address.path?.length ?? 0;
  const ordered = sites.toSorted((a, b) => pathLength(a) - pathLength(b));
  const withTls = namesOf(ordered.filter(({ address }) => address.scheme === 'https'));
  for (const [rank, name] of [...new Set([...withTls, ...namesOf(ordered)])].entries()) {
    const share = { host, rank, isTls: withTls.includes(name) };
    update(parts.haproxy, name, ({ sharedHosts = [] }) => ({ sharedHosts: [...sharedHosts, share] }));
  }
  for (const [index, name] of namesOf(local).entries()) {
    update(parts.caddy, name, ({ sharedHosts = [], checkedHosts = [] }) => ({
      sharedHosts: [...sharedHosts, host],
      checkedHosts: index === 0 ? [...checkedHosts, host] : checkedHosts,
    }));
  }
}

/** Replaces some fields of an app's part, unless the part has an error. */
function update<T>(
  parts: Map<string, PartOrError<T>>,
  name: string,
  fields: (part: T) => Partial<NoInfer<T>>,
): void {
  const part = parts.get(name);
  if (part && 'value' in part) parts.set(name, { value: { ...part.value, ...fields(part.value) } });
}

/**
 * Returns which app decides the route of each host. An app normally keeps a host that it has. If
 * apps that ran on one node are separated, the host goes to the one that is not in maintenance, or
 * else to the one that moved: that was a failover, and the old node is down.
 * @param owners the result for `before`
 * @param sharing the parts of `now` that may share a host
 */
export function nextHostOwners(
  owners: ReadonlyMap<string, string>,
  before: ReadonlyMap<string, HaproxyConfigPart>,
  now: ReadonlyMap<string, HaproxyConfigPart>,
  sharing: Iterable<HaproxyConfigPart> = now.values(),
): ReadonlyMap<string, string> {
  const appIn = (parts: typeof now, name: string | undefined): HaproxyApp | undefined => {
    const part = name === undefined ? undefined : parts.get(name);
    return part && !isSwarmPart(part) ? part : undefined;
  };
  const oldMaster = ({ name }: HaproxyApp) => appIn(before, name)?.master;
  const rank = (app: HaproxyApp) => (app.maintenance ? 0 : 2) + (app.master === oldMaster(app) ? 0 : 1);
  const changed = new Map<string, string>();
  for (const app of sharing) {
    if (isSwarmPart(app)) continue;
    for (const host of hostsOfPart(app)) {
      const owner = appIn(now, changed.get(host) ?? owners.get(host));
      if (owner === undefined || owner.master === app.master) continue;
      // An app that only now claims the host must not take it from its owner.
      const old = appIn(before, app.name);
      const wereTogether =
        old !== undefined && old.master === oldMaster(owner) && hostsOfPart(old).includes(host);
      if (wereTogether && rank(app) > rank(owner)) changed.set(host, app.name);
    }
  }
  return changed.size === 0 ? owners : new Map([...owners, ...changed]);
}
