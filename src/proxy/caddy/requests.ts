import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { STREAM_DOT } from '../../render/caddyfile/streams.ts';
import type { Answer } from './admin.ts';
import { SHARED_DIAL } from './shared.ts';

/** Where Caddy's admin API tells of them. */
export const UPSTREAMS = '/reverse_proxy/upstreams';

/** What Caddy has sent on to a host and not answered to the end. */
export interface Requests {
  /** In lower case; undefined where Caddy does not tell which one. */
  host: string | undefined;
  /**
   * Whether it is streams (`render/caddyfile/streams.ts`), all others, or both together, which may
   * be told apart besides.
   */
  kind: 'requests' | 'streams' | 'both';
  count: number;
}

const upstreams = z.array(z.object({ address: z.string(), num_requests: z.number() }));

/** The host as it is configured, while the variable may stand for either. */
const VARIABLE = `{http.vars.${STREAM_DOT}}`;

/**
 * What it answers to `UPSTREAMS`. Of upstreams that a configuration before has dialled, and of
 * streams apart, Caddy tells since 2.11.2.
 * @throws CoveyError `unavailable` where it is something else
 */
export function requestsIn({ body }: Answer): Requests[] {
  try {
    const told = upstreams.parse(JSON.parse(body));
    const hosts = told.filter(({ address }) => address !== SHARED_DIAL).map(requestsOf);
    // Proxies that apps have in common it counts together, and each of their requests by its host
    // besides, if it tells of that.
    const sum = (all: readonly { num_requests: number }[]) =>
      all.reduce((total, { num_requests: count }) => total + count, 0);
    const shared = sum(told.filter(({ address }) => address === SHARED_DIAL));
    const unknown = shared - sum(told.filter(({ address }) => !address.includes('{')));
    return unknown > 0 ? [...hosts, { host: undefined, kind: 'requests', count: unknown }] : hosts;
  } catch (cause) {
    throw new CoveyError('unavailable', 'Caddy did not return a valid list of in-flight requests.', {
      cause,
      hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
    });
  }
}

function requestsOf({ address, num_requests: count }: z.output<typeof upstreams>[number]): Requests {
  const host = address.slice(0, address.lastIndexOf(':')).toLowerCase();
  if (host.endsWith(VARIABLE)) return { host: host.slice(0, -VARIABLE.length), kind: 'both', count };
  if (host.endsWith('.')) return { host: host.slice(0, -1), kind: 'streams', count };
  return { host, kind: 'requests', count };
}
