import type { ContainerPort, PortProtectionRule, ProtectionRule } from '../protection.ts';
import type { AppRecord } from '../record.ts';
import { closedHostPortsOf } from './host-ports.ts';
import { routesOf } from './record-routes.ts';
import type { AppRoutes, PortRoute } from './routes.ts';

/** Everything that decides who can reach an app: the routes of its release, and its rules. */
export interface AppAccess {
  readonly routes: AppRoutes;
  /** The services that have a container. */
  readonly services: readonly string[];
  readonly rules: readonly ProtectionRule[];
  readonly portRules: readonly PortProtectionRule[];
  readonly closedPorts: readonly ContainerPort[];
  /** The ports on the host network that covey closes. They follow from the other fields of the record. */
  readonly closedHostPorts: readonly ContainerPort[];
}

/** The access before an app's first deploy. */
export const NO_ACCESS: AppAccess = {
  routes: { sites: [], ports: [], networks: [] },
  services: [],
  rules: [],
  portRules: [],
  closedPorts: [],
  closedHostPorts: [],
};

export const accessOf = (record: AppRecord): AppAccess => ({
  routes: routesOf(record),
  services: Object.keys(record.ct),
  rules: record.protection ?? [],
  portRules: record.port_protection ?? [],
  closedPorts: record.closed_ports ?? [],
  closedHostPorts: closedHostPortsOf(record).map((each) => ({ ...each })),
});

/** Returns the record with the rules and the closed ports of `access`. Empty lists are left out. */
export function withAccess(record: AppRecord, { rules, portRules, closedPorts }: AppAccess): AppRecord {
  const { protection: _, port_protection: __, closed_ports: ___, ...others } = record;
  return {
    ...others,
    ...(rules.length > 0 && { protection: [...rules] }),
    ...(portRules.length > 0 && { port_protection: [...portRules] }),
    ...(closedPorts.length > 0 && { closed_ports: [...closedPorts] }),
  };
}

export const isClosedRoute = ({ reach }: PortRoute): boolean => reach === 'closed' || reach === 'site';

/** Returns a route for each port of a range. */
export const singlePortsOf = (route: PortRoute): PortRoute[] =>
  Array.from({ length: route.count }, (_, index) => ({
    ...route,
    published: route.published && route.published + index,
    target: route.has_one_target ? route.target : route.target + index,
    count: 1,
  }));

export const leadsTo = (route: PortRoute, { service, port }: ContainerPort): boolean =>
  route.service === service &&
  route.target <= port &&
  port < route.target + (route.has_one_target ? 1 : route.count);

export const isPublishedAs = ({ published, count }: PortRoute, port: number): boolean =>
  published !== 0 && published <= port && port < published + count;

/** Returns the container ports behind a TCP port of the nodes, even if that port is closed. */
export const targetsOfPort = ({ ports }: AppRoutes, port: number): ContainerPort[] =>
  ports
    .filter((route) => route.protocol === 'tcp' && isPublishedAs(route, port))
    .map(({ service, target, published, has_one_target: isSingle }) => ({
      service,
      port: isSingle ? target : target + port - published,
    }));
