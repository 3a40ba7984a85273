import { SERVICE_DEFAULTS } from './people.ts';

/** The resource fields of a service in the compose model. */
interface ServiceResources {
  cpus?: unknown;
  mem_limit?: unknown;
  pids_limit?: unknown;
  deploy?:
    | { resources?: { limits?: { cpus?: unknown; memory?: unknown; pids?: unknown } | null } | null }
    | null
    | undefined;
}

/**
 * Returns the limits of each container of a tenant's service, which also count toward the quota. A
 * missing limit gets the default. So do `0` and `-1`, which Docker treats as unlimited.
 */
export function serviceLimitsOf(service: ServiceResources): { cpus: number; memory: number; pids: number } {
  const { limits } = service.deploy?.resources ?? {};
  const first = (...amounts: unknown[]) => amounts.map(Number).find((each) => each > 0);
  return {
    cpus: first(service.cpus, limits?.cpus) ?? SERVICE_DEFAULTS.cpus,
    memory: first(service.mem_limit, limits?.memory) ?? SERVICE_DEFAULTS.memory,
    pids: first(service.pids_limit, limits?.pids) ?? SERVICE_DEFAULTS.pids,
  };
}
