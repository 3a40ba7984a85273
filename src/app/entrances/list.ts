import { isDeepStrictEqual } from 'node:util';
import {
  coversHost,
  EVERY_SITE,
  rulesForHost,
  rulesForPath,
  splitProtectedSite,
} from '../../render/protection.ts';
import type { ContainerPort } from '../protection.ts';
import { type AppAccess, isClosedRoute, isPublishedAs, singlePortsOf } from './access.ts';
import { conditionOfPortRule, conditionOfProject, conditionOfRule } from './conditions.ts';
import type { Entrance } from './entrance.ts';
import type { NetworkRoute, PortRoute, SiteRoute } from './routes.ts';

/** A link of the app `client` to one of this app's ports. */
export interface IncomingLink extends ContainerPort {
  client: string;
}

/** The name of the entrance of a service on the node's network. */
const HOST_NETWORK = 'host-network';

/** Returns every way to reach an app's containers, and who is admitted to each. */
export function listEntrances(access: AppAccess, links: readonly IncomingLink[] = []): Entrance[] {
  const { sites, ports, networks } = access.routes;
  return [
    ...sites.flatMap((route) => siteEntrances(route, access)),
    ...ports.flatMap((route) => portEntrances(route, access)),
    ...networks.map(networkEntrance),
    ...access.closedHostPorts.map(
      ({ service, port }): Entrance => ({
        kind: 'host-network',
        name: String(port),
        service,
        port,
        clients: 'node',
        conditions: [],
      }),
    ),
    ...links.map(
      ({ client, service, port }): Entrance => ({
        kind: 'link',
        name: client,
        service,
        port,
        clients: 'apps',
        conditions: [],
      }),
    ),
  ];
}

/**
 * Returns the rows that decide a request, one for each upstream. There are none if no site serves it.
 * @param path normalized and in lower case
 */
export function entrancesAt(entrances: readonly Entrance[], host: string, path: string): Entrance[] {
  const matching = entrances.filter(
    ({ site }) =>
      site !== undefined &&
      coversHost(site.host, host) &&
      (site.matchesSegments ? isBelow(path, site.path) : path.startsWith(site.path)),
  );
  const exact = matching.filter(({ site }) => site?.host === host);
  const candidates = exact.length > 0 ? exact : matching;
  const longest = Math.max(...candidates.map(({ site }) => site?.path.length ?? 0));
  return candidates.filter(({ site }) => site?.path.length === longest);
}

/** Whether a path is `prefix` itself, or continues it with further segments. */
export const isBelow = (path: string, prefix: string): boolean => `${path}/`.startsWith(`${prefix}/`);

/** Returns a row for the site, and one for each of its hosts and paths that has a rule of its own. */
function siteEntrances(route: SiteRoute, { routes, rules }: AppAccess): Entrance[] {
  const { service, port } = route;
  const root = route.path.toLowerCase();
  const restricted = route.restricted.map((path) => path.toLowerCase());
  const hostsOfWildcard = rules
    .map(({ site }) => splitProtectedSite(site).host)
    .filter((host) => host !== EVERY_SITE && coversHost(route.host, host))
    .filter((host) => !routes.sites.some((each) => each.host === host && isBelow(root, each.path)));
  const restrictions = (routes.restrictions ?? []).filter(
    ({ at }) => splitProtectedSite(at).host === route.host,
  );
  const projectConditionAt = (path: string) =>
    conditionOfProject(restrictions.filter(({ at }) => path.startsWith(splitProtectedSite(at).path)));
  /** Whether a site with a longer path gets the requests for this one. */
  const isTaken = (path: string) =>
    routes.sites.some(
      (each) =>
        each.host === route.host && each.path.length > root.length && isBelow(path, each.path.toLowerCase()),
    );
  return [...new Set([route.host, ...hostsOfWildcard])].flatMap((host) => {
    const own = rulesForHost(rules, host).map((rule) => ({ rule, ...splitProtectedSite(rule.site) }));
    const rowAt = (path: string): Entrance => ({
      kind: path === root ? 'site' : 'path',
      name: `${host}${path === root ? route.path : path}`,
      service,
      port,
      clients: 'anyone',
      conditions: [
        ...rulesForPath(rules, host, path).map(conditionOfRule).toReversed(),
        ...(restricted.some((prefix) => path.startsWith(prefix)) ? [projectConditionAt(path)] : []),
      ],
      site: {
        host,
        path,
        matchesSegments: path === root || own.some((each) => each.path === path && each.rule.public),
      },
    });
    const paths = [...own.map(({ path }) => path), ...restricted].filter(
      (path) => path !== root && isBelow(path, root) && !isTaken(path),
    );
    return [root, ...new Set(paths.toSorted())].map(rowAt);
  });
}

/** Returns one row for a range, unless its ports have different rules. */
function portEntrances(route: PortRoute, { routes, portRules }: AppAccess): Entrance[] {
  // Docker would choose the node's port, so there is nothing that a user could open.
  if (isClosedRoute(route) && route.published === 0) return [];
  /** A rule also covers the `peer_port` through which other nodes forward the clients of its port. */
  const covers = (port: number, each: PortRoute) =>
    isPublishedAs(each, port) ||
    routes.ports.some((other) => isPublishedAs(other, port) && isPublishedAs(each, other.peer_port ?? 0));
  const rulesOf = (each: PortRoute) =>
    each.is_proxied ? portRules.filter(({ port }) => covers(port, each)) : [];
  const restrictions = (routes.restrictions ?? []).filter(({ at }) => at === `:${route.entry}`.toLowerCase());
  const parts = rulesOf(route).length > 0 ? singlePortsOf(route) : [route];
  return parts.map((part) => ({
    kind: part.kind,
    name: portNameOf(part),
    service: part.service,
    port: part.target,
    clients: isClosedRoute(part) ? 'nobody' : part.reach === 'loopback' ? 'node' : 'anyone',
    conditions: [
      ...rulesOf(part)
        .filter(
          (rule, index, all) => index === all.findIndex(({ from }) => isDeepStrictEqual(from, rule.from)),
        )
        .map(conditionOfPortRule),
      ...(part.is_restricted ? [conditionOfProject(restrictions)] : []),
    ],
    route: part,
  }));
}

/** A route without a port of its own is named after its HAPROXY entry, or after the container's port. */
export function portNameOf({ published, count, protocol, entry, service, target }: PortRoute): string {
  const suffix = protocol === 'tcp' ? '' : `/${protocol}`;
  if (published === 0) return entry ?? `${service}:${target}${suffix}`;
  return `${published}${count === 1 ? '' : `-${published + count - 1}`}${suffix}`;
}

function networkEntrance({ kind, name, service }: NetworkRoute): Entrance {
  return kind === 'network'
    ? { kind, name, service, port: 0, clients: 'apps', conditions: [] }
    : { kind, name: HOST_NETWORK, service, port: 0, clients: 'anyone', conditions: [] };
}
