// Caddy reaches a container on the host network at the node's address on Caddy's own network. It
// counts requests by the address that it dials, and a drain needs them by container and without
// streams. The address therefore has the container's name as its IPv6 zone, which Go ignores for an
// IPv4-mapped address: `[::ffff:172.18.0.1%shop-web-1]:8123`.
import { isJsonObject } from '../../lib/json.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { HOST_UPSTREAM_SUFFIX } from '../../render/caddyfile/host-upstreams.ts';
import { STREAM_PLACEHOLDER } from '../../render/caddyfile/streams.ts';
import type { CaddyConfig } from './config-schema.ts';

const HOST_DIAL = new RegExp(
  `^([\\w.-]+)${HOST_UPSTREAM_SUFFIX.replaceAll('.', '[.]')}(${STREAM_PLACEHOLDER.source})?:(\\d+)$`,
);

const mentionsHostUpstream = memoizeByObject((route: object) =>
  JSON.stringify(route).includes(HOST_UPSTREAM_SUFFIX),
);

function withNodeDials(value: unknown, address: string): unknown {
  if (Array.isArray(value)) return value.map((each) => withNodeDials(each, address));
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value).map(([key, each]) =>
    key === 'dial' && typeof each === 'string'
      ? [key, each.replace(HOST_DIAL, `[::ffff:${address}%$1$2]:$3`)]
      : [key, withNodeDials(each, address)],
  );
  return Object.fromEntries(entries);
}

/**
 * Returns the configuration with the node's address in the upstreams that are on the host network.
 * @param findNodeAddress is called only if there are any. Without an address, they stay unreachable.
 */
export async function resolveHostUpstreams(
  config: CaddyConfig,
  findNodeAddress: () => Promise<string | undefined>,
): Promise<CaddyConfig> {
  const servers = Object.entries(config.apps?.http?.servers ?? {});
  if (!servers.some(([, { routes }]) => routes.some((route) => mentionsHostUpstream(route)))) return config;
  const address = await findNodeAddress();
  if (address === undefined) return config;
  const resolve = (route: object) => (mentionsHostUpstream(route) ? withNodeDials(route, address) : route);
  const resolved = servers.map(([name, server]) => [name, { ...server, routes: server.routes.map(resolve) }]);
  const http = { ...config.apps?.http, servers: Object.fromEntries(resolved) };
  return { ...config, apps: { ...config.apps, http } };
}

/** Returns the container's name if a dialed host is the node's address for it, and otherwise the host. */
export const withoutNodeAddress = (host: string): string => host.replace(/^\[::ffff:[\d.]+%(.+)\]$/, '$1');
