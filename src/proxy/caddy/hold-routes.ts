import { isJsonObject, type JsonObject, objectsIn } from '../../lib/json.ts';
import { HOLD_MARKER_VARIABLE, RELAY_VARIABLE, UPSTREAM_VARIABLE } from '../../render/caddy.ts';
import { UNREACHABLE_VARIABLE } from '../../render/caddyfile/unreachable.ts';
import {
  forwardSocket,
  HELD_REQUEST_HEADERS,
  HOLD_RELEASED_STATUS,
  holdSocket,
  localCaddySocket,
  STARTUP_CALL_STATUS,
} from '../../render/haproxy/hold.ts';
import { MAINTENANCE_TEXT } from '../../render/haproxy/outage.ts';
import { RELAY_HEADER, relaySocket } from '../../render/haproxy/shared-hosts.ts';
import { CLOSED_APP_VARIABLE } from '../../render/site-markers.ts';
import { divertMarkerName, stayMarkerName } from '../cutover/diversions.ts';
import { accessCheckRoute, CHECK_ACCESS, siteAccessRoutes } from './access-subrequest.ts';
import { type ConditionalRoute, combineRoutes } from './conditional-route.ts';
import { isDurableHandler } from './durable.ts';
import { isOffloaded } from './offloaded.ts';
import {
  isAdmittedByPeer,
  isPending,
  isProtectedSitesHandler,
  protectionMarkerRoutes,
} from './protection.ts';
import { isTrafficHandler, trafficRoutes } from './traffic.ts';
import { isAccessLoggersHandler, withUnhiddenWrites, withWriteLogging } from './write-log.ts';

/** The directories that the routes for request holding use. */
export interface HoldRoutePaths {
  /** The socket directory, as Caddy sees it. */
  run: string;
  /** The directory of the maintenance page. */
  pages: string;
}

/**
 * Counts how often a request was forwarded, with one `1` per time. The limit stops a loop between
 * two nodes that each consider the other the master. Three times is legitimate: the request may
 * have been held, and a keep-alive connection may still reach a node's previous configuration.
 */
const FORWARDED_HEADER = 'Covey-Passed-On';
const FORWARDED_TOO_OFTEN = '1111*';

/** The Caddy variable that retains `FORWARDED_HEADER`, which apps must not receive. */
const FORWARDED_VARIABLE = 'covey_forwarded';

/**
 * The subrequest is the same for every request. It has no body, and an empty query replaces the
 * original one.
 */
const SUBREQUEST = { method: 'HEAD', uri: `/{http.vars.${HOLD_MARKER_VARIABLE}}?` };

const SUBREQUEST_HEADERS = {
  Host: ['covey'],
  [HELD_REQUEST_HEADERS.client]: ['{http.request.remote}'],
  [HELD_REQUEST_HEADERS.upstream]: [`{http.vars.${UPSTREAM_VARIABLE}}`],
};

/** The Caddy variable that is `yes` if a request has skipped the hold (`STARTUP_CALL_STATUS`). */
const STARTUP_CALL_VARIABLE = 'covey_startup_call';

/**
 * HAProxy listens before requests are diverted to it, but on a reload the old process may release
 * the socket just before the new one binds it.
 */
export const RETRY_UNTIL_HAPROXY_LISTENS = { try_duration: '2s', try_interval: '50ms' };

/**
 * Counts the subrequests of a held request, with one `1` per attempt. A held request survives one
 * peer restart fewer than the maximum number of attempts.
 */
const ATTEMPTS_VARIABLE = 'covey_asked';
const MAX_ATTEMPTS = '1111';

/** Invokes the named route that diverts requests from a site. */
const DIVERT = { handler: 'invoke', name: 'covey-aside' };

/**
 * These handlers invoke further named routes. Each route is defined once, because Caddy provisions
 * every handler on each load and parses nested configuration once per level.
 */
const WAIT = { handler: 'invoke', name: 'covey-wait' };
export const SERVE_MAINTENANCE_PAGE = { handler: 'invoke', name: 'covey-unavailable' };
const RELAY = { handler: 'invoke', name: 'covey-relay' };

