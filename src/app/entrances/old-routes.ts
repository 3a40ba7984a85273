// Version 0.5.0 and earlier stored routes only as the text for the proxies, even the generated ones.
import type { ServiceRoutes } from '../definition/service-routes.ts';
import type { AppRecord } from '../record.ts';
import type { AppRoutes } from './routes.ts';
import { distinctRoutes } from './routes.ts';
import { portRoutesInRecord, servicesByHostOf, siteRoutesIn } from './text-routes.ts';

/** Returns the generated texts of a pinned model that does not have their routes as data. */
export const generatedBy050 = ({ CADDYFILE, HAPROXY, sites, ports }: ServiceRoutes = {}) => ({
  CADDYFILE: sites ? undefined : CADDYFILE,
  HAPROXY: ports ? undefined : HAPROXY,
});

export type RecordTexts = Pick<AppRecord, 'caddyfile' | 'haproxy' | 'ct' | 'settings' | 'balanced'>;

/** Derives the routes from a record's text. An invalid text has none, and is reported as a quarantine. */
export function routesInRecordTexts({ caddyfile, haproxy, ct, settings, balanced }: RecordTexts): AppRoutes {
  const services = servicesByHostOf(ct);
  const ports = portRoutesInRecord(haproxy, Boolean(settings), {
    services,
    isSpread: (service) => balanced?.ports?.includes(service) ?? false,
  });
  return {
    sites: distinctRoutes(siteRoutesIn(caddyfile, services)),
    ports: distinctRoutes(ports),
    networks: [],
    is_partial: true,
  };
}
