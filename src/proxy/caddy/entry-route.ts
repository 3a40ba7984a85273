import { POLL_DOT_VARIABLE, STREAM_DOT_VARIABLE } from '../../render/caddyfile/streams.ts';
import { type ConditionalRoute, combineRoutes } from './conditional-route.ts';
import { IS_POSTED_POLL } from './hold-routes.ts';
import { closingEntryRoute } from './pools.ts';
import { markWritesRoute } from './write-log.ts';

/**
 * A server that is shutting down adds `Connection: close` to each response. HTTP/1.1 clients
 * reconnect, and HTTP/2 clients do so after their current requests. Protocol upgrades, such as
 * WebSockets, are excluded.
 */
const closeOnShutdown: ConditionalRoute = {
  match: [{ vars: { '{http.shutting_down}': ['true'] } }],
  handle: [
    {
      handler: 'headers',
      response: { deferred: true, require: { status_code: [2, 3, 4, 5] }, set: { Connection: ['close'] } },
    },
  ],
};

/**
 * Marks streams, which stay open indefinitely and which clients reopen automatically. A POST, a
 * request that also accepts other content types and an upgrade to HTTP/2 are ordinary requests.
 */
const markStreams: ConditionalRoute = {
  match: [
    { header: { Upgrade: ['websocket', 'WebSocket'] } },
    { method: ['GET'], header: { Accept: ['text/event-stream'] } },
  ],
  handle: [{ handler: 'vars', [STREAM_DOT_VARIABLE]: '.', [POLL_DOT_VARIABLE]: '.' }],
};

/**
 * The URLs with which common protocols wait for an event: `timeout` (Matrix), `wait` (Consul),
 * `transport=polling` (Socket.IO), and paths or values such as `longpoll` and `/poll`.
 */
const LONG_POLL_URL =
  '[?&](?:(?:timeout|wait)=[1-9]|transport=polling)|long[-_]?[pP]oll|/poll(?:ing)?/?(?:[?]|$)';

/** Marks the long polls that may be repeated after a stop, so that a drain need not wait for them. */
const markLongPolls: ConditionalRoute = {
  match: [
    { method: ['GET'], vars_regexp: { '{http.request.uri}': { pattern: LONG_POLL_URL } } },
    IS_POSTED_POLL,
  ],
  handle: [{ handler: 'vars', [POLL_DOT_VARIABLE]: '.' }],
};

/** `example.com.` is the same host as `example.com`. */
const removeFinalDot: ConditionalRoute = {
  match: [{ vars_regexp: { '{http.request.host}': { pattern: '[^.][.]$' } } }],
  handle: [
    {
      handler: 'headers',
      request: { replace: { Host: [{ search_regexp: '[.](:[0-9]*)?$', replace: '$1' }] } },
    },
  ],
};

/** The first route of every server. It precedes all routes that match a host. */
export const entryRoute = combineRoutes([
  closeOnShutdown,
  closingEntryRoute,
  removeFinalDot,
  markStreams,
  markLongPolls,
  markWritesRoute,
]);
