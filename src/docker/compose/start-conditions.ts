import type { ProjectModel } from '../../app/compose/model.ts';

/** Returns the services that must be healthy or complete before Compose starts another one. */
export function awaitedServicesOf(model: ProjectModel | undefined): string[] {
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
export function startConditionsOf(model: ProjectModel | undefined): Map<string, StartCondition[]> {
  const entries = Object.entries(model?.services ?? {}).map(([name, each]) => {
    const conditions = Object.entries(each.depends_on ?? {}).map(([service, entry]) => ({
      service,
      condition: entry?.condition ?? 'service_started',
      required: entry?.required ?? true,
    }));
    return [name, conditions] as const;
  });
  return new Map(entries);
}

/** Returns the services for which Compose runs hooks, or may copy secrets or configs, at the start. */
export function servicesWithStartActions(model: ProjectModel | undefined): string[] {
  return Object.entries(model?.services ?? {})
    .filter(([, each]) => each.post_start?.length || each.secrets?.length || each.configs?.length)
    .map(([name]) => name);
}

/** Returns the services whose successful exit other services wait for. */
export const taskServicesOf = (model: ProjectModel | undefined): string[] =>
  [...startConditionsOf(model).values()]
    .flat()
    .flatMap(({ service, condition }) => (condition === 'service_completed_successfully' ? [service] : []));
