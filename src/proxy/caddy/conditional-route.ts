import type { JsonObject } from '../../lib/json.ts';

/** A route that applies only to the requests that satisfy one of its matcher sets. */
export interface ConditionalRoute {
  readonly match: readonly [object, ...object[]];
  readonly handle: readonly object[];
}

/**
 * Returns one route with the effect of several that few requests match. Every route that a request
 * passes deepens its stack, which Go must grow for each HTTP/2 request. Caddy also compiles a subroute
 * for every request that enters it, so the other requests skip it.
 */
export function combineRoutes(routes: readonly ConditionalRoute[]): JsonObject {
  return {
    match: [...new Set(routes.flatMap(({ match }) => match))],
    handle: [{ handler: 'subroute', routes }],
  };
}
