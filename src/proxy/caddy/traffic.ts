// Rejects blocked clients, and asks the peer about the requests of an app with a rate limit or a queue.
import type { JsonObject } from '../../lib/json.ts';
import { POLL_DOT_VARIABLE } from '../../render/caddyfile/streams.ts';
import { type BlockedNetworks, decodeTrafficGate, TRAFFIC_VARIABLE } from '../../render/traffic.ts';
import { NO_STORE } from './protection.ts';

/** The headers in which Caddy describes the request to the peer. The subrequest's path is `/HOLD_ID`. */
export const TRAFFIC_HEADERS = {
  client: 'covey-client',
  host: 'covey-host',
  uri: 'covey-uri',
  /** Empty unless the request looks like a stream or a long poll. */
  stream: 'covey-stream',
  length: 'covey-length',
} as const;

const ADMITTED_VARIABLE = 'covey_traffic_admitted';

export const isTrafficHandler = (handler: JsonObject): boolean =>
  handler.handler === 'vars' && TRAFFIC_VARIABLE in handler;

/** Returns the route that rejects the clients, or none. Caddy compares the times, so a block ends without a reload. */
export function blockRoutes(blocked: readonly BlockedNetworks[]): JsonObject[] {
  if (blocked.length === 0) return [];
  const match = blocked.map(({ networks: ranges, until }) => ({
    client_ip: { ranges },
    ...(until !== undefined && { expression: `int({time.now.unix}) < ${until}` }),
  }));
  const reject = {
    handler: 'static_response',
    status_code: 403,
    headers: NO_STORE,
    body: 'Your address is blocked.\n',
  };
  // The expression is slow, so it runs only for the listed addresses.
  const isListed = { client_ip: { ranges: blocked.flatMap(({ networks }) => networks) } };
  return [{ match: [isListed], handle: [{ handler: 'subroute', routes: [{ match, handle: [reject] }] }] }];
}

/**
 * Returns the first routes of a site. They precede the hold, so that a queued request never continues to an
 * app that has stopped meanwhile.
 * @param id the app's `holdId`
 */
export function trafficRoutes(siteHandlers: readonly JsonObject[], id: unknown): JsonObject[] {
  const encoded = siteHandlers.find(isTrafficHandler)?.[TRAFFIC_VARIABLE];
  if (encoded === undefined) return [];
  const { socket, blocked, limitedPaths } = decodeTrafficGate(String(encoded));
  if (limitedPaths.length === 0) return blockRoutes(blocked);
  // Servers ignore parameters in a path, and some read a backslash as a slash. The peer decides those paths.
  const isUnusual = { vars_regexp: { '{http.request.uri.path}': { pattern: '[;%\\\\]' } } };
  const match = [{ path: limitedPaths.map((path) => `${path}*`) }, isUnusual];
  return [
    ...blockRoutes(blocked),
    { ...(!limitedPaths.includes('') && { match }), handle: [askPeer(socket, id)] },
  ];
}

/**
 * Caddy closes the peer's response only after it has served the client's request, so the peer sees how long
 * that takes. Without the peer, requests continue unlimited.
 */
function askPeer(socket: string, id: unknown): JsonObject {
  const { client, host, uri, stream, length } = TRAFFIC_HEADERS;
  const set = {
    Host: ['covey'],
    [client]: ['{http.vars.client_ip}'],
    [host]: ['{http.request.host}'],
    [uri]: ['{http.request.uri}'],
    [stream]: [`{http.vars.${POLL_DOT_VARIABLE}}`],
    [length]: ['{http.request.header.Content-Length}'],
  };
  const subrequest = {
    handler: 'reverse_proxy',
    upstreams: [{ dial: `unix/${socket}` }],
    rewrite: { method: 'GET', uri: `/${id}?` },
    headers: { request: { delete: ['*'], set } },
    transport: { protocol: 'http', versions: ['1.1'], compression: false, response_header_timeout: '35s' },
    handle_response: [
      {
        match: { status_code: [2] },
        routes: [{ handle: [{ handler: 'vars', [ADMITTED_VARIABLE]: 'yes' }] }],
      },
    ],
  };
  // The errors of the site's own handlers arrive here too.
  const raiseAgain = {
    match: [{ vars: { [ADMITTED_VARIABLE]: ['yes'] } }],
    handle: [{ handler: 'error', error: '{http.error.message}', status_code: '{http.error.status_code}' }],
  };
  return { handler: 'subroute', routes: [{ handle: [subrequest] }], errors: { routes: [raiseAgain] } };
}