/**
 * Inserts the diversion at the start of an app's site. Requests are diverted while the app's marker
 * file exists (`proxy/cutover/diversions.ts`). Caddy checks the file on each request, so starting
 * or ending a hold needs no reload and closes no connections. A site of an app on another node gets
 * the relay instead.
 */
export function withDiversion(route: object): object {
  if (!isJsonObject(route) || !Array.isArray(route.handle)) return route;
  return { ...route, handle: objectsIn(route.handle).map(withDiversionFirst) };
}

/**
 * Returns the named routes that a server needs to divert, hold and forward requests.
 * @param hasProtectedSites whether the server needs the access check
 */
export const namedHoldRoutes = (
  scheme: 'http' | 'https',
  paths: HoldRoutePaths,
  hasProtectedSites = false,
): Readonly<Record<string, unknown>> => ({
  [DIVERT.name]: divertRoute(paths, hasProtectedSites),
  [WAIT.name]: {
    handle: [
      { handler: 'vars', [ATTEMPTS_VARIABLE]: `{http.vars.${ATTEMPTS_VARIABLE}}1` },
      holdHandler(scheme, paths),
    ],
  },
  [SERVE_MAINTENANCE_PAGE.name]: {
    handle: [
      {
        handler: 'subroute',
        routes: [
          // A request that was held too long has not been checked yet.
          ...(hasProtectedSites ? [{ match: [isPending], handle: [CHECK_ACCESS] }] : []),
          ...unavailableRoutes(paths.pages),
        ],
      },
    ],
  },
  ...(hasProtectedSites && { [CHECK_ACCESS.name]: accessCheckRoute(paths.run) }),
});

/** Returns the named route that relays a request to the node of another app on the same host. */
export function namedRelayRoute(
  scheme: 'http' | 'https',
  { run }: HoldRoutePaths,
): Readonly<Record<string, unknown>> {
  const target = `{http.vars.${RELAY_VARIABLE}}`;
  const relay = forwardHandler(scheme, {
    socket: relaySocket(run, scheme),
    serverName: target,
    headers: scheme === 'http' ? { [RELAY_HEADER]: [target] } : {},
    // A reload for one app must not close the WebSockets of another.
    options: { stream_close_delay: '30m' },
  });
  // The receiving node logs the request under the app that it belongs to.
  const routes = [restoreForwardedHeaders, { handle: [{ handler: 'vars', log_skip: true }, relay] }];
  return { [RELAY.name]: { handle: [{ handler: 'subroute', routes }] } };
}

/**
 * Moves the app's marker handler, which can be anywhere in the site, to the front, followed by the
 * diversion. Only the limits and the marker of protected requests precede it.
 */
function withDiversionFirst(site: JsonObject): JsonObject {
  const inner = objectsIn(site.routes);
  const handlers = inner.flatMap(({ handle }) => objectsIn(handle));
  const mark = handlers.find(isAppMarkerHandler);
  if (mark === undefined) {
    const variables = handlers.filter(({ handler }) => handler === 'vars');
    const isRelayed = variables.some((handler) => RELAY_VARIABLE in handler);
    if (isRelayed) return { ...site, routes: [{ handle: [...variables, RELAY] }] };
    const app = variables.find((handler) => CLOSED_APP_VARIABLE in handler)?.[CLOSED_APP_VARIABLE];
    if (app === undefined) return site;
    // A site that serves the maintenance page holds no requests, but is still protected.
    const check = { handle: [{ handler: 'vars', [HOLD_MARKER_VARIABLE]: app }, CHECK_ACCESS] };
    return { ...site, routes: [...protectionMarkerRoutes(handlers), check, ...inner] };
  }
  const moved = [
    isAppMarkerHandler,
    isProtectedSitesHandler,
    isAccessLoggersHandler,
    isDurableHandler,
    isTrafficHandler,
  ];
  const others = inner.map((route) => ({
    ...route,
    handle: objectsIn(route.handle).filter((one) => !moved.some((isMoved) => isMoved(one))),
  }));
  const first = {
    handle: [{ ...withWriteLogging(mark, handlers), ...handlers.find(isDurableHandler) }, DIVERT],
  };
  const own = others.filter(({ handle }) => handle.length > 0);
  const logged = handlers.some(isAccessLoggersHandler) ? withUnhiddenWrites(own, mark) : own;
  const limits = trafficRoutes(handlers, mark[HOLD_MARKER_VARIABLE]);
  return { ...site, routes: [...limits, ...protectionMarkerRoutes(handlers), first, ...logged] };
}

