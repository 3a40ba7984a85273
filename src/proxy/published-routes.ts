import { routesOf } from '../app/entrances/record-routes.ts';
import type { PortRoute } from '../app/entrances/routes.ts';
import type { AppRecord } from '../app/record.ts';

/** Returns the routes of the ports in `ports` that HAProxy forwards. */
export const publishedRoutesOf = (record: AppRecord): PortRoute[] =>
  Object.keys(record.haproxy).length === 0
    ? []
    : routesOf(record).ports.filter(({ kind, is_proxied: isProxied }) => kind === 'port' && isProxied);
