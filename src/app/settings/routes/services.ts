import type { ProjectModel, ProjectService } from '../../compose/model.ts';

export type NamedService = [name: string, service: ProjectService];

/** Removes `profiles` from the services of the enabled profiles, so that they always start. */
export function enableProfiles({ services }: ProjectModel, enabled: readonly string[]): void {
  for (const service of Object.values(services))
    if (service.profiles?.some((profile) => enabled.includes(profile) || enabled.includes('*')))
      delete service.profiles;
}

export const replicaCountOf = ({ scale, deploy }: ProjectService): number => scale ?? deploy?.replicas ?? 1;

/** Whether a service has containers. Call `enableProfiles` first. */
export const isStartedService = (service: ProjectService): boolean =>
  !service.profiles?.length && replicaCountOf(service) > 0;

export const startedServices = ({ services }: ProjectModel): NamedService[] =>
  Object.entries(services).filter(([, service]) => isStartedService(service));

/** Returns the service whose network a service uses: itself, unless it has `service:NAME`. */
export function networkOwnerOf({ services }: ProjectModel, name: string): string {
  const chain = new Set([name]);
  for (const each of chain) {
    const [, other] = /^service:(.+)$/.exec(services[each]?.network_mode ?? '') ?? [];
    if (other !== undefined && Object.hasOwn(services, other)) chain.add(other);
  }
  return [...chain].at(-1) ?? name;
}

/** Returns the services that a service depends on, directly or indirectly. */
export function dependenciesOf({ services }: ProjectModel, name: string): Set<string> {
  const direct = (service: string) => Object.keys(services[service]?.depends_on ?? {});
  const found = new Set(direct(name));
  for (const each of found) for (const other of direct(each)) found.add(other);
  return found;
}

/** Returns the strings in a value of the model, such as a command, joined by spaces. */
export function joinedText(value: unknown): string {
  if (typeof value === 'string') return value;
  return value && typeof value === 'object' ? Object.values(value).map(joinedText).join(' ') : '';
}
