import { isJsonObject, type JsonObject } from '../../lib/json.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { PROTECTED_SITES_VARIABLE, parseSiteMarkers } from '../../render/site-markers.ts';
import { isAdmittedByAddress, isRejectedByAddress, REJECT_ADDRESS, verdictRoutes } from './address-rules.ts';

/**
 * The Caddy variable that is `pending` from the start of a protected site until admission. It is `public`
 * for the app's other requests, from which the identity headers are removed too.
 */
export const ACCESS_VARIABLE = 'covey_access';
export const isPending = { vars: { [ACCESS_VARIABLE]: ['pending'] } };

/** Matches a request that the peer or the client's address has admitted to a protected site. */
export const isAdmitted: JsonObject = { vars: { [ACCESS_VARIABLE]: ['admitted'] } };

/** Matches a request that the peer has admitted. It no longer has its credentials. */
export const isAdmittedByPeer: JsonObject = { ...isAdmitted, not: [isAdmittedByAddress] };

/** Returns the routes that mark the requests of a protected app, or no route for a public app. */
export function protectionMarkerRoutes(siteHandlers: readonly JsonObject[]): JsonObject[] {
  const listed = siteHandlers.find(isProtectedSitesHandler)?.[PROTECTED_SITES_VARIABLE];
  if (listed === undefined) return [];
  const markers = parseSiteMarkers(String(listed));
  const mark = (state: string) => ({ handler: 'vars', [ACCESS_VARIABLE]: state });
  const isAlwaysForPeer = markers.every(
    ({ site, addresses, public: isPublic }) => site === EVERY_SITE && !addresses && !isPublic,
  );
  if (isAlwaysForPeer) return [{ handle: [mark('pending')] }];
  const routes = verdictRoutes(markers, { admitted: mark('admitted'), public: mark('public') });
  return [{ handle: [mark('pending'), { handler: 'subroute', routes }] }];
}

/** Whether the handler sets the variable that lists an app's protected sites. */
export const isProtectedSitesHandler = (handler: JsonObject): boolean =>
  handler.handler === 'vars' && PROTECTED_SITES_VARIABLE in handler;

/** Whether the JSON text of a route contains one of `protectionMarkerRoutes`. */
export const hasProtectionMarker = (routeText: string): boolean => routeText.includes(`"${ACCESS_VARIABLE}"`);

export const NO_STORE = { 'Cache-Control': ['no-store'] };

/**
 * The first error route of a server with protected sites. If the check fails, a site's own
 * `handle_errors` would otherwise serve a client who was not admitted, and see their credentials.
 */
const uncheckedRequestErrorRoute: JsonObject = {
  match: [isPending],
  handle: [
    {
      handler: 'static_response',
      status_code: 503,
      headers: { ...NO_STORE, 'Retry-After': ['10'] },
      body: 'This site is private and cannot be reached at the moment.',
    },
  ],
  terminal: true,
};

/** Without the peer, a client whose address is rejected is not told to try again. */
const rejectedRequestErrorRoute: JsonObject = {
  match: [{ ...isRejectedByAddress, not: [isAdmitted] }],
  handle: [REJECT_ADDRESS],
  terminal: true,
};

/** Returns a server's `errors` with `uncheckedRequestErrorRoute` in front. */
export function withUncheckedRequestErrors(errors: unknown): JsonObject {
  const own = isJsonObject(errors) ? errors : {};
  const routes = Array.isArray(own.routes) ? own.routes : [];
  return { ...own, routes: [rejectedRequestErrorRoute, uncheckedRequestErrorRoute, ...routes] };
}
