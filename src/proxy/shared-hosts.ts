import { findSharedHosts } from '../app/shared-hosts.ts';
import { type ClusterView, recordedAppsIn } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { formatSiteAddress, type SiteAddress, servedAddresses } from '../render/caddyfile/address.ts';
import { readCaddyfile } from '../render/caddyfile/app.ts';
import type { HaproxyApp } from '../render/haproxy/config.ts';
import { compareCodeUnits } from '../render/haproxy/domains.ts';
import { memo } from './memo.ts';
import type { PartOrError } from './quarantine.ts';
import { type HaproxyConfigPart, hostsOfPart, isSwarmPart } from './swarm.ts';

const addressesOf = memo((app: CaddyApp) => servedAddresses(readCaddyfile(app.caddyfile).sites).flat());

/**
 * Adds `remoteSites` to this node's apps if they share a host with an app on another node, so that
 * a local app does not respond to requests for the remote one.
 * @param parts of all apps in the cluster; changed in place
 */
export function addRemoteSites(
  parts: Map<string, PartOrError<CaddyApp>>,
  view: ClusterView,
  node: string,
): void {
  const added = new Map<CaddyApp, SiteAddress[]>();
  for (const [host, sharing] of findSharedHosts(recordedAppsIn(view))) {
    const sites = sharing
      .map(({ name }) => parts.get(name))
      .flatMap((part) => (part && 'value' in part ? [part.value] : []))
      .toSorted((a, b) => compareCodeUnits(a.name, b.name))
      .flatMap((app) => addressesOf(app).map((address) => ({ app, address })))
      .filter(({ address }) => address.host === host);
    const local = sites.filter(({ app }) => app.master === node);
    // Caddy rejects an address that appears twice.
    const taken = new Set(local.map(({ address }) => formatSiteAddress(address)));
    for (const { address } of sites) {
      // HTTPS needs the certificate of a local site.
      const carrier = local.find((site) => address.scheme === 'http' || site.address.scheme === 'https');
      if (carrier === undefined || taken.has(formatSiteAddress(address))) continue;
      taken.add(formatSiteAddress(address));
      added.set(carrier.app, [...(added.get(carrier.app) ?? []), address]);
    }
  }
  for (const [app, remoteSites] of added) parts.set(app.name, { value: { ...app, remoteSites } });
}

/**
 * Returns which app decides the route of each host. An app normally keeps a host that it has. If
 * apps that ran on one node are separated, the host goes to the one that is not in maintenance, or
 * else to the one that moved: that was a failover, and the old node is down.
 * @param owners the result for `before`
 */
export function nextHostOwners(
  owners: ReadonlyMap<string, string>,
  before: ReadonlyMap<string, HaproxyConfigPart>,
  now: ReadonlyMap<string, HaproxyConfigPart>,
): ReadonlyMap<string, string> {
  const appIn = (parts: typeof now, name: string | undefined): HaproxyApp | undefined => {
    const part = name === undefined ? undefined : parts.get(name);
    return part && !isSwarmPart(part) ? part : undefined;
  };
  const oldMaster = ({ name }: HaproxyApp) => appIn(before, name)?.master;
  const rank = (app: HaproxyApp) => (app.maintenance ? 0 : 2) + (app.master === oldMaster(app) ? 0 : 1);
  const changed = new Map<string, string>();
  for (const app of now.values()) {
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
