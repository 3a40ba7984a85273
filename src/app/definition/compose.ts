import type { ProjectModel, ProjectService } from '../compose/model.ts';

export function serviceReplicas(service: ProjectService): number {
  return service.scale ?? service.deploy?.replicas ?? 1;
}

/** Returns the name that compose v2 gives the service's first container. */
function containerName(project: string, name: string, service: ProjectService): string {
  return service.container_name ?? `${project}-${name}-1`;
}

/** Returns service -> container, for the services that have one. */
export function containersOf({ services }: ProjectModel, project: string): Record<string, string> {
  const running = Object.entries(services).filter(([, service]) => serviceReplicas(service) > 0);
  return Object.fromEntries(running.map(([name, service]) => [name, containerName(project, name, service)]));
}

/**
 * Returns why the proxy cannot resolve a container name, as a clause that follows "its name".
 * Returns undefined if the name is usable.
 */
export function containerNameFault(container: string, proxy: 'caddy' | 'haproxy'): string | undefined {
  const labels = container.split('.');
  const long = labels.find((label) => label.length > 63);
  if (long !== undefined)
    return `has ${long.length} characters${labels.length > 1 ? ' in a row without a dot' : ''}, but the limit for a host name is 63`;
  if (container.length > 253)
    return `has ${container.length} characters, but the limit for a host name is 253`;
  if (labels.includes('')) return 'ends with a dot or has two dots in a row';
  if (proxy === 'haproxy') return undefined;
  if (labels.some((label) => /^-|-$/.test(label))) return 'has a part that starts or ends with a hyphen';
  return /^[\d.]+$/.test(container) ? 'consists only of digits' : undefined;
}

export function volumeName(project: string, short: string, volume: { name?: string | null } | null): string {
  return volume?.name ?? `${project}_${short}`;
}

/** Returns the full names of the app's own volumes. Compose prints only those that are in use. */
export function volumeNames({ volumes }: ProjectModel, project: string): string[] {
  return Object.entries(volumes ?? {})
    .filter(([, volume]) => !volume?.external)
    .map(([short, volume]) => volumeName(project, short, volume ?? null));
}

export const CACHE_LABEL = 'covey.cache';

/** Whether a volume with these labels is a cache, whose data may be lost. */
export const isCacheVolume = (labels: Readonly<Record<string, string>> | null | undefined): boolean =>
  labels?.[CACHE_LABEL] === 'true';

/** Whether a volume driver's name is that of covey's driver, also without its tag or with a typo. */
export const resemblesCoveyDriver = (driver: string): boolean => /but+er-?vol/i.test(driver);
