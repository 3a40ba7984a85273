import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { STREAM_PLACEHOLDER } from '../../render/caddyfile/streams.ts';
import type { CaddyAdminResponse } from './admin.ts';
import { withoutNodeAddress } from './host-network.ts';
import { SHARED_DIAL } from './shared.ts';

/** The admin API path that reports in-flight requests. */
export const CADDY_UPSTREAMS_PATH = '/reverse_proxy/upstreams';

/** The requests that Caddy has sent to a host and not finished responding to. */
export interface UpstreamRequests {
  /** The host in lower case, or undefined if Caddy does not report it. */
  host: string | undefined;
  /**
   * Whether the count covers streams (`render/caddyfile/streams.ts`), other requests, or both.
   * Requests counted as `both` may also be listed separately.
   */
  kind: 'requests' | 'streams' | 'both';
  count: number;
}

const upstreams = z.array(z.object({ address: z.string(), num_requests: z.number() }));

/**
 * Parses the response to `CADDY_UPSTREAMS_PATH`. Caddy reports the upstreams of previous
 * configurations, and streams separately, only since 2.11.2.
 * @throws CoveyError `unavailable` if the response is invalid
 */
export function parseUpstreamRequests({ body }: CaddyAdminResponse): UpstreamRequests[] {
  try {
    const reported = upstreams.parse(JSON.parse(body));
    const hosts = reported.filter(({ address }) => address !== SHARED_DIAL).map(requestsOf);
    // Caddy reports one total for the shared proxies. Newer versions also count each of those
    // requests under its host.
    const sum = (all: readonly { num_requests: number }[]) =>
      all.reduce((total, { num_requests: count }) => total + count, 0);
    const shared = sum(reported.filter(({ address }) => address === SHARED_DIAL));
    const unknown = shared - sum(reported.filter(({ address }) => !address.includes('{')));
    return unknown > 0 ? [...hosts, { host: undefined, kind: 'requests', count: unknown }] : hosts;
  } catch (cause) {
    throw new CoveyError('unavailable', 'Caddy did not return a valid list of in-flight requests.', {
      cause,
      hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
    });
  }
}

function requestsOf({ address, num_requests: count }: z.output<typeof upstreams>[number]): UpstreamRequests {
  const host = withoutNodeAddress(address.slice(0, address.lastIndexOf(':'))).toLowerCase();
  if (STREAM_PLACEHOLDER.test(host))
    return { host: host.replace(STREAM_PLACEHOLDER, ''), kind: 'both', count };
  if (host.endsWith('.')) return { host: host.slice(0, -1), kind: 'streams', count };
  return { host, kind: 'requests', count };
}