/** Whether the handler sets the variable that identifies a site's app. */
export const isAppMarkerHandler = (handler: JsonObject): boolean =>
  handler.handler === 'vars' && HOLD_MARKER_VARIABLE in handler;

/** Whether the handler invokes the diversion route. */
export const isDivertHandler = ({ handler, name }: JsonObject): boolean =>
  handler === DIVERT.handler && name === DIVERT.name;

/**
 * Returns the route that runs before every site. It restores the headers of a forwarded request,
 * and holds the request if the marker file exists. Access is checked afterwards, so that a request
 * keeps its credentials until it reaches the node that serves it.
 */
function divertRoute({ run }: HoldRoutePaths, hasProtectedSites: boolean): JsonObject {
  return combineRoutes([
    restoreForwardedHeaders,
    { match: [fileExists(run, divertMarkerName(HOLD_ID))], handle: [WAIT] },
    {
      match: [wasForwarded],
      handle: [
        { handler: 'vars', [FORWARDED_VARIABLE]: `{http.request.header.${FORWARDED_HEADER}}` },
        { handler: 'headers', request: { delete: [FORWARDED_HEADER] } },
      ],
    },
    ...siteAccessRoutes(hasProtectedSites),
  ]);
}

/** The placeholder for the hold ID of the site's app. */
const HOLD_ID = `{http.vars.${HOLD_MARKER_VARIABLE}}`;

const fileExists = (run: string, name: string) => ({ file: { root: run, try_files: [`/${name}`] } });

/**
 * Returns the handler that holds a request, or forwards it again, while the app is diverted. The
 * request waits for the peer's response to a subrequest. It then continues to its site unmodified,
 * with its connection, client certificate and unread body.
 */
function holdHandler(scheme: 'http' | 'https', { run }: HoldRoutePaths): JsonObject {
  const hasReachedLimit = { vars: { [`{http.vars.${ATTEMPTS_VARIABLE}}`]: [MAX_ATTEMPTS] } };
  return {
    handler: 'reverse_proxy',
    upstreams: [{ dial: `unix/${holdSocket(run, HOLD_ID, scheme)}` }],
    load_balancing: { ...RETRY_UNTIL_HAPROXY_LISTENS, retry_match: [{ method: [SUBREQUEST.method] }] },
    rewrite: SUBREQUEST,
    headers: { request: { delete: ['*'], set: SUBREQUEST_HEADERS } },
    transport: { protocol: 'http', keep_alive: { enabled: false }, versions: ['1.1'], compression: false },
    handle_response: [
      {
        match: { status_code: [HOLD_RELEASED_STATUS] },
        routes: [
          {
            match: [{ not: [fileExists(run, stayMarkerName(HOLD_ID))] }],
            handle: [forwardToSite(scheme, (to) => forwardSocket(run, HOLD_ID, to))],
            terminal: true,
          },
        ],
      },
      {
        match: { status_code: [STARTUP_CALL_STATUS] },
        routes: [{ handle: [{ handler: 'vars', [STARTUP_CALL_VARIABLE]: 'yes' }] }],
      },
      {
        match: { status_code: [502] },
        // Check the limit first. A route placed after the retry would also run once the retry has
        // succeeded.
        routes: [
          { match: [hasReachedLimit], handle: [SERVE_MAINTENANCE_PAGE], terminal: true },
          { handle: [WAIT] },
        ],
      },
      { routes: [{ handle: [SERVE_MAINTENANCE_PAGE] }] },
    ],
  };
}

/**
 * Returns the error route for a read that a cutover has interrupted before any response, such as a
 * long poll. It sends the request to this node's Caddy again, which holds, forwards or serves it. A
 * request that crashes its app at any other time is not repeated.
 */
