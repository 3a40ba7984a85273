// A service on the host network listens on the node itself, so its port would be a way around a site's rules.
import { nodePorts } from '../../lib/node-ports.ts';
import { coversHost, EVERY_SITE, splitProtectedSite } from '../../render/protection.ts';
import type { AppRecord } from '../record.ts';
import { namesPort } from './names.ts';
import { routesOf } from './record-routes.ts';
import type { SiteRoute } from './routes.ts';

/** A TCP port on which a service listens in the node's own network. */
export interface HostPort {
  readonly service: string;
  readonly port: number;
}

const SSH_PORT = 22;

/** A release that a master of 0.5.0 has described does not list its networks. */
function mayBeOnHost(record: AppRecord, service: string): boolean {
  const { networks, is_partial: isPartial } = routesOf(record);
  return isPartial || networks.some((each) => each.kind === 'host-network' && each.service === service);
}

/** Whether the project or one of the app's rules restricts some requests of the site. */
function isRestricted({ protection }: AppRecord, site: SiteRoute): boolean {
  const overlaps = (a: string, b: string) => a.startsWith(b) || b.startsWith(a);
  const hasRule = (protection ?? []).some((rule) => {
    const { host, path } = splitProtectedSite(rule.site);
    const isOnHost = host === EVERY_SITE || coversHost(host, site.host) || coversHost(site.host, host);
    return !rule.public && isOnHost && overlaps(path, site.path.toLowerCase());
  });
  return hasRule || site.restricted.length > 0;
}

const leadsTo = (a: HostPort, b: HostPort): boolean => a.service === b.service && a.port === b.port;

/**
 * Returns the ports on the host network that covey closes: those behind a restricted site, and those that
 * have lost such a site. Only the node's own programs, its proxy and the
 * app's containers can connect to them. The ports of SSH and of covey itself are never closed.
 */
export function closedHostPortsOf(record: AppRecord): HostPort[] {
  // Deriving the routes of an old record is slow, and only an app with settings has sites on the host network.
  if (!record.settings && !record.protection) return [];
  const ports = [
    ...routesOf(record).sites.filter((site) => site.on_host && isRestricted(record, site)),
    ...(record.former_host_ports ?? []).filter(({ service }) => mayBeOnHost(record, service)),
  ].filter(({ port }) => port !== SSH_PORT && !nodePorts.has(port));
  return ports
    .filter((each, index) => ports.findIndex((other) => leadsTo(other, each)) === index)
    .map(({ service, port }) => ({ service, port }));
}

/**
 * Returns the next record with the closed ports of the old one to which none of its own sites leads.
 * @param opens the entrances that the command opens on purpose
 */
export function withFormerHostPorts(
  next: AppRecord,
  old: AppRecord | undefined,
  opens: readonly string[] = [],
): AppRecord {
  const former = (old ? closedHostPortsOf(old) : []).filter(
    (each) =>
      !routesOf(next).sites.some((site) => leadsTo(site, each)) &&
      !opens.some((name) => namesPort(name, each.port)),
  );
  if (former.length === 0 && !next.former_host_ports) return next;
  return { ...next, former_host_ports: former.length > 0 ? former.map((each) => ({ ...each })) : null };
}
