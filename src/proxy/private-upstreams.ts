// Caddy is on the proxy networks of all apps, and HAProxy reaches every network from the node. A handwritten route
// of another app could therefore publish a private container. Its name is looked up on the shared network only.

import { isIP } from 'node:net';
import { projectOf } from '../app/identity.ts';
import { isPrivateNameOf, namesAppNetwork, privateAppsOn, SHARED_NAME_SUFFIX } from '../app/private-names.ts';
import type { NamedRecord } from '../app/record.ts';
import { type ClusterView, recordedAppsIn, recordOf } from '../cluster/view.ts';
import { unlessInvalid } from '../lib/errors.ts';
import { isInNetworks } from '../lib/ip-addresses.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { withoutHostSuffix } from '../render/caddyfile/host-upstreams.ts';
import { type ProxyTarget, withProxyTargets } from '../render/caddyfile/proxy-targets.ts';
import type { HaproxyApp } from '../render/haproxy/config.ts';
import { linkIdInServerName } from '../render/haproxy/links.ts';
import { withServerHosts } from '../render/haproxy/server-hosts.ts';
import { withNextSites } from './cutover/next-sites.ts';
import type { PartOrError } from './quarantine.ts';

/** A subnet of a Docker bridge on this node. */
export interface BridgeSubnet {
  subnet: string;
  /** The node's own address. */
  gateway: string;
  /** The compose project that owns the network, if any does. */
  project?: string | undefined;
  /** The network connects an app or a tenant with Caddy. */
  isProxyNetwork: boolean;
}

/** Replaces an address that cannot be limited to the shared network. */
const UNREACHABLE_HOST = 'private.covey.invalid';

/** Docker also resolves the start of a container's ID, which no record contains. */
const CONTAINER_ID = /^[\da-f]{12}$/;

/** Returns the addresses of a CADDYFILE that are not simply the app's own containers. */
const foreignTargetsOf = memoizeByObject(({ caddyfile, containers = [] }: CaddyApp): ProxyTarget[] => {
  const own = containers.map((name) => name.toLowerCase());
  const targets: ProxyTarget[] = [];
  // Rendering reports an invalid text.
  unlessInvalid(() => withProxyTargets(caddyfile, (target) => void targets.push(target)));
  return targets.filter(({ hosts }) => !hosts.every((host) => own.includes(withoutHostSuffix(host))));
});

const serverHostsOf = memoizeByObject(({ haproxy = {} }: HaproxyApp): string[] => {
  const hosts: string[] = [];
  unlessInvalid(() => withServerHosts(haproxy, (host) => void hosts.push(host)));
  return hosts;
});

/**
 * Keeps the routes of this node's apps from the networks of other apps.
 * @param parts of all apps in the cluster; changed in place
 * @param range the addresses of the proxy networks
 * @param bridges the subnets that exist on the node
 */
export function confineUpstreams(
  parts: { caddy: Map<string, PartOrError<CaddyApp>>; haproxy: Map<string, PartOrError<HaproxyApp>> },
  view: ClusterView,
  { node, range, bridges }: { node: string; range: string | undefined; bridges: readonly BridgeSubnet[] },
): void {
  let privateApps: NamedRecord[] | undefined;
  // The containers of a first deploy run before the app has a record.
  const listPrivateApps = () => (privateApps ??= privateAppsOn(node, recordedAppsIn(withNextSites(view))));

  function isPrivateAddress(app: string, address: string): boolean {
    if (range && isInNetworks(address, [range])) return true;
    const bridge = bridges.find(({ subnet }) => isInNetworks(address, [subnet]));
    if (bridge === undefined || address === bridge.gateway) return false;
    if (bridge.isProxyNetwork) return true;
    return listPrivateApps().some(({ name }) => name !== app && projectOf(name) === bridge.project);
  }

  function confinedHost(app: string, host: string): string | undefined {
    const address = host.replace(/^\[(.*)\]$/, '$1');
    if (isIP(address)) return isPrivateAddress(app, address) ? UNREACHABLE_HOST : undefined;
    if (Object.values(recordOf(view, app)?.ct ?? {}).some((own) => own.toLowerCase() === host))
      return undefined;
    if (linkIdInServerName(host) || namesAppNetwork(host)) return UNREACHABLE_HOST;
    const isPrivate =
      CONTAINER_ID.test(host) ||
      listPrivateApps().some((each) => each.name !== app && isPrivateNameOf(each, host));
    return isPrivate ? `${host}${SHARED_NAME_SUFFIX}` : undefined;
  }

  for (const [name, part] of parts.caddy) {
    if ('error' in part || part.value.master !== node) continue;
    const hostFor = ({ hosts, isLiteral }: ProxyTarget) => {
      if (isLiteral) return confinedHost(name, hosts[0] ?? '');
      // A `map` may select among the app's own services, whose names other apps can have too.
      const services = Object.keys(recordOf(view, name)?.ct ?? {}).map((each) => each.toLowerCase());
      return hosts.some((host) => !services.includes(host) && confinedHost(name, host))
        ? UNREACHABLE_HOST
        : undefined;
    };
    // The policy allows a tenant only the app's own containers, which are not on the shared network.
    if (recordOf(view, name)?.owner || !foreignTargetsOf(part.value).some(hostFor)) continue;
    parts.caddy.set(name, {
      value: { ...part.value, caddyfile: withProxyTargets(part.value.caddyfile, hostFor) },
    });
  }
  for (const [name, part] of parts.haproxy) {
    const hostFor = (host: string) => confinedHost(name, host);
    if ('error' in part || !serverHostsOf(part.value).some(hostFor)) continue;
    parts.haproxy.set(name, {
      value: { ...part.value, haproxy: withServerHosts(part.value.haproxy ?? {}, hostFor) },
    });
  }
}
