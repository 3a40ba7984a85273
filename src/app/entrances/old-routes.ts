// Version 0.5.0 and earlier stored routes only as the text for the proxies, even the generated ones.
import { unlessInvalid } from '../../lib/errors.ts';
import { readHaproxy } from '../../render/haproxy/definition.ts';
import type { HaproxyDefinition } from '../../render/haproxy/sections.ts';
import type { ServiceRoutes } from '../definition/service-routes.ts';
import type { AppRecord } from '../record.ts';
import type { AppRoutes } from './routes.ts';
import { distinctRoutes } from './routes.ts';
import { portRoutesIn, servicesByHostOf, siteRoutesIn } from './text-routes.ts';

/** Returns the generated texts of a pinned model that does not have their routes as data. */
export const generatedBy050 = ({ CADDYFILE, HAPROXY, sites, ports }: ServiceRoutes = {}) => ({
  CADDYFILE: sites ? undefined : CADDYFILE,
  HAPROXY: ports ? undefined : HAPROXY,
});

export type RecordTexts = Pick<AppRecord, 'caddyfile' | 'haproxy' | 'ct' | 'settings' | 'balanced'>;

/** Derives the routes from a record's text. An invalid text has none, and is reported as a quarantine. */
export function routesInRecordTexts({ caddyfile, haproxy, ct, settings, balanced }: RecordTexts): AppRoutes {
  const services = servicesByHostOf(ct);
  const definition = unlessInvalid(() => readHaproxy(haproxy)) ?? {};
  const ports = portRoutesIn(definition, {
    services,
    isGenerated: (entry) => Boolean(settings) && hasGeneratedForm(definition, entry),
    isSpread: (service) => balanced?.ports?.includes(service) ?? false,
  });
  return {
    sites: distinctRoutes(siteRoutesIn(caddyfile, services)),
    ports: distinctRoutes(ports),
    networks: [],
    is_partial: true,
  };
}

/** Whether an entry has the name, the `bind` and the backend that covey generates for a port. */
function hasGeneratedForm(definition: HaproxyDefinition, entry: string): boolean {
  const { frontend, backends = [] } = definition[entry] ?? {};
  return backends.some(
    ({ name, peer_port: port }) =>
      name === entry && entry.endsWith(`-port-${port}`) && frontend?.bind.includes(`*:${port}`),
  );
}
