// A rule for a port belongs to the container's port, so it applies to each port of the nodes that leads there.

import { CoveyError } from '../../lib/errors.ts';
import {
  accessOf,
  isClosedRoute,
  isPublishedAs,
  leadsTo,
  singlePortsOf,
  targetsOfPort,
} from '../entrances/access.ts';
import { withBoundRules } from '../entrances/binding.ts';
import type { PortProtectionRule } from '../protection.ts';
import type { AppRecord, NamedRecord } from '../record.ts';

const MAX_PORT_RULES = 100;

/** Returns the rules in which these ports admit only the clients in `from`. Errors: `refused`. */
export function withPortRules(
  app: string,
  rules: readonly PortProtectionRule[],
  ports: readonly number[],
  from: string[],
): PortProtectionRule[] {
  const changed = ports.map((port) => ({ ...rules.find((rule) => rule.port === port), port, from }));
  const all = [...rules.filter(({ port }) => !ports.includes(port)), ...changed];
  if (all.length <= MAX_PORT_RULES) return all.sort((a, b) => a.port - b.port);
  throw new CoveyError(
    'refused',
    `${app} already has ${MAX_PORT_RULES} protected ports, which is the limit.`,
    {
      hint: 'Use an `acl` on `src` in HAPROXY instead.',
    },
  );
}

/** Returns the port, and the other ports that lead to the same container's port or have a rule for it. */
export function portsLike(record: AppRecord, port: number): number[] {
  const { routes, portRules } = withBoundRules(accessOf(record));
  const targets = portRules.find((rule) => rule.port === port)?.targets ?? targetsOfPort(routes, port);
  const routed = routes.ports
    .filter((route) => route.is_proxied)
    .flatMap(singlePortsOf)
    .filter((route) => targets.some((each) => leadsTo(route, each)));
  const ruled = portRules.filter((rule) =>
    rule.targets?.some((one) =>
      targets.some((other) => one.service === other.service && one.port === other.port),
    ),
  );
  return [...new Set([port, ...routed.map(({ published }) => published), ...ruled.map((rule) => rule.port)])];
}

/**
 * Returns the record in which a port admits only these clients, or all clients if there are none.
 * @throws CoveyError `not-found` if there is no rule to remove, and the errors of `assertProtectablePort`
 */
export function withPortAccess({ name: app, record }: NamedRecord, port: number, from: string[]): AppRecord {
  const rules = record.port_protection ?? [];
  const ports = portsLike(record, port);
  if (from.length > 0) {
    assertProtectablePort(app, record, port);
    return { ...record, port_protection: withPortRules(app, rules, ports, from) };
  }
  if (rules.some((rule) => rule.port === port))
    return { ...record, port_protection: rules.filter((rule) => !ports.includes(rule.port)) };
  throw new CoveyError('not-found', `${app} has no protected port ${port}.`, {
    hint: `Run \`covey domain list ${app}\` to list the protected sites and ports.`,
  });
}

/** A closed port can get its rule before it is published. */
export function isProtectablePort(record: AppRecord, port: number): boolean {
  const routes = accessOf(record).routes.ports.filter(
    (each) => each.protocol === 'tcp' && isPublishedAs(each, port),
  );
  return routes.some((route) => route.is_proxied) || (routes.length > 0 && routes.every(isClosedRoute));
}

/** @throws CoveyError `refused` if the port's clients do not pass through HAProxy */
export function assertProtectablePort(app: string, record: AppRecord, port: number): void {
  if (isProtectablePort(record, port)) return;
  throw new CoveyError(
    'refused',
    `Cannot protect port ${port} of ${app}: the app does not have that port, or its clients do not pass through HAProxy.`,
    {
      hint: 'covey protects the TCP ports that `covey up` opens on every node, and the frontends in HAPROXY. Use a firewall for the ports that Docker or the host network opens, also those of multi-node services.',
    },
  );
}
