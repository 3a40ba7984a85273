// Applies the tenant policy to a compose file that compose has not loaded. A deploy applies it again to
// the real model, so this only selects the templates that are worth offering to a tenant.

import { NO_LIMITS, type Tenant } from '../../../access/people.ts';
import { asObject, isJsonObject, type JsonObject } from '../../../lib/json.ts';
import { hasKeyTrait } from '../../compose/keys.ts';
import { isPortAllowed } from '../../tenant/hosts.ts';
import { tenantHostNameFault } from '../../tenant/names.ts';
import { tenantServiceRules } from '../../tenant/policy.ts';
import { quotaExceededError, type ResourceTotals, resourceTotalsOf } from '../../tenant/resources.ts';
import type { PolicyScope } from '../../tenant/rule.ts';
import { type ComposeDocument, itemsOf, splitAtColons } from '../compose-document.ts';

export const templateScopeOf = ({ services }: ComposeDocument): PolicyScope => ({
  limits: NO_LIMITS,
  project: 'template',
  releaseDir: '/',
  leaving: new Set(),
  driver: '',
  services: Object.keys(services),
  proxiedServices: [],
  upstreamServices: [],
  fileSecrets: [],
  taken: [],
  isAdapted: true,
});

export const violatesTenantRule = (
  key: string,
  value: unknown,
  service: string,
  document: ComposeDocument,
): boolean =>
  value !== undefined &&
  (tenantServiceRules[key]?.(value, ['services', service, key], templateScopeOf(document)).length ?? 0) > 0;

/** The part of a tenant's limits that a template uses. */
export interface TenantNeeds {
  /** The published ports. A port that is not a number is NaN. */
  ports: number[];
  resources: ResourceTotals;
  hasSites: boolean;
}

/** Returns undefined if no tenant may deploy the project, which must have no access to the host. */
export function tenantNeedsOf(document: ComposeDocument): TenantNeeds | undefined {
  const services = Object.entries(document.services);
  const isForbidden = ([name, service]: [string, JsonObject]) =>
    tenantHostNameFault(name, name, templateScopeOf(document)) !== undefined ||
    Object.entries(service).some(
      ([key, value]) =>
        hasKeyTrait('services.*', key, 'filters-catalog') && violatesTenantRule(key, value, name, document),
    ) ||
    violatesTenantRule('sysctls', service.sysctls && sysctlsOf(service.sysctls), name, document) ||
    itemsOf(service.cap_add).length > 0;
  if (services.some(isForbidden)) return undefined;
  const upstreams = itemsOf(asObject(document['x-covey']).domains).map(
    (domain) => String(domain).split('=')[1],
  );
  return {
    ports: services.flatMap(([name, { ports }]) =>
      itemsOf(ports).flatMap((port) => publishedPortsOf(port, name, upstreams)),
    ),
    resources: resourceTotalsOf({
      services: Object.fromEntries(services.map(([name, service]) => [name, withBytes(service)])),
    }),
    hasSites: upstreams.length > 0,
  };
}

const sysctlsOf = (value: unknown): JsonObject =>
  Array.isArray(value) ? Object.fromEntries(value.map((item) => String(item).split('='))) : asObject(value);

/** Returns the first and the last port of a range. It is empty for a port that covey does not open. */
function publishedPortsOf(port: unknown, service: string, upstreams: readonly unknown[]): number[] {
  const [target, published] = isJsonObject(port)
    ? [port.target, port.published]
    : splitAtColons(String(port)).reverse();
  const isClosed = published === undefined || upstreams.includes(`${service}:${target}`);
  return isClosed ? [] : String(published).split('-').map(Number);
}

function withBytes(service: JsonObject): JsonObject {
  const memory = service.mem_limit ?? Object(service.deploy).resources?.limits?.memory;
  const [, count, unit = ''] = /^([\d.]+) ?([kmg]?)/.exec(String(memory).toLowerCase()) ?? [];
  return { ...service, mem_limit: Number(count) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit) };
}

/** Whether the tenant's limits have room for the template, apart from the tenant's other apps. */
export function fitsTenant(needs: TenantNeeds | undefined, tenant: Tenant): boolean {
  const { domains, ports } = tenant.limits;
  if (needs === undefined || (needs.hasSites && domains.length === 0)) return false;
  return (
    needs.ports.every((port) => isPortAllowed(port, port, ports)) &&
    !quotaExceededError(tenant, needs.resources, [])
  );
}
