// A rule belongs to a service, so each new host or port of that service gets a copy of it.
import { isDeepStrictEqual } from 'node:util';
import { EVERY_SITE, splitProtectedSite } from '../../render/protection.ts';
import { NO_PASSWORD, type PortProtectionRule, type ProtectionRule } from '../protection.ts';
import { type AppAccess, isClosedRoute, leadsTo, singlePortsOf, targetsOfPort } from './access.ts';
import { withBoundRules } from './binding.ts';
import type { AccessChange } from './change.ts';
import { entrancesAt, isBelow, listEntrances } from './list.ts';
import { namesSite } from './names.ts';
import type { SiteRoute } from './routes.ts';

/**
 * Returns `next` with the rules that its new hosts and ports inherit from their services.
 * @param isCopy the rules of `before` are another app's, so none of them may lift a rule of `next`
 */
export function withInheritedRules(
  { before, opens }: Pick<AccessChange, 'before' | 'opens'>,
  next: AppAccess,
  { isCopy }: { isCopy: boolean },
): AppAccess {
  const served = listEntrances(before);
  const donors = before.rules;
  const rules = isCopy
    ? [...next.rules]
    : next.rules.map((rule) => donors.find(({ site }) => site === rule.site) ?? rule);
  for (const route of next.routes.sites) {
    const root = route.path.toLowerCase();
    const isServed = entrancesAt(served, route.host, root).some(
      ({ service }) => service === route.service || (service !== '' && !next.services.includes(service)),
    );
    if (route.service === '' || (isServed && !isCopy) || opens.some((name) => namesSite(name, route)))
      continue;
    for (const rule of inheritedSiteRules(route, { donors, before, next, isCopy })) {
      const { path } = splitProtectedSite(rule.site);
      const isInEffect = ({ site, id }: ProtectionRule) =>
        site === rule.site || (site === `${EVERY_SITE}${path}` && id === rule.id);
      if (!rules.some(isInEffect)) rules.push(rule);
    }
  }
  const portRules = withInheritedPortRules(before, next);
  return withBoundRules({ ...next, rules, portRules, closedPorts: before.closedPorts });
}

function inheritedSiteRules(
  route: SiteRoute,
  context: { donors: readonly ProtectionRule[]; before: AppAccess; next: AppAccess; isCopy: boolean },
): ProtectionRule[] {
  const { donors, before, next, isCopy } = context;
  const root = route.path.toLowerCase();
  const hosts = before.routes.sites.flatMap(({ service, host }) => (service === route.service ? host : []));
  // Version 0.5.0 did not store the service of a rule whose host was removed.
  const sourcesOf = ({ services = [] }: ProtectionRule) =>
    services.length === 0 && hosts.length === 0
      ? [{ name: route.service, path: '' }]
      : services.filter(({ name }) => name === route.service);
  const own = donors.filter((rule) => sourcesOf(rule).length > 0);
  const ruleHosts = own
    .map(({ site }) => splitProtectedSite(site).host)
    .filter((host) => host !== EVERY_SITE);
  const inherited = own.flatMap((donor) => {
    const { services: _, inherited_from: __, ...rule } = donor;
    const { host, path } = splitProtectedSite(rule.site);
    // An exception admits further clients, so it is inherited only if all hosts of the service have it.
    const isEverywhere = [...hosts, ...ruleHosts].every((each) =>
      own.some(
        ({ site, id }) => id === rule.id && [each, EVERY_SITE].some((name) => site === `${name}${path}`),
      ),
    );
    const staysException = !rule.adds && !isCopy && isEverywhere;
    if (rule.public && !staysException) return [];
    const paths = sourcesOf(donor).flatMap((source) => {
      if (rule.public) return isBelow(path, root) ? path : [];
      if (source.path.startsWith(path)) return root;
      // The container may get the path with or without the prefix of its site.
      const relative = `${root}${path.slice(source.path.length)}`;
      return [...(isBelow(path, root) ? [path] : root.startsWith(path) ? [root] : []), relative];
    });
    return [...new Set(paths)].flatMap((each) => {
      const adds = !(staysException && (each === path || path === ''));
      const copy = { ...rule, ...(adds && { adds }), ...(!isCopy && { inherited_from: rule.site }) };
      const isWide = isCopy && host === EVERY_SITE && (each === path || path === '');
      const isFree = !next.rules.some(({ site }) => site === rule.site);
      return isWide && isFree ? copy : { ...copy, site: `${route.host}${each}` };
    });
  });
  return [...inherited, ...rulesOfPortsTo(route, before)];
}

/** Returns the allowlist of a container's port as a rule for a new site that leads to that port. */
function rulesOfPortsTo(route: SiteRoute, before: AppAccess): ProtectionRule[] {
  if (before.routes.sites.some(({ service, port }) => service === route.service && port === route.port))
    return [];
  return before.portRules
    .filter(({ targets = [] }) =>
      targets.some(({ service, port }) => service === route.service && port === route.port),
    )
    .map(({ port, from }) => ({
      site: `${route.host}${route.path.toLowerCase()}`,
      id: `port-${port}`,
      password_hash: NO_PASSWORD,
      from,
      adds: true,
    }));
}

function withInheritedPortRules(before: AppAccess, next: AppAccess): PortProtectionRule[] {
  // A copy of an app starts with the same rules, or has no ports.
  const { portRules: donors } = withBoundRules({
    ...next,
    portRules: next.portRules.map((rule) => {
      const targets = before.portRules.find(({ port }) => port === rule.port)?.targets;
      return { ...rule, ...(targets && { targets }) };
    }),
  });
  const rules = [...donors];
  for (const route of next.routes.ports.filter((each) => each.is_proxied).flatMap(singlePortsOf)) {
    const { published: port, service, target } = route;
    const donor = donors.find(({ targets = [] }) => targets.some((each) => leadsTo(route, each)));
    if (donor === undefined || port === 0 || rules.some((rule) => rule.port === port)) continue;
    const open = { ...before.routes, ports: before.routes.ports.filter((each) => !isClosedRoute(each)) };
    const wasOpen = targetsOfPort(open, port).some((each) =>
      isDeepStrictEqual(each, { service, port: target }),
    );
    if (!wasOpen) rules.push({ ...donor, port });
  }
  return rules.toSorted((a, b) => a.port - b.port);
}

/**
 * Returns the rules after a command has changed some of them. The inherited copies of a changed rule follow
 * it. A copy that was changed itself, or whose original is removed, is no longer one.
 */
export function withUpdatedCopies(
  before: readonly ProtectionRule[],
  rules: readonly ProtectionRule[],
): ProtectionRule[] {
  const isChanged = (rule: ProtectionRule) => !before.some((old) => isDeepStrictEqual(old, rule));
  const own = rules.map((rule): ProtectionRule => {
    const { inherited_from: _, ...detached } = rule;
    const isOrphan = !rules.some(({ site }) => site === rule.inherited_from);
    return isChanged(rule) || isOrphan ? detached : rule;
  });
  const sites = rules.filter(isChanged).map(({ site }) => site);
  const changed = new Map(own.flatMap((rule) => (sites.includes(rule.site) ? [[rule.site, rule]] : [])));
  return own.map((copy) => {
    const { site, adds, services, inherited_from: origin } = copy;
    const source = changed.get(origin ?? '');
    // A path becomes public only where a command names it.
    if (source === undefined || source.public) return copy;
    const { adds: _, services: __, ...terms } = source;
    const followed = { ...terms, site, adds: Boolean(adds || source.adds), services, inherited_from: origin };
    changed.set(site, followed);
    return followed;
  });
}
