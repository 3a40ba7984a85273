import { CoveyError } from './errors.ts';

/**
 * Returns the entrances in the routes of a `Settings` response.
 * @throws CoveyError `refused` for a peer of 0.5.0, whose empty list would make an open app look closed
 */
export function entrancesOfRoutes<Entrance>(
  routes: { sites: readonly object[]; ports: readonly object[]; entrances: Entrance[] } | null,
): Entrance[] {
  if (routes === null) return [];
  if (routes.entrances.length > 0 || routes.sites.length + routes.ports.length === 0) return routes.entrances;
  throw new CoveyError('refused', 'The peer is older than covey 0.6.0, and cannot list entrances.', {
    hint: 'Connect to a node that is upgraded, or run `covey cluster upgrade`.',
  });
}
