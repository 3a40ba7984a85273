import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { isJsonObject } from '../../lib/json.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { RELAY_VARIABLE } from '../../render/caddy.ts';
import type { BlockedNetworks } from '../../render/traffic.ts';
import type { CaddyAdminResponse } from './admin.ts';
import { type CaddyConfig, caddyConfigSchema } from './config-schema.ts';
import { entryRoute } from './entry-route.ts';
import { type HoldRoutePaths, namedHoldRoutes, namedRelayRoute, repeatRoute } from './hold-routes.ts';
import { withMisdirectedRoutes } from './misdirected.ts';
import { withPermissionServer } from './permission.ts';
import { hasProtectionMarker, withUncheckedRequestErrors } from './protection.ts';
import { type SocketSlot, socketInSlot, socketSlotOf } from './sockets.ts';
import { blockRoutes } from './traffic.ts';
import { trustSettings } from './trusted-proxies.ts';
import { withUnreachablePage } from './unreachable.ts';
import { DEFAULT_UPSTREAM_POOL, SINGLE_UPSTREAM_DIAL_TIMEOUT } from './upstream-defaults.ts';
import { withExactHostsFirst, withOwnTlsForExactHosts } from './wildcards.ts';
import { withWriteLog } from './write-log.ts';

/** The response of `/adapt`, ignoring its `warnings`. */
const adaptation = z.object({ result: caddyConfigSchema });

/**
 * Parses the response of `/adapt`.
 * @throws CoveyError `unavailable` if it contains no valid configuration
 */
export function parseAdaptResponse({ body }: CaddyAdminResponse): CaddyConfig {
  try {
    return adaptation.parse(completeProxies(JSON.parse(body))).result;
  } catch (cause) {
    throw new CoveyError('unavailable', 'Caddy did not return a valid configuration for the Caddyfile.', {
      cause,
      hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
    });
  }
}

