import { isDeepStrictEqual } from 'node:util';
import { EVERY_SITE } from '../../render/protection.ts';
import { type AppAccess, leadsTo, singlePortsOf } from './access.ts';
import { type AccessChange, type EntranceLists, formerNamesOf, type Widening } from './change.ts';
import { admitsNoMore, withoutProjectCondition } from './conditions.ts';
import type { Entrance } from './entrance.ts';
import { portNameOf } from './list.ts';
import type { PortRoute } from './routes.ts';

/** One port of an entrance. */
interface SinglePort {
  entrance: Entrance;
  route: PortRoute;
}

const singlePortsIn = (entrances: readonly Entrance[]): SinglePort[] =>
  entrances.flatMap((entrance) =>
    entrance.route ? singlePortsOf(entrance.route).map((route) => ({ entrance, route })) : [],
  );

const targetKeyOf = ({ service, target, protocol }: PortRoute): string => `${service}:${target}/${protocol}`;

/** Returns the ports that admit further clients to their number, or to their container's port. */
export function portWidenings(change: AccessChange, access: AppAccess, lists: EntranceLists): Widening[] {
  const changed = lists.after.filter(
    (entrance) =>
      entrance.clients !== 'nobody' && !lists.before.some((each) => isDeepStrictEqual(each, entrance)),
  );
  const ports = singlePortsIn(changed);
  if (ports.length === 0) return [];
  const earlier = singlePortsIn(
    change.liftsOwn === 'none' ? lists.before : lists.before.map(withoutProjectCondition),
  );
  const byName = Map.groupBy(earlier, ({ route }) => portNameOf(route));
  const byTarget = Map.groupBy(earlier, ({ route }) => targetKeyOf(route));
  const isPrivate = createPrivacyTest(change.before, access, lists);
  return ports.flatMap((port) => {
    const { entrance, route } = port;
    const name = portNameOf(route);
    const siblings = formerNamesOf(change, route.service).flatMap(
      (service) => byTarget.get(targetKeyOf({ ...route, service })) ?? [],
    );
    const past = { same: byName.get(name) ?? [], siblings };
    const verdict = verdictOn(port, past, { change, access, isPrivate });
    return verdict
      ? { entrance, name, ...(route.published !== 0 && { port: route.published }), ...verdict }
      : [];
  });
}

/**
 * @param same the earlier entrances with the same port of the nodes
 * @param siblings those that led to the same port of the container
 */
function verdictOn(
  { entrance, route }: SinglePort,
  { same, siblings }: { same: readonly SinglePort[]; siblings: readonly SinglePort[] },
  context: { change: AccessChange; access: AppAccess; isPrivate: (service: string) => boolean },
): Pick<Widening, 'cause' | 'rulePort'> | undefined {
  const { change, access, isPrivate } = context;
  const isWithin = (each: SinglePort) => admitsNoMore(entrance, each.entrance);
  const isClosed = (each: SinglePort) => each.entrance.clients === 'nobody';
  if (same.some((each) => siblings.includes(each) && isWithin(each))) return undefined;

  const isTcp = route.protocol === 'tcp';
  const isLocal = entrance.clients === 'node';
  const rule = access.portRules.find(
    ({ port, targets = [] }) =>
      isTcp && (port === route.published || targets.some((each) => leadsTo(route, each))),
  );
  if (rule && !route.is_proxied && !isLocal) return { cause: 'allowlist', rulePort: rule.port };
  if (same.length > 0 && same.every(isClosed)) return { cause: 'closed' };
  const hasConditions = (each: SinglePort) => each.entrance.conditions.length > 0;
  if (!isLocal && same.some((each) => hasConditions(each) && !isWithin(each))) return { cause: 'restricted' };
  if (siblings.some(isWithin)) return undefined;
  if (siblings.some(isClosed) || change.before.closedPorts.some((each) => leadsTo(route, each)))
    return { cause: 'closed' };
  if (isLocal) return undefined;
  if (siblings.some(hasConditions)) return { cause: 'restricted' };

  // The container's port has changed, but clients use the same port.
  const names = formerNamesOf(change, route.service);
  const isMoved = same.some((each) => isWithin(each) && names.includes(each.route.service));
  const isSitePort = access.routes.sites.some((site) => leadsTo(route, site));
  if (isMoved && !(isSitePort && isPrivate(route.service))) return undefined;
  if (change.isReplay && names.length > 0) return { cause: 'closed' };
  if (rule) return undefined;
  if (isPrivate(route.service)) return { cause: 'private' };
  const isOptional = route.kind === 'port' && !change.multiNodeServices.includes(route.service);
  return route.is_database && change.isAdapted && isOptional ? { cause: 'database' } : undefined;
}

/**
 * Returns a function that tells whether a new port of a service could lead past a site's restriction. A
 * server may serve its sites on any of its ports. If all sites are private, so is every service.
 */
function createPrivacyTest(
  before: AppAccess,
  after: AppAccess,
  lists: EntranceLists,
): (service: string) => boolean {
  const rules = after.rules.filter((rule) => !rule.public);
  if (rules.some(({ site }) => site === EVERY_SITE)) return () => true;
  const restricted = new Set([
    ...lists.after.flatMap(({ site, conditions, service }) =>
      site && conditions.some(({ method }) => method !== 'project') ? service : [],
    ),
    // The project's own restriction of a site says nothing about its ports, until the site is removed.
    ...before.routes.sites.flatMap(({ restricted: paths, service }) =>
      paths.length > 0 && !after.routes.sites.some((each) => each.service === service) ? service : [],
    ),
    ...rules.flatMap(({ services = [] }) => services.map(({ name }) => name)),
  ]);
  return (service) => restricted.has(service);
}

/** Returns the networks that a restricted service newly shares with others. They reach all of its ports. */
export function networkWidenings(change: AccessChange, access: AppAccess, lists: EntranceLists): Widening[] {
  const { before, isReplay } = change;
  // A new app is what its project declares.
  if (before.services.length === 0) return [];
  const isPrivate = createPrivacyTest(before, access, lists);
  const closed = before.closedPorts.filter(
    ({ service, port }) =>
      !access.routes.sites.some((site) => site.service === service && site.port === port),
  );
  const limited = [...closed, ...access.portRules.flatMap(({ targets = [] }) => targets)];
  const isRestricted = (service: string) =>
    isPrivate(service) || limited.some((each) => each.service === service);
  return lists.after.flatMap((entrance): Widening[] => {
    const { kind, name, service } = entrance;
    if ((kind !== 'network' && kind !== 'host-network') || entrance.clients === 'node') return [];
    const earlier = lists.before.filter((each) => each.kind === kind && each.name === name);
    const isKnown = before.services.includes(service);
    if (earlier.some((each) => each.service === service || !isKnown)) return [];
    if (isRestricted(service)) return [{ entrance, name, cause: 'private' }];
    return isReplay && isKnown ? [{ entrance, name, cause: 'closed' }] : [];
  });
}
