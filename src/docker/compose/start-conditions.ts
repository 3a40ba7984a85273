import { z } from 'zod';

const list = z.array(z.unknown()).nullish();
const modelSchema = z.object({
  services: z.record(
    z.string(),
    z.object({
      depends_on: z
        .record(z.string(), z.object({ condition: z.string().optional(), required: z.boolean().optional() }))
        .nullish(),
      post_start: list,
      secrets: list,
      configs: list,
    }),
  ),
});

/** Returns the services that must be healthy or complete before Compose starts another one. */
export function awaitedServicesOf(model: unknown): string[] {
  const conditions = [...startConditionsOf(model).values()].flat();
  const awaited = conditions.filter(({ condition }) => condition !== 'service_started');
  return [...new Set(awaited.map(({ service }) => service))].sort();
}

/** An entry of `depends_on`. */
export interface StartCondition {
  service: string;
  condition: string;
  required: boolean;
}

/** Returns the conditions of each service. */
export function startConditionsOf(model: unknown): Map<string, StartCondition[]> {
  const entries = Object.entries(modelSchema.safeParse(model).data?.services ?? {}).map(([name, each]) => {
    const conditions = Object.entries(each.depends_on ?? {}).map(
      ([service, { condition = 'service_started', required = true }]) => ({ service, condition, required }),
    );
    return [name, conditions] as const;
  });
  return new Map(entries);
}

/** Returns the services for which Compose runs hooks, or may copy secrets or configs, at the start. */
export function servicesWithStartActions(model: unknown): string[] {
  return Object.entries(modelSchema.safeParse(model).data?.services ?? {})
    .filter(([, each]) => each.post_start?.length || each.secrets?.length || each.configs?.length)
    .map(([name]) => name);
}

/** Returns the services whose successful exit other services wait for. */
export const taskServicesOf = (model: unknown): string[] =>
  [...startConditionsOf(model).values()]
    .flat()
    .flatMap(({ service, condition }) => (condition === 'service_completed_successfully' ? [service] : []));
