// Turns a CADDYFILE and a HAPROXY into routes. No other module outside `render` and `proxy` reads them.
import { describeCaddyfile } from '../../render/caddyfile/describe.ts';
import { withoutHostSuffix } from '../../render/caddyfile/host-upstreams.ts';
import { pathPrefixOf } from '../../render/caddyfile/restrictions.ts';
import { describeHaproxy } from '../../render/haproxy/describe.ts';
import type { HaproxyDefinition } from '../../render/haproxy/sections.ts';
import { isDatabasePort } from '../settings/routes/known-images.ts';
import type { PortRoute, SiteRoute } from './routes.ts';

/** Maps each name by which a proxy can refer to a container of the app to its service. Keys are lower case. */
export type ServicesByHost = ReadonlyMap<string, string>;

/** @param containers service -> container */
export const servicesByHostOf = (containers: Readonly<Record<string, string>>): ServicesByHost =>
  new Map([
    ...Object.keys(containers).map((service) => [service.toLowerCase(), service] as const),
    ...Object.entries(containers).map(([service, name]) => [name.toLowerCase(), service] as const),
  ]);

/** Returns the routes of a CADDYFILE in which `$CONTAINER` has been replaced. */
export function siteRoutesIn(caddyfile: string, services: ServicesByHost): SiteRoute[] {
  return describeCaddyfile(caddyfile).flatMap(({ addresses, upstreams, restricted }) => {
    const own = upstreams.flatMap(({ host, port }) => {
      const service = services.get(withoutHostSuffix(host));
      return service === undefined ? [] : [{ service, port }];
    });
    return addresses.flatMap(({ host, path = '' }) =>
      (own.length > 0 ? own : [{ service: '', port: 0 }]).map((upstream) => ({
        host,
        path: pathPrefixOf(path),
        ...upstream,
        restricted: [...restricted],
      })),
    );
  });
}

interface HaproxyContext {
  services: ServicesByHost;
  /** Whether covey has generated an entry for a port in `ports`. */
  isGenerated: (entry: string) => boolean;
  /** Whether a service runs on several nodes, and opens its `peer_port` itself. */
  isSpread: (service: string) => boolean;
}

export function portRoutesIn(definition: HaproxyDefinition, context: HaproxyContext): PortRoute[] {
  return describeHaproxy(definition).map(({ entry, first, last, isLoopback, backend, isRestricted }) => {
    const service = context.services.get(backend.ct?.toLowerCase() ?? '') ?? '';
    return {
      kind: context.isGenerated(entry) ? 'port' : 'haproxy',
      service,
      protocol: 'tcp',
      published: first,
      target: backend.port,
      count: last - first + 1,
      ...(last > first && { has_one_target: true }),
      reach: isLoopback ? 'loopback' : 'every-node',
      is_proxied: first !== 0 && !context.isSpread(service),
      is_database: isDatabasePort(backend.port),
      is_restricted: isRestricted,
      entry,
      ...(backend.peer_port !== undefined && { peer_port: backend.peer_port }),
    };
  });
}

/** Removes repeated routes, such as those of `http://HOST` and `https://HOST`. */
export const distinctRoutes = <Route>(routes: readonly Route[]): Route[] => [
  ...new Map(routes.map((route) => [JSON.stringify(route), route])).values(),
];
