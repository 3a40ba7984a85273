// The limits of memory, CPU, processes and disk that an operator sets for an app.
import { z } from 'zod';
import { withServiceLimits } from '../../access/service-limits.ts';
import { parseSize } from '../../lib/bytes.ts';
import type { ProjectModel } from '../compose/model.ts';
import { refineWith } from '../definition/refine.ts';

/** Docker's minimum. */
const MIN_MEMORY_BYTES = 6 * 1024 ** 2;

const size = z.string().superRefine(refineWith(parseSize));

const containerShape = {
  memory: size
    .pipe(z.string().refine((text) => parseSize(text) >= MIN_MEMORY_BYTES, 'must be at least 6M'))
    .optional()
    .describe('The memory of each container, such as 512M. It cannot use swap.'),
  cpus: z.number().min(0.01).max(1_024).optional().describe('The CPUs of each container, such as 0.5.'),
  processes: z
    .int()
    .min(1)
    .max(4_194_304)
    .optional()
    .describe('The processes and threads of each container.'),
};

/** The limits that a cluster can have as its default. */
export const defaultLimitsSchema = z.strictObject({
  ...containerShape,
  disk: size.optional().describe('The size of all replicated volumes together, such as 20G.'),
});

export const limitsSchema = defaultLimitsSchema.extend({
  services: z
    .record(z.string(), z.strictObject(containerShape))
    .optional()
    .describe('Other limits for the containers of single services.'),
});

export type DefaultLimits = z.output<typeof defaultLimitsSchema>;
export type AppLimits = z.output<typeof limitsSchema>;

const toServiceLimits = ({ memory, cpus, processes }: DefaultLimits) => ({
  memory: memory === undefined ? undefined : parseSize(memory),
  cpus,
  pids: processes,
});

/**
 * Returns the model with the limits. Those of the app replace a service's own, and the cluster's apply only
 * if a service has none.
 */
export function withLimits(
  model: ProjectModel,
  limits: AppLimits = {},
  defaults: DefaultLimits = {},
): { model: ProjectModel; problems: string[] } {
  const { services: named = {}, ...common } = limits;
  const services = Object.entries(model.services).map(([name, service]) => [
    name,
    withServiceLimits(service, toServiceLimits({ ...common, ...named[name] }), toServiceLimits(defaults)),
  ]);
  const unknown = Object.keys(named).filter((name) => !Object.hasOwn(model.services, name));
  return {
    model: { ...model, services: Object.fromEntries(services) },
    problems: unknown.map(
      (name) => `The setting \`limits\` names the service ${name}, which does not exist.`,
    ),
  };
}
