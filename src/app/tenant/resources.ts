import { SERVICE_DEFAULTS, type Tenant } from '../../access/people.ts';
import { serviceLimitsOf } from '../../access/service-limits.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { ProjectModel } from '../compose/model.ts';

/** The maximum CPUs and memory (in bytes) that services may use. */
export type ResourceTotals = { cpus: number; memory: number };

/** Returns the total for one node of all services in a compose model, or of the named ones. */
export function resourceTotalsOf(
  { services }: Pick<ProjectModel, 'services'>,
  names?: readonly string[],
): ResourceTotals {
  const sum = { cpus: 0, memory: 0 };
  for (const [name, service] of Object.entries(services)) {
    if (names && !names.includes(name)) continue;
    const { cpus, memory } = serviceLimitsOf(service);
    const count = service.scale ?? service.deploy?.replicas ?? 1;
    sum.cpus += count * cpus;
    sum.memory += count * memory;
  }
  return { cpus: rounded(sum.cpus), memory: sum.memory };
}

/** Returns the total of several apps. An app that an older version deployed has no value. */
export const sumResourceTotals = (all: readonly (ResourceTotals | null | undefined)[]): ResourceTotals => ({
  cpus: rounded(all.reduce((sum, each) => sum + (each?.cpus ?? 0), 0)),
  memory: all.reduce((sum, each) => sum + (each?.memory ?? 0), 0),
});

const rounded = (cpus: number): number => Math.round(cpus * 1000) / 1000;

/**
 * Returns the total across all nodes of an app. The master runs all services, and each additional
 * node runs only the multi-node ones.
 */
export function resourceTotalsAcrossNodes(
  onMaster: ResourceTotals,
  perAdditionalNode: ResourceTotals | undefined,
  additionalNodeCount: number,
): ResourceTotals {
  const { cpus, memory } = perAdditionalNode ?? { cpus: 0, memory: 0 };
  return {
    cpus: rounded(onMaster.cpus + additionalNodeCount * cpus),
    memory: onMaster.memory + additionalNodeCount * memory,
  };
}

const formatCpus = (cpus: number): string => `${cpus} ${cpus === 1 ? 'CPU' : 'CPUs'}`;

function describeMemoryExcess(bytes: number, limitBytes: number): string {
  const [used, limit] = [formatSize(bytes), formatSize(limitBytes)];
  return `${used === limit ? 'more than ' : ''}${used} of memory (limit: ${limit})`;
}

/** Returns an error if the app and the tenant's other apps together exceed the tenant's limits. */
export function quotaExceededError(
  { limits }: Tenant,
  own: ResourceTotals,
  others: readonly (ResourceTotals | null | undefined)[],
): CoveyError | undefined {
  const { cpus, memory } = sumResourceTotals([own, ...others]);
  const faults = [
    ...(limits.cpus !== undefined && cpus > limits.cpus + 1e-6
      ? [`${formatCpus(cpus)} (limit: ${limits.cpus})`]
      : []),
    ...(limits.memory !== undefined && memory > limits.memory
      ? [describeMemoryExcess(memory, limits.memory)]
      : []),
  ];
  if (faults.length === 0) return undefined;
  const message = `With this release, your apps would exceed your limits: they could use ${faults.join(' and ')}.`;
  return new CoveyError('denied', message, {
    hint: `Set lower \`cpus\` and \`mem_limit\` values on the app's services. A service without them counts as ${formatCpus(SERVICE_DEFAULTS.cpus)} and ${formatSize(SERVICE_DEFAULTS.memory)}. This app counts as ${formatCpus(own.cpus)} and ${formatSize(own.memory)}.`,
  });
}