export function repeatRoute(scheme: 'http' | 'https', { run }: HoldRoutePaths): JsonObject {
  const errorMatches = (pattern: string) => ({ vars_regexp: { '{http.error.message}': { pattern } } });
  const forward = forwardToSite(scheme, (to) => localCaddySocket(run, to));
  const routes = [
    // The site has already set its response headers once.
    { handle: [{ handler: 'headers', response: { delete: ['*'] } }] },
    // The credentials for a protected site are gone from the request, so the client must repeat it.
    // The same applies to a body.
    { match: [isAdmittedByPeer, IS_POSTED_POLL], handle: [REDIRECT_TO_SAME_URL], terminal: true },
    {
      match: [{ not: [fileExists(run, divertMarkerName(HOLD_ID)), IS_SERVER_REPLACED] }],
      handle: [{ handler: 'headers', request: { set: { [FORWARDED_HEADER]: ['1'] } } }],
    },
    { handle: [forward] },
  ];
  const isInterruptedRead = {
    method: ['GET', 'HEAD'],
    header: { 'Transfer-Encoding': null },
    vars: { [UNREACHABLE_VARIABLE]: ['yes'] },
  };
  const excluded = [
    { header_regexp: { 'Content-Length': { pattern: '[1-9]' } } },
    // These errors come from HAProxy's sockets, and not from the app.
    errorMatches('^dial unix'),
    { vars: { [STARTUP_CALL_VARIABLE]: ['yes'] } },
  ];
  const isInterruptedPost = { ...IS_POSTED_POLL, vars: isInterruptedRead.vars };
  return {
    match: [
      { ...isInterruptedPost, ...fileExists(run, divertMarkerName(HOLD_ID)) },
      { ...isInterruptedPost, not: [{ not: [IS_SERVER_REPLACED] }] },
      { ...isInterruptedRead, ...fileExists(run, divertMarkerName(HOLD_ID)), not: excluded },
      // A start-first deploy holds nothing, but replaces the configuration.
      { ...isInterruptedRead, not: [...excluded, { not: [IS_SERVER_REPLACED] }] },
      // Go redials after an interruption, which may fail only after the hold. This is repeated once,
      // which a redirect could not ensure.
      {
        ...isInterruptedRead,
        ...fileExists(run, stayMarkerName(HOLD_ID)),
        ...errorMatches('^dial tcp'),
        not: [...excluded, isAdmittedByPeer, { vars: { [FORWARDED_VARIABLE]: ['11', '111', '1111'] } }],
      },
    ],
    handle: [{ handler: 'subroute', routes }],
    terminal: true,
  };
}

/** Matches Odoo's long poll, which uses POST although it only reads. */
export const IS_POSTED_POLL = { method: ['POST'], path: ['*/longpolling/poll'] };

const IS_SERVER_REPLACED = { vars: { '{http.shutting_down}': ['true'] } };

const REDIRECT_TO_SAME_URL = {
  handler: 'static_response',
  status_code: 307,
  headers: {
    Location: ['{http.request.scheme}://{http.request.hostport}{http.request.uri}'],
    'Cache-Control': ['no-store'],
  },
  close: true,
};

/**
 * Removes the headers that `forwardHandler` added. Any client can claim to have been forwarded, so
 * this must not remove an address that a load balancer added. It removes the last address of
 * X-Forwarded-For only if the request comes from that address.
 */
export const stripForwardingHeaders: JsonObject[] = [
  {
    handle: [
      {
        handler: 'headers',
        request: {
          replace: {
            'X-Forwarded-For': [{ search_regexp: '(^|, ){http.request.remote.host}$', replace: '' }],
          },
        },
      },
    ],
  },
  ...['X-Forwarded-For', 'Via'].map((name) => ({
    match: [{ header: { [name]: [''] } }],
    handle: [{ handler: 'headers', request: { delete: [name] } }],
  })),
];

const wasForwarded = { header: { [FORWARDED_HEADER]: ['1*'] } };

const restoreForwardedHeaders: ConditionalRoute = {
  match: [wasForwarded],
  handle: [{ handler: 'subroute', routes: stripForwardingHeaders }],
};

/**
 * Returns the handler that sends a request to its own site again. An offloaded request goes over
 * plain HTTP, as it has arrived, because its host may have no certificate.
 */
function forwardToSite(
  scheme: 'http' | 'https',
  socketFor: (scheme: 'http' | 'https') => string,
): JsonObject {
  const forward = (to: 'http' | 'https') =>
    forwardHandler(to, { socket: socketFor(to), serverName: '{http.request.host}' });
  if (scheme === 'http') return forward('http');
  const routes = [{ match: [isOffloaded], handle: [forward('http')] }, { handle: [forward('https')] }];
  return { handler: 'subroute', routes };
}

