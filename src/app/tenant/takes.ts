import { boundsOf } from '../../access/bounds.ts';
import { SERVICE_DEFAULTS, type Tenant } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';

/** What services may take at most, of processors and of memory in bytes. */
export type Takes = { cpus: number; memory: number };

type Declared = Parameters<typeof boundsOf>[0] & { scale?: number; deploy?: { replicas?: number } };

/**
 * All of its services together, or those that are named, by what compose prints of them: on one
 * node.
 */
export function takesOf(config: unknown, names?: readonly string[]): Takes {
  const services = (config as { services?: Record<string, Declared> } | null)?.services ?? {};
  const sum = { cpus: 0, memory: 0 };
  for (const [name, service] of Object.entries(services)) {
    if (names && !names.includes(name)) continue;
    const { cpus, memory } = boundsOf(service);
    const count = service.scale ?? service.deploy?.replicas ?? 1;
    sum.cpus += count * cpus;
    sum.memory += count * memory;
  }
  return { cpus: rounded(sum.cpus), memory: sum.memory };
}

/** Of several apps; of one that an older version deployed it is not known. */
export const sumOf = (all: readonly (Takes | null | undefined)[]): Takes => ({
  cpus: rounded(all.reduce((sum, each) => sum + (each?.cpus ?? 0), 0)),
  memory: all.reduce((sum, each) => sum + (each?.memory ?? 0), 0),
});

const rounded = (cpus: number): number => Math.round(cpus * 1000) / 1000;

/** On all nodes of an app, of which those besides the master have only some of its services. */
export function takesOnAll(all: Takes, beside: Takes | undefined, further: number): Takes {
  const { cpus, memory } = beside ?? { cpus: 0, memory: 0 };
  return { cpus: rounded(all.cpus + further * cpus), memory: all.memory + further * memory };
}

const MIB = 1024 * 1024;

const formatCpus = (cpus: number): string => `${cpus} ${cpus === 1 ? 'CPU' : 'CPUs'}`;

/**
 * What is too much of an app, with all other apps of its tenant; undefined: it is within the
 * limits.
 */
export function excess(
  { limits }: Tenant,
  own: Takes,
  others: readonly (Takes | null | undefined)[],
): CoveyError | undefined {
  const { cpus, memory } = sumOf([own, ...others]);
  const faults = [
    ...(limits.cpus !== undefined && cpus > limits.cpus + 1e-6
      ? [`${formatCpus(cpus)} (limit: ${limits.cpus})`]
      : []),
    ...(limits.memory !== undefined && memory > limits.memory
      ? [`${Math.ceil(memory / MIB)} MiB of memory (limit: ${Math.floor(limits.memory / MIB)} MiB)`]
      : []),
  ];
  if (faults.length === 0) return undefined;
  const what = `With this release, your apps would exceed your limits: they could use ${faults.join(' and ')}.`;
  return new CoveyError('denied', what, {
    hint: `Set lower \`cpus\` and \`mem_limit\` values on the app's services. A service without them counts as ${formatCpus(SERVICE_DEFAULTS.cpus)} and ${SERVICE_DEFAULTS.memory / MIB} MiB. This app counts as ${formatCpus(own.cpus)} and ${Math.ceil(own.memory / MIB)} MiB.`,
  });
}
