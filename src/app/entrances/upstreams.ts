import { z } from 'zod';
import { namesOnlyAsUpstreams } from '../../render/caddyfile/transform.ts';
import { type RoutedRecord, routesOf } from './record-routes.ts';

/** A container port to which an app's sites send requests. */
export const upstreamSchema = z.object({
  container: z.string(),
  port: z.int(),
  /** True for plain HTTP/1.1. */
  http: z.boolean(),
  /** Set for HTTP in another form. With neither field, the port is only known to accept connections. */
  protocol: z.enum(['https', 'h2c']).optional(),
  /** The name that the site uses in its TLS handshake, if it is fixed. */
  serverName: z.string().optional(),
  /** Set if the container is on the host network, so that the port is one of the node. */
  onHost: z.boolean().optional(),
});

export type Upstream = z.output<typeof upstreamSchema>;

/**
 * Returns the app's containers that its sites send requests to, in order, each port once. It omits
 * fallbacks, on which the containers need not listen.
 * @param services limits the result to the containers of these services
 */
export function upstreamsOf(record: RoutedRecord, services?: readonly string[]): Upstream[] {
  const sites = routesOf(record).sites.filter(
    ({ service, is_fallback }) => service !== '' && !is_fallback && (services?.includes(service) ?? true),
  );
  const byPort = Map.groupBy(sites, ({ service, port }) => `${service}:${port}`);
  return [...byPort.values()].flatMap((same) =>
    same.slice(0, 1).map(({ service, port, protocol, server_name: serverName, on_host: onHost }) => ({
      container: record.ct[service] ?? service,
      port,
      http: protocol === undefined,
      ...(protocol && protocol !== 'other' && { protocol }),
      ...(serverName && { serverName }),
      ...(onHost && { onHost }),
    })),
  );
}

/**
 * Whether the upstreams of these services can be replaced without any visible effect. They must use plain
 * HTTP, which ignores the upstream's host name, and the CADDYFILE must not name the containers elsewhere.
 */
export function canReplaceUpstreams(record: RoutedRecord, services: readonly string[]): boolean {
  const containers = services.flatMap((service) => record.ct[service] ?? []);
  return (
    upstreamsOf(record, services).every(({ http }) => http) &&
    namesOnlyAsUpstreams(record.caddyfile, containers)
  );
}
