// The proxies enforce a rule by host name or port number. These functions bind it to the service behind them.
import { coversHost, EVERY_SITE, splitProtectedSite } from '../../render/protection.ts';
import type { ContainerPort, ProtectionRule } from '../protection.ts';
import { type AppAccess, isClosedRoute, leadsTo, singlePortsOf, targetsOfPort } from './access.ts';
import { isBelow } from './list.ts';
import type { SiteRoute } from './routes.ts';

/** Longer ranges are not remembered, because each port has an entry in the record. */
const MAX_REMEMBERED_RANGE = 20;

const unique = <T>(items: readonly T[]): T[] => [
  ...new Map(items.map((item) => [JSON.stringify(item), item])).values(),
];

/**
 * Returns the access in which each rule also lists the services that it covers now. The lists outlive
 * a domain or a port, so that the rule still applies when the service gets another one.
 */
export function withBoundRules(access: AppAccess): AppAccess {
  const { routes, rules, portRules, closedPorts } = access;
  const open = routes.ports.filter((route) => !isClosedRoute(route) && route.reach !== 'loopback');
  const closed = routes.ports
    .filter((route) => isClosedRoute(route) && route.published !== 0 && route.count <= MAX_REMEMBERED_RANGE)
    .flatMap(singlePortsOf)
    .map(({ service, target }) => ({ service, port: target }));
  return {
    ...access,
    rules: rules.map((rule) => {
      const covered = routes.sites.filter((route) => isCoveredBy(rule, route, routes.sites));
      const services = covered.map(({ service, path }) => ({ name: service, path: path.toLowerCase() }));
      return { ...rule, services: unique([...(rule.services ?? []), ...services]) };
    }),
    portRules: portRules.map((rule) => ({
      ...rule,
      targets: unique([...(rule.targets ?? []), ...targetsOfPort(routes, rule.port)]),
    })),
    closedPorts: unique([...closedPorts, ...closed]).filter(
      (each) => !open.some((route) => leadsTo(route, each)),
    ),
  };
}

function isCoveredBy({ site }: ProtectionRule, route: SiteRoute, all: readonly SiteRoute[]): boolean {
  const { host, path } = splitProtectedSite(site);
  const root = route.path.toLowerCase();
  const hasHost = host === EVERY_SITE || coversHost(host, route.host) || coversHost(route.host, host);
  if (!hasHost || route.service === '') return false;
  const isTaken = all.some(
    (each) =>
      each.host === route.host && each.path.length > root.length && isBelow(path, each.path.toLowerCase()),
  );
  return root.startsWith(path) || (isBelow(path, root) && !isTaken);
}

/**
 * Returns the access in which the new services of a release also have the rules and the closed ports of
 * the services that are gone. covey cannot tell a renamed service from a new one.
 */
export function withRenamedServices(access: AppAccess, services: readonly string[]): AppAccess {
  const added = services.filter((name) => !access.services.includes(name));
  const isGone = (names: readonly string[]) => !names.some((name) => services.includes(name));
  const withHeirs = (ports: readonly ContainerPort[]) => [
    ...ports,
    ...ports
      .filter(({ port }) => isGone(ports.flatMap((each) => (each.port === port ? each.service : []))))
      .flatMap(({ port }) => added.map((service) => ({ service, port }))),
  ];
  return {
    ...access,
    rules: access.rules.map((rule) => {
      const bound = rule.services ?? [];
      const heirs = isGone(bound.map(({ name }) => name)) ? added : [];
      const inherited = bound.flatMap(({ path }) => heirs.map((name) => ({ name, path })));
      return { ...rule, services: unique([...bound, ...inherited]) };
    }),
    portRules: access.portRules.map((rule) => ({ ...rule, targets: unique(withHeirs(rule.targets ?? [])) })),
    closedPorts: unique(withHeirs(access.closedPorts)),
  };
}
