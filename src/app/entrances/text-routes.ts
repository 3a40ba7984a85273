// Turns a CADDYFILE and a HAPROXY into data. Outside `render`, only this directory may read them.
import { domainsOfSiteAddresses, urlsOfSiteAddresses } from '../../render/caddyfile/address.ts';
import { describeCaddyfile } from '../../render/caddyfile/describe.ts';
import { HOST_UPSTREAM_SUFFIX, withoutHostSuffix } from '../../render/caddyfile/host-upstreams.ts';
import { pathPrefixOf, restrictedPathsOf } from '../../render/caddyfile/restrictions.ts';
import { describeHaproxy } from '../../render/haproxy/describe.ts';
import type { HaproxyDefinition } from '../../render/haproxy/sections.ts';
import { isDatabasePort } from '../settings/routes/known-images.ts';
import { distinctRoutes, type PortRoute, type Restriction, restrictionAt, type SiteRoute } from './routes.ts';

/** Maps each name by which a proxy can refer to a container of the app to its service. Keys are lower case. */
export type ServicesByHost = ReadonlyMap<string, string>;

/** @param containers service -> container */
export const servicesByHostOf = (containers: Readonly<Record<string, string>>): ServicesByHost =>
  new Map(Object.entries(containers).map(([service, name]) => [name.toLowerCase(), service]));

/** Returns the routes of a CADDYFILE in which `$CONTAINER` has been replaced. */
export function siteRoutesIn(caddyfile: string, services: ServicesByHost): SiteRoute[] {
  return describeCaddyfile(caddyfile).flatMap(({ served, proxies, restrictions }) => {
    const own = proxies.flat().flatMap(({ host, port, protocol, serverName, isFallback }) => {
      const service = services.get(withoutHostSuffix(host));
      if (service === undefined) return [];
      return {
        service,
        port,
        ...(protocol !== 'http' && { protocol }),
        ...(serverName && { server_name: serverName }),
        ...(host.endsWith(HOST_UPSTREAM_SUFFIX) && { on_host: true }),
        ...(isFallback && { is_fallback: true }),
      };
    });
    const upstreams = own.length > 0 ? distinctRoutes(own) : [{ service: '', port: 0 }];
    return served.flatMap(({ host, path = '' }) =>
      upstreams.map((each) => ({
        host,
        path: pathPrefixOf(path),
        ...each,
        restricted: restrictedPathsOf(restrictions),
      })),
    );
  });
}

export const siteRestrictionsIn = (caddyfile: string): Restriction[] =>
  describeCaddyfile(caddyfile).flatMap(({ served, restrictions }) =>
    served.flatMap(({ host }) =>
      restrictions.map(({ path, words }) => restrictionAt(`${host}${path}`, words)),
    ),
  );

export const portRestrictionsIn = (definition: HaproxyDefinition): Restriction[] =>
  describeHaproxy(definition).flatMap(({ entry, restrictions }) =>
    restrictions.map((line) => restrictionAt(`:${entry}`, line.trim().split(/\s+/))),
  );

/** Returns the names among `hosts` to which a CADDYFILE sends requests through a network of containers. */
export function upstreamHostsIn(caddyfile: string, hosts: readonly string[]): string[] {
  const named = new Set(
    describeCaddyfile(caddyfile).flatMap(({ proxies }) => proxies.flat().map(({ host }) => host)),
  );
  return hosts.filter((host) => named.has(host.toLowerCase()));
}

const addressesIn = (caddyfile: string) =>
  distinctRoutes(describeCaddyfile(caddyfile).flatMap(({ addresses }) => addresses));

/** Returns no hosts for an invalid text, which the validation of the release reports. */
export const siteHostsIn = (caddyfile: string): string[] => [
  ...new Set(addressesIn(caddyfile).map(({ host }) => host)),
];

/** Returns the `urls` and the `domains` of a release. */
export function siteAddressesIn(caddyfile: string): { urls: string[]; domains: string[] } {
  const addresses = addressesIn(caddyfile);
  return { urls: urlsOfSiteAddresses(addresses), domains: domainsOfSiteAddresses(addresses) };
}

/** Whether a CADDYFILE has sites, and none of them needs a container. */
export function isStandaloneCaddyfile(caddyfile: string): boolean {
  const sites = describeCaddyfile(caddyfile);
  return sites.length > 0 && sites.every(({ isStandalone }) => isStandalone);
}

interface HaproxyContext {
  services: ServicesByHost;
  /** Whether covey has generated an entry for a port in `ports`. */
  isGenerated: (entry: string) => boolean;
  /** Whether a service runs on several nodes, and opens its `peer_port` itself. */
  isSpread: (service: string) => boolean;
}

export function portRoutesIn(definition: HaproxyDefinition, context: HaproxyContext): PortRoute[] {
  return describeHaproxy(definition).map(({ entry, first, last, isLoopback, backend, restrictions }) => {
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
      is_restricted: restrictions.length > 0,
      entry,
      ...(backend.peer_port !== undefined && { peer_port: backend.peer_port }),
    };
  });
}
