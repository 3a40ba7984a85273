import { SERVICE_DEFAULTS } from './people.ts';

/** The limits of each container of a service. `memory` is in bytes. */
type ServiceLimits = Record<'cpus' | 'memory' | 'pids', number | undefined>;

/** The resource fields of a service in the compose model. */
interface ServiceResources {
  cpus?: unknown;
  mem_limit?: unknown;
  pids_limit?: unknown;
  memswap_limit?: unknown;
  mem_reservation?: unknown;
  deploy?:
    | {
        resources?: {
          limits?: { [Key in keyof ServiceLimits]?: unknown } | null;
          reservations?: { memory?: unknown } | null;
        } | null;
      }
    | null
    | undefined;
}

/** Docker treats `0` and `-1` as unlimited. */
function declaredLimitsOf(service: ServiceResources): ServiceLimits {
  const { limits } = service.deploy?.resources ?? {};
  const first = (...amounts: unknown[]) => amounts.map(Number).find((each) => each > 0);
  return {
    cpus: first(service.cpus, limits?.cpus),
    memory: first(service.mem_limit, limits?.memory),
    pids: first(service.pids_limit, limits?.pids),
  };
}

/**
 * Returns the limits of each container of a tenant's service, which also count toward the quota. A
 * missing limit gets the default.
 */
export function serviceLimitsOf(service: ServiceResources): { cpus: number; memory: number; pids: number } {
  const { cpus, memory, pids } = declaredLimitsOf(service);
  return {
    cpus: cpus ?? SERVICE_DEFAULTS.cpus,
    memory: memory ?? SERVICE_DEFAULTS.memory,
    pids: pids ?? SERVICE_DEFAULTS.pids,
  };
}

/**
 * Returns the service with limits. A new memory limit includes swap, and replaces the reservation, because
 * Docker rejects one that exceeds the limit, and does so only when the container starts.
 * @param defaults apply if neither `limits` nor the service has a value
 */
export function withServiceLimits<Service extends ServiceResources>(
  service: Service,
  limits: ServiceLimits,
  defaults?: ServiceLimits,
): Service {
  const declared = declaredLimitsOf(service);
  const [cpus, memory, pids] = (['cpus', 'memory', 'pids'] as const).map(
    (key) => limits[key] ?? (declared[key] ? undefined : defaults?.[key]),
  );
  const changed = structuredClone(service);
  const resources = changed.deploy?.resources;
  // Compose rejects a file that sets a limit in two places, or mixes the two forms.
  if (resources?.limits && (cpus ?? memory ?? pids)) {
    delete resources.limits;
    Object.assign(changed, fieldsOf(declared));
  }
  if (memory) {
    delete changed.mem_reservation;
    delete resources?.reservations?.memory;
    changed.memswap_limit = `${memory}`;
  }
  return Object.assign(changed, fieldsOf({ cpus, memory, pids }));
}

const fieldsOf = ({ cpus, memory, pids }: ServiceLimits) => ({
  ...(cpus && { cpus }),
  ...(memory && { mem_limit: `${memory}` }),
  ...(pids && { pids_limit: pids }),
});
