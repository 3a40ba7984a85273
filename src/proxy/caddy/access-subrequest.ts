import type { JsonObject } from '../../lib/json.ts';
import { SITE_LOGIN_NAME } from '../../lib/site-login.ts';
import { HOLD_MARKER_VARIABLE } from '../../render/caddy.ts';
import { STREAM_DOT_VARIABLE } from '../../render/caddyfile/streams.ts';
import type { ConditionalRoute } from './conditional-route.ts';
import {
  hasIdentityHeader,
  identityRoutes,
  removeClientIdentityHandler,
  saveIdentityHandler,
} from './identity-headers.ts';
import { ACCESS_VARIABLE, isAdmitted, isPending, NO_STORE } from './protection.ts';

/** Returns the socket on which the peer decides whether a request may reach a protected site. */
export const siteAccessSocket = (run: string): string => `${run}/site-access.sock`;

/** The headers in which Caddy describes the original request to the peer. */
export const ACCESS_REQUEST_HEADERS = {
  /** The `holdId` of the site's app. */
  app: 'covey-app',
  host: 'covey-host',
  method: 'covey-method',
  uri: 'covey-uri',
  client: 'covey-client',
  /** The X-Forwarded-For header as it has arrived. */
  forwardedFor: 'covey-forwarded-for',
  /** Empty unless the request opens a stream. */
  stream: 'covey-stream',
} as const;

/**
 * The subrequest's path has both ends of the client's connection. A client could forge a header for
 * them while Caddy still has the configuration of an older peer, which does not overwrite that header.
 */
const ACCESS_REQUEST_URI = '/{http.request.remote}/{http.request.local}?';

/** The peer's responses that let a request continue. Caddy sends any other one to the client. */
export const ACCESS_STATUS = {
  admit: 204,
  /** The Authorization header has a covey credential, so the app must not receive it. */
  admitWithoutAuthorization: 205,
  /** The app receives the request, and the client only the status of the response. */
  healthCheck: 202,
} as const;

/** The names of covey's cookies at a site contain this text. */
export const ACCESS_COOKIE_PREFIX = 'covey-access-';

/** Invokes the named route `accessCheckRoute`. */
export const CHECK_ACCESS = { handler: 'invoke', name: 'covey-access' };

/**
 * Returns the route that asks the peer about a protected request, as `forward_auth` does, and then
 * passes the user's identity to the app.
 */
export function accessCheckRoute(run: string): JsonObject {
  const { app, host, method, uri, client, forwardedFor, stream } = ACCESS_REQUEST_HEADERS;
  const admit = [
    {
      handle: [
        { handler: 'vars', [ACCESS_VARIABLE]: 'admitted' },
        saveIdentityHandler,
        { handler: 'copy_response_headers', include: ['Set-Cookie'] },
      ],
    },
  ];
  const check = {
    handler: 'reverse_proxy',
    upstreams: [{ dial: `unix/${siteAccessSocket(run)}` }],
    // Requests wait for a peer that is restarting.
    load_balancing: { try_duration: '3s', try_interval: '100ms' },
    rewrite: { method: 'GET', uri: ACCESS_REQUEST_URI },
    headers: {
      request: {
        delete: ['Connection', 'Upgrade', 'Expect', 'Te', 'Trailer'],
        set: {
          [app]: [`{http.vars.${HOLD_MARKER_VARIABLE}}`],
          [host]: ['{http.request.host}'],
          [method]: ['{http.request.method}'],
          [uri]: ['{http.request.uri}'],
          [client]: ['{http.vars.client_ip}'],
          [forwardedFor]: ['{http.request.header.X-Forwarded-For}'],
          [stream]: [`{http.vars.${STREAM_DOT_VARIABLE}}`],
        },
      },
    },
    transport: { protocol: 'http', versions: ['1.1'], compression: false, response_header_timeout: '30s' },
    handle_response: [
      { match: { status_code: [ACCESS_STATUS.admit] }, routes: admit },
      {
        match: { status_code: [ACCESS_STATUS.admitWithoutAuthorization] },
        routes: [...admit, deleteAuthorization],
      },
      { match: { status_code: [ACCESS_STATUS.healthCheck] }, routes: [statusOnly] },
    ],
  };
  const routes = [{ match: [isPending], handle: [check] }, ...identityRoutes, keepOutOfSharedCaches];
  return { handle: [{ handler: 'subroute', routes }] };
}