/** Applies `completeProxy` to every reverse proxy in a JSON value. */
function completeProxies(value: unknown): unknown {
  if (!isObject(value)) return value;
  for (const key in value) value[key] = completeProxies(value[key]);
  return isProxy(value) ? completeProxy(value) : value;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/** A `reverse_proxy` handler. */
interface Proxy {
  readonly upstreams?: readonly unknown[];
  readonly transport?: { readonly protocol?: unknown };
  readonly load_balancing?: { readonly retries?: unknown; readonly retry_match?: unknown };
  readonly health_checks?: { readonly passive?: object };
  readonly [key: string]: unknown;
}

const isProxy = (value: Record<string, unknown>): value is Proxy => value.handler === 'reverse_proxy';

/**
 * Makes a proxy's default transport explicit. Caddy closes an explicit transport with its
 * configuration, but keeps the idle connections of the default one for two minutes, and a drain
 * waits for them. A Caddyfile cannot specify this, because the adapter omits default values.
 * Options that the transport does not set get covey's defaults.
 */
function completeProxy({ transport: declared = { protocol: 'http' }, ...proxy }: Proxy): object {
  const hasOneAttempt = proxy.upstreams?.length === 1 && proxy.load_balancing === undefined;
  const isBuiltIn = declared.protocol === 'http' || declared.protocol === 'fastcgi';
  const transport = {
    ...(hasOneAttempt && isBuiltIn && { dial_timeout: SINGLE_UPSTREAM_DIAL_TIMEOUT }),
    ...declared,
  };
  if (transport.protocol !== 'http') return { ...proxy, transport };
  const pooled = { keep_alive: DEFAULT_UPSTREAM_POOL, ...transport };
  const explicit = { ...proxy, transport: pooled };
  const limitsRetries = isDeepStrictEqual(proxy.load_balancing?.retry_match, MATCH_NO_REQUEST);
  return limitsRetries ? withSafeRetry(explicit) : explicit;
}

/** An `lb_retry_match` that matches no request (`render/caddyfile/transform.ts`). */
const MATCH_NO_REQUEST = [{ not: [{ path: ['*'] }] }];

/**
 * Makes all requests skip an upstream that has just failed. Random selection could otherwise pick
 * it on every retry.
 */
const SKIP_FAILED_UPSTREAM = { fail_duration: '250ms', max_fails: 1 };

/**
 * Rewrites a proxy so that it retries only requests that no upstream has accepted. Caddy cannot
 * distinguish them: if a request crashes a process over a keep-alive connection, Caddy resends it
 * to the same upstream and gets a dial error, as if it had never been accepted. The request would
 * then crash one upstream after another. Here it reaches at most one more, because the retry uses a
 * new connection, on which a dial error is reliable.
 */
function withSafeRetry(proxy: Proxy & Required<Pick<Proxy, 'transport'>>): object {
  const { load_balancing: balancing, transport, ...others } = proxy;
  const { retries: _, retry_match: __, ...chosen } = balancing ?? {};
  const first = { ...others, transport, load_balancing: chosen };
  const next = {
    ...proxy,
    transport: { ...transport, keep_alive: { enabled: false } },
    // Caddy counts failures across all proxies, so the site's own settings must apply here too.
    health_checks: { passive: { ...SKIP_FAILED_UPSTREAM, ...proxy.health_checks?.passive } },
  };
  const isDialError = { vars_regexp: { '{http.error.message}': { pattern: '^dial ' } } };
  const failed = {
    handler: 'error',
    error: '{http.error.message}',
    status_code: '{http.error.status_code}',
  };
  return {
    handler: 'subroute',
    routes: [{ handle: [first] }],
    errors: { routes: [{ match: [isDialError], handle: [next], terminal: true }, { handle: [failed] }] },
  };
}

/**
 * The admin API paths of the listen addresses of the first two servers, as the Caddyfile adapter
 * names them. The redirect server always exists, and only the loopback server for ACME challenges
 * (`render/caddy.ts`) can precede it.
 */
export const CADDY_LISTEN_PATHS = ['srv0', 'srv1'].map((name) => `/config/apps/http/servers/${name}/listen`);

const listenAddresses = z
  .array(z.string())
  .nullable()
  .transform((value) => value ?? []);

/** Returns the slot in a response to one of `CADDY_LISTEN_PATHS`, or undefined if it has none. */
export function parseListenSlot({ status, body }: CaddyAdminResponse): SocketSlot | undefined {
  if (status >= 300) return undefined; // the server does not exist
  return listenAddresses.parse(JSON.parse(body)).flatMap((address) => socketSlotOf(address) ?? [])[0];
}

/** Returns the listen addresses of all servers. */
export function caddyListenAddresses({ apps }: CaddyConfig): string[] {
  return Object.values(apps?.http?.servers ?? {}).flatMap(({ listen }) => listen);
}

/**
 * When Caddy compresses a response, it appends the encoding to the ETag, but it strips that suffix
 * only from `If-None-Match`. Strip it from `If-Match` too, or the app would reject a conditional
 * write because of an unknown ETag.
 */
const stripEtagEncoding = {
  match: [{ header: { 'If-Match': ['*'] } }],
  handle: [
    {
      handler: 'headers',
      request: { replace: { 'If-Match': [{ search_regexp: '-(?:gzip|zstd|br)"', replace: '"' }] } },
    },
  ],
};

const traitsOf = memoizeByObject((route: object) => {
  const text = JSON.stringify(route);
  return {
    compresses: text.includes('"handler":"encode"'),
    namesSocket: text.includes('.sock"'),
    relays: text.includes(RELAY_VARIABLE),
    isProtected: hasProtectionMarker(text),
  };
});

/** Redirects proxies that dial one of the configuration's own listen addresses to the same slot. */
function withSelfDialsInSlot(
  routes: readonly object[],
  listen: readonly string[],
  slot: SocketSlot,
): object[] {
  const own = new Set(listen.map((address) => address.replace(/\|\d+$/, '')));
  const moved = (key: string, value: unknown) =>
    key === 'dial' && typeof value === 'string' && own.has(value) ? socketInSlot(value, slot) : value;
  return routes.map((each) => (traitsOf(each).namesSocket ? JSON.parse(JSON.stringify(each), moved) : each));
}

/** The options for `prepareCaddyConfig`. */
export interface CaddyLoadOptions {
  slot: SocketSlot;
  /** How long replaced servers stay up, in milliseconds. */
  delay: number;
  /** The TLS socket, as the Caddyfile names it. */
  https: string;
  asides: HoldRoutePaths;
  /**
   * True if this Caddy version aborts transfers that pause for a minute, unless that is disabled
   * (`IDLE_LIMITS_PROBE`).
   */
  hasIdleLimits?: boolean;
  /** The addresses and networks that are trusted to report the client's address. */
  trusted?: readonly string[];
  /** The clients that no site serves. */
  blocked?: readonly BlockedNetworks[];
}

/**
 * A Caddyfile that detects whether Caddy aborts a paused upload or download (2.11.9 does, 2.11.4
 * does not). Versions that do not abort them reject these options.
 */
export const IDLE_LIMITS_PROBE = `{
	servers {
		timeouts {
			read_body_idle 1m
			write_idle 1m
		}
	}
}
`;

/**
 * The client and the app decide how long a transfer may pause. Zero would select Caddy's default.
 */
const noIdleLimits = { read_idle_timeout: -1, write_idle_timeout: -1 };

/**
 * Returns the configuration as it is loaded: on the sockets of a slot, with a shutdown delay for
 * replaced servers, and with the routes for request holding.
 */
export function prepareCaddyConfig(
  original: CaddyConfig,
  {
    slot,
    delay,
    https,
    asides: holdPaths,
    hasIdleLimits = false,
    trusted = [],
    blocked = [],
  }: CaddyLoadOptions,
): CaddyConfig {
  const isTlsServer = ({ listen }: { listen: readonly string[] }) =>
    listen.some((address) => address.includes(basename(https)));
  const adapted = withOwnTlsForExactHosts(original, isTlsServer);
  const http = adapted.apps?.http;
  if (http === undefined) return adapted;
  const own = caddyListenAddresses(adapted);
  const { tls: tlsServers = [], plain: plainServers = [] } = Object.groupBy(
    Object.values(http.servers),
    (server) => (isTlsServer(server) ? 'tls' : 'plain'),
  );
  const sites = {
    https: tlsServers.flatMap(({ routes }) => routes),
    http: plainServers.flatMap(({ routes }) => routes),
  };
  const servers = Object.entries(http.servers).map(([name, server]) => {
    const scheme = isTlsServer(server) ? 'https' : 'http';
    const trust = trustSettings(trusted, { scheme, sites, run: holdPaths.run });
    const routes = withExactHostsFirst(withSelfDialsInSlot(server.routes, own, slot), scheme);
    const hasProtectedSites = server.routes.some((each) => traitsOf(each).isProtected);
    const siteErrors = withUnreachablePage(server.errors, repeatRoute(scheme, holdPaths));
    const errors = hasProtectedSites ? withUncheckedRequestErrors(siteErrors) : siteErrors;
    const named_routes = {
      ...server.named_routes,
      ...namedHoldRoutes(scheme, holdPaths, hasProtectedSites),
      ...(server.routes.some((each) => traitsOf(each).relays) && namedRelayRoute(scheme, holdPaths)),
    };
    const routing = scheme === 'https' ? withMisdirectedRoutes({ ...server, routes }) : { routes };
    const listen = server.listen.map((address) => socketInSlot(address, slot));
    const limits = hasIdleLimits ? noIdleLimits : {};
    const all = [
      entryRoute,
      ...blockRoutes(blocked),
      ...trust.routes,
      ...(server.routes.some((each) => traitsOf(each).compresses) ? [stripEtagEncoding] : []),
      ...routing.routes,
    ];
    const logs = withoutRepeatedLoggers(server.logs);
    return [
      name,
      {
        ...server,
        ...logs,
        ...limits,
        ...trust.server,
        ...routing,
        errors,
        listen,
        routes: all,
        named_routes,
      },
    ];
  });
  const moved = { ...http, shutdown_delay: `${delay}ms`, servers: Object.fromEntries(servers) };
  const logged = withWriteLog({ ...adapted, apps: { ...adapted.apps, http: moved } }, holdPaths.run);
  return withPermissionServer(logged, holdPaths.run);
}

/**
 * Returns a server's `logs` with each logger listed once per host, or undefined if that is already
 * so. Caddy lists a logger once for each block of a host, and would log each request that often.
 */
function withoutRepeatedLoggers(logs: unknown): { logs: object } | undefined {
  if (!isJsonObject(logs) || !isJsonObject(logs.logger_names)) return undefined;
  const changed: Record<string, unknown[]> = {};
  for (const host in logs.logger_names) {
    const names = logs.logger_names[host];
    if (Array.isArray(names) && names.length > 1 && new Set(names).size < names.length)
      changed[host] = [...new Set(names)];
  }
  if (Object.keys(changed).length === 0) return undefined;
  return { logs: { ...logs, logger_names: { ...logs.logger_names, ...changed } } };
}
