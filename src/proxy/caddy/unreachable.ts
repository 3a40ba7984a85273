import { isJsonObject, type JsonObject } from '../../lib/json.ts';
import { UNREACHABLE_VARIABLE } from '../../render/caddyfile/unreachable.ts';
import { SERVE_MAINTENANCE_PAGE } from './hold-routes.ts';

/**
 * Matches the proxy errors of a container that is not running, or that stopped during the request.
 * Other errors, such as an untrusted certificate or a malformed response, keep their status.
 */
const UNREACHABLE_ERROR =
  '^(dial |dialing backend: |no upstreams available)|(EOF|connection reset by peer|broken pipe|server closed idle connection)$';

const markUnreachable = {
  match: [
    {
      vars: { '{http.error.status_code}': ['502', '503', '504'] },
      vars_regexp: { '{http.error.message}': { pattern: UNREACHABLE_ERROR } },
    },
  ],
  handle: [{ handler: 'vars', [UNREACHABLE_VARIABLE]: 'yes' }],
};

/** A server with error routes logs its errors only at debug level, so the access log gets them. */
const logCause = { handle: [{ handler: 'log_append', key: 'error', value: '{http.error.message}' }] };

const servePage = {
  match: [{ vars: { [UNREACHABLE_VARIABLE]: ['yes'] } }],
  handle: [SERVE_MAINTENANCE_PAGE],
};

/**
 * Returns a server's `errors` with the maintenance page for unreachable containers. A site's own
 * error handlers run first. A response from the app is not an error, whatever its status.
 * @param repeat the route that sends an interrupted request again, and precedes all of these
 */
export function withUnreachablePage(errors: unknown, repeat: JsonObject): JsonObject {
  const own = isJsonObject(errors) ? errors : {};
  const sites = Array.isArray(own.routes) ? own.routes.filter(isJsonObject) : [];
  // The error route of a site is terminal even if it does not respond.
  const extended = sites.map((site) =>
    site.terminal && Array.isArray(site.handle)
      ? { ...site, handle: [...site.handle, { handler: 'subroute', routes: [servePage] }] }
      : site,
  );
  return { ...own, routes: [logCause, markUnreachable, repeat, ...extended, servePage] };
}