/** A CDN would otherwise serve the cached response to other clients. */
const keepOutOfSharedCaches = {
  match: [isAdmitted],
  handle: [
    {
      handler: 'headers',
      response: {
        deferred: true,
        add: { 'Cache-Control': ['private'] },
        delete: ['*Cdn-Cache-Control', 'Surrogate-Control'],
        replace: { 'Cache-Control': [{ search_regexp: '(?i)\\bpublic\\b', replace: 'private' }] },
      },
    },
  ],
};

/** Also matches a request that the peer is not asked about. */
const isForProtectedApp = { not: [{ vars: { [ACCESS_VARIABLE]: [''] } }] };

/**
 * Returns the routes that precede the directives of every site. A public app loses a client's identity
 * headers too, because it may still trust them from the time when it was protected.
 */
export const siteAccessRoutes = (hasProtectedSites: boolean): ConditionalRoute[] => [
  {
    match: [hasIdentityHeader, ...(hasProtectedSites ? [isForProtectedApp] : [])],
    handle: [removeClientIdentityHandler],
  },
  ...(hasProtectedSites ? [{ match: [isForProtectedApp] as const, handle: [CHECK_ACCESS] }] : []),
  ...stripCredentialsRoutes,
];

const deleteAuthorization = { handle: [{ handler: 'headers', request: { delete: ['Authorization'] } }] };

/** Replaces the app's response. With an empty `body`, Caddy would send the app's body instead. */
const replaceResponse = (status: number | string, body: string) => [
  {
    handle: [
      { handler: 'headers', response: { delete: ['*'] } },
      { handler: 'static_response', status_code: status, headers: NO_STORE, body },
    ],
  },
];

/** Passes a request on without the client's headers, and returns only whether it succeeded. */
const statusOnly = {
  handle: [
    { handler: 'headers', request: { delete: ['*'], set: { Host: ['{http.request.hostport}'] } } },
    {
      handler: 'intercept',
      handle_response: [
        { match: { status_code: [4, 5] }, routes: replaceResponse('{http.intercept.status_code}', 'failed') },
        // This includes redirects, which Consul would follow to a private page.
        { routes: replaceResponse(200, 'ok') },
      ],
    },
  ],
};

/** The start of a covey token at each of its three alignments in Base64, followed by the rest. */
const ENCODED_TOKEN = '(?:Y292ZXlf|NvdmV5X|jb3ZleV)[A-Za-z0-9+/]{102}';
const COVEY_CREDENTIALS = `^(?i:basic) +(?:${btoa(`${SITE_LOGIN_NAME}:`)}|.*${ENCODED_TOKEN})`;

/**
 * Remove covey's credentials from a request. They run for public sites too: a browser also sends
 * the credentials to other apps on the same host, and after a site has become public.
 */
const stripCredentialsRoutes: readonly ConditionalRoute[] = [
  {
    match: [{ header_regexp: { Authorization: { pattern: COVEY_CREDENTIALS } } }],
    ...deleteAuthorization,
  },
  {
    match: [{ header: { Cookie: [`*${ACCESS_COOKIE_PREFIX}*`] } }],
    handle: [
      {
        handler: 'subroute',
        routes: [
          {
            handle: [
              {
                handler: 'headers',
                request: {
                  replace: {
                    Cookie: [
                      { search_regexp: `(^|;) *(__Host-)?${ACCESS_COOKIE_PREFIX}[^;]*`, replace: '' },
                      { search_regexp: '^; *', replace: '' },
                    ],
                  },
                },
              },
            ],
          },
          {
            match: [{ vars: { '{http.request.header.Cookie}': [''] } }],
            handle: [{ handler: 'headers', request: { delete: ['Cookie'] } }],
          },
        ],
      },
    ],
  },
];
