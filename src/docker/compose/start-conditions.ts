import { z } from 'zod';

const list = z.array(z.unknown()).nullish();
const modelSchema = z.object({
  services: z.record(
    z.string(),
    z.object({
      depends_on: z.record(z.string(), z.object({ condition: z.string().optional() })).nullish(),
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

/**
 * Returns whether Compose does more to start existing containers than to start them in the order of
 * their dependencies. It also waits for conditions, runs hooks, and copies secrets and configs.
 */
export function needsComposeToStart(model: unknown): boolean {
  const services = modelSchema.safeParse(model).data?.services;
  return (
    services === undefined ||
    awaitedServicesOf(model).length > 0 ||
    Object.values(services).some(
      (each) => each.post_start?.length || each.secrets?.length || each.configs?.length,
    )
  );
}
