import { appNetworkOf, CLUSTER_NETWORK } from '../../access/people.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { isReachedByPort } from '../definition/balanced.ts';
import { containersOf } from '../definition/compose.ts';
import { reachableNames } from '../definition/proxy-routes.ts';
import { generatedRoutesOf, writtenRoutesOf } from '../definition/service-routes.ts';
import { isOnProxyNetwork } from '../proxy-networks.ts';
import { isDatabasePort, isPrivateStore } from '../settings/routes/known-images.ts';
import { haproxyOfPorts, publishedRangesOf } from '../settings/routes/ports.ts';
import { summaryOf } from '../settings/summary.ts';
import { generatedBy050 } from './old-routes.ts';
import type { AppRoutes, NetworkRoute, PortRoute, Restriction, SiteRoute } from './routes.ts';
import { distinctRoutes } from './routes.ts';
import { portRoutesInRelease, servicesByHostOf, siteRestrictionsIn, siteRoutesIn } from './text-routes.ts';

export interface RouteSource {
  /** A release's model, with the values that containers get. */
  config: ProjectModel;
  project: string;
  /** A preview shares no network, because pinning replaces the external ones. */
  isPreview?: boolean | undefined;
}

/** Describes every way into a release's containers. It omits invalid routes instead of throwing. */
export function describeRoutes({ config, project, isPreview }: RouteSource): AppRoutes {
  const containers = containersOf(config, project);
  const running = Object.entries(config.services).filter(([name]) => Object.hasOwn(containers, name));
  const proxied = proxiedPortsOf(config, containers);
  const ports = [
    ...proxied.routes,
    ...running.flatMap(([name, service]) => otherPortsOf(config, name, service)),
  ];
  const isStore = ({ service }: PortRoute) => isPrivateStore(config.services[service]?.image);
  const hostnames = running.flatMap(([, service]) =>
    service.hostname && isOnProxyNetwork(config, service) ? service.hostname.toLowerCase() : [],
  );
  const restrictions = distinctRoutes([
    ...Object.keys(config.services).flatMap((name) => [
      ...siteRestrictionsIn(writtenRoutesOf(config, name, 'CADDYFILE')?.replaceAll('$CONTAINER', name) ?? ''),
      ...(generatedRoutesOf(config)[name]?.restrictions ?? []),
    ]),
    ...proxied.restrictions,
  ]);
  return {
    ...(restrictions.length > 0 && { restrictions }),
    ...(hostnames.length > 0 && { hostnames }),
    sites: distinctRoutes(
      Object.keys(config.services).flatMap((name) => sitesDefinedBy(config, name, containers)),
    ),
    ports: distinctRoutes(ports.map((port) => (isStore(port) ? { ...port, is_database: true } : port))),
    networks: isPreview
      ? []
      : running.flatMap(([name]) => sharedNetworksOf({ config, project }, name, containers)),
  };
}

type Containers = Readonly<Record<string, string>>;

/** Returns the routes of the sites that a service defines. They may lead to other services, or to none. */
export function sitesDefinedBy(config: ProjectModel, service: string, containers: Containers): SiteRoute[] {
  const names = Object.entries(reachableNames({ config, containers })).map(
    ([name, container]) => [name.toLowerCase(), container.toLowerCase()] as const,
  );
  const byContainer = servicesByHostOf(containers);
  const services = new Map([
    ...byContainer,
    ...names.map(([name, each]) => [name, byContainer.get(each) ?? ''] as const),
  ]);
  const read = (text = '') =>
    siteRoutesIn(text.replaceAll('$CONTAINER', containers[service] ?? service), services);
  const routes = generatedRoutesOf(config)[service];
  const generated = [
    ...read(generatedBy050(routes).CADDYFILE),
    ...(routes?.sites ?? []).map((site) => ({ ...site, service, restricted: site.restricted ?? [] })),
  ];
  const isOnHost = config.services[service]?.network_mode === 'host';
  return [
    ...read(writtenRoutesOf(config, service, 'CADDYFILE')),
    ...generated.map((site) => (isOnHost ? { ...site, on_host: true } : site)),
  ];
}

/** Returns the ports of HAProxy. */
function proxiedPortsOf(
  config: ProjectModel,
  containers: Containers,
): { routes: PortRoute[]; restrictions: Restriction[] } {
  const generated = generatedRoutesOf(config);
  const sources = Object.entries(containers).map(([service, ct]) => ({
    ct,
    written: writtenRoutesOf(config, service, 'HAPROXY'),
    generated: generatedBy050(generated[service]).HAPROXY ?? haproxyOfPorts(generated[service]?.ports ?? []),
  }));
  return portRoutesInRelease(sources, {
    services: servicesByHostOf(containers),
    isSpread: (service) => isReachedByPort(config, service),
  });
}

/** Returns the ports that Docker publishes, and those that the settings have closed. */
function otherPortsOf(config: ProjectModel, name: string, service: ProjectService): PortRoute[] {
  // Docker ignores the `ports` of such a service.
  if (service.network_mode === 'host' || service.network_mode === 'none') return [];
  const closed = (summaryOf(config)?.ports ?? [])
    .filter((port) => port.service === name && (port.reach === 'site' || port.reach === 'closed'))
    .map(({ published, target, protocol, reach }) => {
      const [first = 0, last = first] = target.split('-').map(Number);
      const [start = 0] = published.split('-').map(Number);
      return { protocol, published: start, target: first, count: last - first + 1, reach };
    });
  return [...publishedRangesOf(service), ...closed].map((range) => ({
    kind: 'port',
    service: name,
    ...range,
    is_proxied: false,
    is_database: isDatabasePort(range.target),
    is_restricted: false,
  }));
}

/** The app's own proxy network is omitted, because only Caddy shares it. */
function sharedNetworksOf(
  { config, project }: RouteSource,
  service: string,
  containers: Containers,
): NetworkRoute[] {
  const { network_mode: mode, networks } = config.services[service] ?? {};
  const joined = Object.keys(networks ?? {}).flatMap((key) => {
    const { name, external, driver } = config.networks?.[key] ?? {};
    const isShared = external || name === CLUSTER_NETWORK || (driver ?? 'bridge') !== 'bridge';
    return isShared && name !== appNetworkOf(project) ? [name ?? key] : [];
  });
  const isOwnMode =
    !mode ||
    /^(none$|service:)/.test(mode) ||
    Object.values(containers).some((container) => mode === `container:${container}`);
  return [...joined, ...(isOwnMode ? [] : [mode === 'default' ? 'bridge' : mode])].map((name) =>
    name === 'host' ? { kind: 'host-network', name: '', service } : { kind: 'network', name, service },
  );
}
