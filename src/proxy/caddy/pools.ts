import { createHash } from 'node:crypto';
import { isJsonObject, type JsonObject, objectsIn } from '../../lib/json.ts';
import { UPSTREAM_VARIABLE } from '../../render/caddy.ts';
import { STREAM_PLACEHOLDER, STREAM_VARIABLES } from '../../render/caddyfile/streams.ts';
import type { ConditionalRoute } from './conditional-route.ts';
import { withoutNodeAddress } from './host-network.ts';
import { extractSharedRoutes } from './shared.ts';

/** The idle connections of one reverse proxy. */
export interface ConnectionPool {
  /** The named route that contains the proxy. */
  route: string;
  /** The upstream addresses among which the proxy chooses. They may have a `STREAM_PLACEHOLDER`. */
  dials: readonly string[];
}

/** Like `extractSharedRoutes`, but every proxy with idle connections is in a named route. */
export function extractNamedRoutes(original: object): {
  route: unknown;
  named: Readonly<Record<string, JsonObject>>;
  pools: ConnectionPool[];
} {
  const shared = extractSharedRoutes(original);
  const named = { ...shared.named };
  const pools: ConnectionPool[] = [];
  const sharedRoutes = Object.keys(named).filter((name) =>
    objectsIn(named[name]?.handle).some(hasClosablePool),
  );
  const visit = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(visit);
    if (!isJsonObject(value)) return value;
    const dial = value.handler === 'vars' ? value[UPSTREAM_VARIABLE] : undefined;
    if (typeof dial === 'string') pools.push(...sharedRoutes.map((route) => ({ route, dials: [dial] })));
    const handler = Object.fromEntries(Object.entries(value).map(([key, each]) => [key, visit(each)]));
    if (!hasClosablePool(handler)) return handler;
    // The proxy may have state, so its name must be unique to its place in this site.
    const digest = createHash('sha256').update(JSON.stringify(original)).digest('hex');
    const name = `covey-${digest.slice(0, 12)}-${pools.length}`;
    named[name] = { handle: [handler] };
    pools.push({ route: name, dials: objectsIn(handler.upstreams).map((upstream) => String(upstream.dial)) });
    return { handler: 'invoke', name };
  };
  return { route: visit(shared.route), named, pools };
}

/** A rewrite would repair the closing request, and a health check would count it as a failure. */
function hasClosablePool({ handler, transport, rewrite, health_checks: checks }: JsonObject): boolean {
  const pool = handler === 'reverse_proxy' && isJsonObject(transport) ? transport.keep_alive : undefined;
  return isJsonObject(pool) && pool.enabled !== false && rewrite === undefined && checks === undefined;
}

/** The request with which the peer closes the idle connections of one proxy to one upstream. */
export const CLOSING_REQUEST = {
  method: 'CLOSE-IDLE',
  /** The status once the connections are closed. */
  status: 204,
  headers: { route: 'Covey-Route', dial: 'Covey-Dial', dot: 'Covey-Dot' },
} as const;

const CLOSING_ROUTE = 'covey-close-idle';

/** The route of a server that receives `CLOSING_REQUEST`. */
export const closingEntryRoute: ConditionalRoute = {
  match: [{ method: [CLOSING_REQUEST.method] }],
  handle: [{ handler: 'invoke', name: CLOSING_ROUTE }],
};

/**
 * Returns the named route that closes idle connections, for which Caddy has no API. It gives the
 * proxy a request that Go refuses to write. Go then closes the connection and tries the next idle
 * one, until a new connection has failed too. The upstream receives no data.
 * @param routes the named routes of the server's pools
 */
export function namedClosingRoute(routes: ReadonlySet<string>): Readonly<Record<string, JsonObject>> {
  const { headers, status } = CLOSING_REQUEST;
  const header = (name: string) => `{http.request.header.${name}}`;
  const variables = {
    handler: 'vars',
    log_skip: true,
    [UPSTREAM_VARIABLE]: header(headers.dial),
    ...Object.fromEntries(STREAM_VARIABLES.map((name) => [name, header(headers.dot)])),
  };
  const done = { handle: [{ handler: 'static_response', status_code: status }], terminal: true };
  const closing = {
    handler: 'subroute',
    routes: [
      { handle: [variables, { handler: 'rewrite', uri: '/?\u0001' }] },
      ...[...routes].map((name) => ({
        match: [{ header: { [headers.route]: [name] } }],
        handle: [{ handler: 'invoke', name }],
      })),
      done,
    ],
    errors: { routes: [done] },
  };
  // A connection through HAProxy has the client's address. Only the peer's has none.
  return { [CLOSING_ROUTE]: { match: [{ vars: { '{http.request.remote}': ['@'] } }], handle: [closing] } };
}

/** Returns the host of an upstream address, in lower case. */
export const hostOfDial = (dial: string): string =>
  withoutNodeAddress(dial.replace(STREAM_PLACEHOLDER, '').replace(/:\d+$/, '')).toLowerCase();
