/**
 * Follows the name of a container on the host network in an upstream. No DNS server resolves the
 * result: `proxy/caddy/host-network.ts` makes Caddy dial the node instead. A tenant or a preview cannot
 * use such an upstream, because it is not the name of one of their containers.
 */
export const HOST_UPSTREAM_SUFFIX = '.host.covey';

/** Returns the container's name if the host has that suffix, and otherwise the host. */
export const withoutHostSuffix = (host: string): string =>
  host.endsWith(HOST_UPSTREAM_SUFFIX) ? host.slice(0, -HOST_UPSTREAM_SUFFIX.length) : host;
