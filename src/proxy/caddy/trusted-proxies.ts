import { isJsonObject, type JsonObject } from '../../lib/json.ts';
import { localCaddySocket } from '../../render/haproxy/hold.ts';
import { RELAY_HOST_SUFFIX } from '../../render/haproxy/shared-hosts.ts';
import {
  RETRY_UNTIL_HAPROXY_LISTENS,
  SERVE_MAINTENANCE_PAGE,
  stripForwardingHeaders,
} from './hold-routes.ts';
import { markOffloaded, OFFLOAD_SERVER_NAME } from './offloaded.ts';
import { listedExactHosts } from './wildcards.ts';

/** One of Caddy's servers, and its surroundings. */
interface ServerContext {
  scheme: 'http' | 'https';
  /** The routes of all servers, as the Caddyfile defines them. */
  sites: Record<'http' | 'https', readonly object[]>;
  /** The socket directory, as Caddy sees it. */
  run: string;
}

/**
 * Returns the settings that make a server trust these addresses and CIDR networks to report the
 * client's address, scheme and host. Only the last untrusted address in X-Forwarded-For is used.
 * Anyone can forge the entries before it, so apps do not receive them.
 */
export function trustSettings(
  ranges: readonly string[],
  context: ServerContext,
): { server: object; routes: object[] } {
  if (ranges.length === 0) return { server: {}, routes: [] };
  const isTrusted = { remote_ip: { ranges } };
  const keepOnlyClient = {
    match: [{ ...isTrusted, header: { 'X-Forwarded-For': ['*'] } }],
    handle: [{ handler: 'headers', request: { set: { 'X-Forwarded-For': ['{http.vars.client_ip}'] } } }],
  };
  return {
    server: { trusted_proxies: { source: 'static', ranges }, trusted_proxies_strict: 1 },
    routes:
      context.scheme === 'http'
        ? [keepOnlyClient, offloadRoute(isTrusted, context)]
        : [offloadArrivalRoute(isTrusted), keepOnlyClient],
  };
}

/** Matches if the last value is `https`. A proxy may append its value to one that the client has sent. */
const REPORTS_HTTPS = {
  vars_regexp: { '{http.request.header.X-Forwarded-Proto}': { pattern: '(?i)(^|,) *https$' } },
};

/**
 * Returns the route of the HTTP server that passes offloaded requests to the TLS server. It excludes
 * those for which there is only an `http://` site.
 */
function offloadRoute(isTrusted: JsonObject, { sites, run }: ServerContext): JsonObject {
  const plainSites = matchAnySite(sites.http);
  const tlsSites = matchAnySite(sites.https);
  // Without a TLS server, the request would get the redirect to its own URL.
  const handle =
    tlsSites.length === 0 ? [{ handler: 'static_response', status_code: 421 }] : toTlsServer(run);
  const hasNoPlainSite = plainSites.length === 0 ? {} : { not: plainSites };
  return {
    match: [{ ...isTrusted, ...REPORTS_HTTPS }],
    // Caddy would order certificates for the hosts, and enable TLS, if they were not in a subroute.
    handle: [{ handler: 'subroute', routes: [{ match: [hasNoPlainSite, ...tlsSites], handle }] }],
  };
}

/** Returns the matcher sets for the requests that these sites serve. */
function matchAnySite(routes: readonly object[]): JsonObject[] {
  const sets = routes.flatMap((route) => {
    const own = isJsonObject(route) && Array.isArray(route.match) ? route.match.filter(isJsonObject) : [];
    const ofOtherApps = listedExactHosts(route);
    return ofOtherApps.length === 0 ? own : own.map((set) => ({ ...set, not: [{ host: ofOtherApps }] }));
  });
  // Caddy searches one long list of hosts much faster than many short ones.
  const { byHost = [], others = [] } = Object.groupBy(sets, (set) =>
    Object.keys(set).join() === 'host' ? 'byHost' : 'others',
  );
  const hosts = [...new Set(byHost.flatMap(({ host }: JsonObject) => host))];
  return hosts.length === 0 ? others : [{ host: hosts }, ...others];
}

/**
 * Returns the handlers that send a request to the current TLS server. They do not count as a
 * forward (`hold-routes.ts`), because they run again after each forward of an offloaded request.
 */
function toTlsServer(run: string): JsonObject[] {
  const proxy = {
    handler: 'reverse_proxy',
    upstreams: [{ dial: `unix/${localCaddySocket(run, 'https')}` }],
    load_balancing: RETRY_UNTIL_HAPROXY_LISTENS,
    // The site's own proxy decides when a reload closes a WebSocket.
    stream_close_delay: '24h',
    headers: {
      request: {
        set: {
          Host: ['{http.request.hostport}'],
          Via: ['{http.request.header.Via}'],
          'X-Forwarded-Proto': ['https'],
        },
      },
    },
    transport: {
      protocol: 'http',
      proxy_protocol: 'v2',
      // Caddy has one pool for each address in the PROXY header.
      keep_alive: { idle_timeout: '30s', max_idle_conns_per_host: 100 },
      versions: ['1.1'],
      compression: false,
      tls: { insecure_skip_verify: true, server_name: OFFLOAD_SERVER_NAME },
    },
  };
  // The TLS server must see the trusted proxy in the PROXY header. That server also logs the request.
  const variables = { handler: 'vars', client_ip: '{http.request.remote.host}', log_skip: true };
  return [
    {
      handler: 'subroute',
      routes: [{ handle: [variables, proxy] }],
      errors: { routes: [{ handle: [SERVE_MAINTENANCE_PAGE] }] },
    },
  ];
}

/**
 * Returns the route of the TLS server that recognizes an offloaded request, also after another node
 * has relayed it, and removes the headers that the HTTP server has added.
 */
function offloadArrivalRoute(isTrusted: JsonObject): JsonObject {
  const isInternalName = { pattern: `${RELAY_HOST_SUFFIX.replaceAll('.', '[.]')}$` };
  return {
    match: [
      {
        ...isTrusted,
        header: { 'X-Forwarded-Proto': ['https'] },
        vars_regexp: { '{http.request.tls.server_name}': isInternalName },
      },
    ],
    handle: [markOffloaded, { handler: 'subroute', routes: stripForwardingHeaders }],
  };
}
