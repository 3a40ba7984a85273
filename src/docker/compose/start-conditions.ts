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
  const awaited = Object.values(modelSchema.safeParse(model).data?.services ?? {})
    .flatMap((service) => Object.entries(service.depends_on ?? {}))
    .filter(([, { condition = 'service_started' }]) => condition !== 'service_started');
  return [...new Set(awaited.map(([name]) => name))].sort();
}

/** An entry of `depends_on`. */
export interface StartCondition {
  service: string;
  condition: string;
  required: boolean;
}

/** Returns the conditions of each service, or undefined if none of them waits for a health check. */
export function healthConditionsOf(model: unknown): Map<string, StartCondition[]> | undefined {
  const entries = Object.entries(modelSchema.safeParse(model).data?.services ?? {}).map(([name, each]) => {
    const conditions = Object.entries(each.depends_on ?? {}).map(
      ([service, { condition = 'service_started', required = true }]) => ({ service, condition, required }),
    );
    return [name, conditions] as const;
  });
  const awaitsHealth = entries.some(([, all]) =>
    all.some(({ condition }) => condition === 'service_healthy'),
  );
  return awaitsHealth ? new Map(entries) : undefined;
}

/** Returns whether Compose runs hooks, or copies secrets or configs, when it starts a container. */
export function hasStartActions(model: unknown): boolean {
  const services = modelSchema.safeParse(model).data?.services;
  return (
    services === undefined ||
    Object.values(services).some(
      (each) => each.post_start?.length || each.secrets?.length || each.configs?.length,
    )
  );
}

/** Returns whether existing containers need more than a start in the order of their dependencies. */
export const needsComposeToStart = (model: unknown): boolean =>
  hasStartActions(model) || awaitedServicesOf(model).length > 0;