/** How a request reaches the Caddy that serves it. */
interface ForwardTarget {
  /** The socket of the HAProxy frontend that leads there. */
  socket: string;
  /** The server name in the TLS handshake. */
  serverName: string;
  /** Further request headers. */
  headers?: JsonObject;
  /** Further options of the proxy. */
  options?: JsonObject;
}

/**
 * Returns the handler that forwards a request to the node that serves the app, or to the current
 * configuration of this node's Caddy.
 */
function forwardHandler(scheme: 'http' | 'https', target: ForwardTarget): JsonObject {
  const proxy = {
    handler: 'reverse_proxy',
    upstreams: [{ dial: `unix/${target.socket}` }],
    ...target.options,
    load_balancing: RETRY_UNTIL_HAPROXY_LISTENS,
    // The receiving site sees the same address and decides whether to trust it.
    trusted_proxies: ['0.0.0.0/0', '::/0'],
    headers: {
      request: {
        set: {
          // For a TLS upstream, Caddy would otherwise send the upstream's address as the Host.
          Host: ['{http.request.hostport}'],
          [FORWARDED_HEADER]: [`{http.request.header.${FORWARDED_HEADER}}1`],
          Via: ['{http.request.header.Via}'],
          ...target.headers,
        },
      },
    },
    // Use the client's scheme, so that the receiving site sees the same one. The PROXY protocol
    // preserves the client's address.
    transport: {
      protocol: 'http',
      proxy_protocol: 'v2',
      keep_alive: { enabled: false },
      versions: ['1.1'],
      compression: false,
      ...(scheme === 'https' && {
        tls: { insecure_skip_verify: true, server_name: target.serverName },
      }),
    },
  };
  // The PROXY header carries `client_ip`, so set it to the direct sender, not the original client.
  // Otherwise the receiver would not trust the headers of a load balancer.
  const asSender = { handler: 'vars', client_ip: '{http.request.remote.host}' };
  const tooOften = { handler: 'error', error: 'passed on too often', status_code: 503 };
  const routes = [
    ...(scheme === 'https' ? [rejectClientCertificate] : []),
    { match: [{ header: { [FORWARDED_HEADER]: [FORWARDED_TOO_OFTEN] } }], handle: [tooOften] },
    { handle: [asSender, proxy] },
  ];
  return { handler: 'subroute', routes, errors: { routes: [{ handle: [SERVE_MAINTENANCE_PAGE] }] } };
}

/**
 * A client certificate cannot be forwarded, and the app would misidentify the client without it.
 * Status 421 makes browsers retry on a new connection, which reaches the app's current node.
 */
const rejectClientCertificate = {
  match: [{ not: [{ vars: { '{http.request.tls.client.certificate_der_base64}': [''] } }] }],
  handle: [
    {
      handler: 'static_response',
      status_code: 421,
      headers: { 'Cache-Control': ['no-store'] },
      body: 'This site is served by a new connection.',
      close: true,
    },
  ],
  terminal: true,
};

/**
 * Returns the routes for a request that cannot be forwarded or was held too long. They serve the
 * maintenance page, or plain text if the page is missing.
 */
function unavailableRoutes(pages: string): JsonObject[] {
  const retryHeaders = { set: { 'Retry-After': ['60'], 'Cache-Control': ['no-store'] } };
  // The file server would respond to these headers with 304, 412 or 206.
  const conditional = ['If-Modified-Since', 'If-None-Match', 'If-Match', 'If-Unmodified-Since', 'Range'];
  const page = [
    { handler: 'headers', request: { delete: conditional } },
    { handler: 'rewrite', method: 'GET', uri: '/index.html' },
    { handler: 'file_server', root: pages, status_code: 503 },
  ];
  return [
    { handle: [{ handler: 'headers', response: retryHeaders }] },
    {
      match: [{ file: { root: pages, try_files: ['/index.html'] } }],
      handle: [{ handler: 'subroute', routes: [{ handle: page }] }],
      terminal: true,
    },
    { handle: [{ handler: 'static_response', body: MAINTENANCE_TEXT, status_code: 503 }] },
  ];
}
