// Turns a CADDYFILE and a HAPROXY into routes. Outside `render`, only this module may parse them.
import { unlessInvalid } from '../../lib/errors.ts';
import { describeCaddyfile } from '../../render/caddyfile/describe.ts';
import { HOST_UPSTREAM_SUFFIX, withoutHostSuffix } from '../../render/caddyfile/host-upstreams.ts';
import { pathPrefixOf, restrictedPathsOf } from '../../render/caddyfile/restrictions.ts';
import { readHaproxy } from '../../render/haproxy/checks.ts';
import { mergeHaproxy, parseHaproxy } from '../../render/haproxy/definition.ts';
import { describeHaproxy } from '../../render/haproxy/describe.ts';
import type { HaproxyDefinition, ServiceHaproxy } from '../../render/haproxy/sections.ts';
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

interface HaproxyContext {
  services: ServicesByHost;
  /** Whether a service runs on several nodes, and opens its `peer_port` itself. */
  isSpread: (service: string) => boolean;
}

/** The HAPROXY of one service. */
export interface HaproxySource {
  ct: string;
  written: string | undefined;
  /** The entries for the service's `ports`. Version 0.5.0 stored them as text. */
  generated: ServiceHaproxy | string;
}

/** Returns the ports of a release. A handwritten entry can extend a generated one, so they are merged first. */
export function portRoutesInRelease(
  sources: readonly HaproxySource[],
  context: HaproxyContext,
): { routes: PortRoute[]; restrictions: Restriction[] } {
  const parse = (text = '') => unlessInvalid(() => parseHaproxy(text, { isOld: true })) ?? {};
  const parts = sources.flatMap(({ ct, written, generated }) => [
    { ct, isGenerated: false, part: parse(written) },
    { ct, isGenerated: true, part: typeof generated === 'string' ? parse(generated) : generated },
  ]);
  const entries = new Set(parts.flatMap(({ isGenerated, part }) => (isGenerated ? Object.keys(part) : [])));
  const definition = unlessInvalid(() => mergeHaproxy(parts, { isOld: true })) ?? {};
  return {
    routes: portRoutesIn(definition, context, (entry) => entries.has(entry)),
    restrictions: describeHaproxy(definition).flatMap(({ entry, restrictions }) =>
      restrictions.map((line) => restrictionAt(`:${entry}`, line.trim().split(/\s+/))),
    ),
  };
}

/** Returns the ports in a record's `haproxy`, which does not mark the entries that covey has generated. */
export function portRoutesInRecord(
  haproxy: unknown,
  hasSettings: boolean,
  context: HaproxyContext,
): PortRoute[] {
  const definition = unlessInvalid(() => readHaproxy(haproxy)) ?? {};
  return portRoutesIn(definition, context, (entry) => hasSettings && hasGeneratedForm(definition, entry));
}

/** @param isGenerated whether covey has generated an entry for a port in `ports` */
function portRoutesIn(
  definition: HaproxyDefinition,
  context: HaproxyContext,
  isGenerated: (entry: string) => boolean,
): PortRoute[] {
  return describeHaproxy(definition).map(({ entry, first, last, isLoopback, backend, restrictions }) => {
    const service = context.services.get(backend.ct?.toLowerCase() ?? '') ?? '';
    return {
      kind: isGenerated(entry) ? 'port' : 'haproxy',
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

/** Whether an entry has the name, the `bind` and the backend that covey generates for a port. */
function hasGeneratedForm(definition: HaproxyDefinition, entry: string): boolean {
  const { frontend, backends = [] } = definition[entry] ?? {};
  return backends.some(
    ({ name, peer_port: port }) =>
      name === entry && entry.endsWith(`-port-${port}`) && frontend?.bind.includes(`*:${port}`),
  );
}
