import { z } from 'zod';
import { modelRoutesSchema, ROUTES_KEY } from './service-routes.ts';

/** The fields that covey reads from the output of `docker compose config --format json`. */
export const composeSchema = z.object({
  services: z.record(
    z.string(),
    z.object({
      image: z.string().nullish(),
      container_name: z.string().optional(),
      environment: z.record(z.string(), z.string().nullable()).nullish(),
      networks: z.record(z.string(), z.unknown()).nullish(),
      ports: z
        .array(
          z.looseObject({
            target: z.union([z.string(), z.number()]).nullish(),
            published: z.union([z.string(), z.number()]).nullish(),
            protocol: z.string().nullish(),
            host_ip: z.string().nullish(),
          }),
        )
        .nullish(),
      expose: z.array(z.union([z.string(), z.number()])).nullish(),
      labels: z.record(z.string(), z.unknown()).nullish(),
      build: z.unknown().optional(),
      depends_on: z.record(z.string(), z.unknown()).nullish(),
      volumes: z
        .array(
          z.object({
            type: z.string().nullish(),
            source: z.string().nullish(),
            target: z.string().nullish(),
            read_only: z.boolean().nullish(),
            bind: z.object({ create_host_path: z.boolean().nullish() }).nullish(),
          }),
        )
        .nullish(),
      tmpfs: z.union([z.string(), z.array(z.string())]).nullish(),
      secrets: z.array(z.object({ source: z.string() })).nullish(),
      configs: z.array(z.object({ source: z.string() })).nullish(),
      devices: z.array(z.union([z.string(), z.object({ source: z.string().nullish() })])).nullish(),
      volumes_from: z.array(z.string()).nullish(),
      external_links: z.array(z.string()).nullish(),
      network_mode: z.string().nullish(),
      pid: z.string().nullish(),
      ipc: z.string().nullish(),
      mac_address: z.string().nullish(),
      scale: z.number().nullish(),
      deploy: z.object({ replicas: z.number().nullish() }).nullish(),
    }),
  ),
  networks: z
    .record(
      z.string(),
      z
        .object({
          name: z.string().nullish(),
          external: z.boolean().nullish(),
          driver: z.string().nullish(),
          ipam: z.object({ config: z.array(z.record(z.string(), z.unknown())).nullish() }).nullish(),
          enable_ipv6: z.boolean().nullish(),
        })
        .nullish(),
    )
    .nullish(),
  volumes: z
    .record(
      z.string(),
      z
        .object({
          name: z.string().nullish(),
          driver: z.string().nullish(),
          driver_opts: z.record(z.string(), z.unknown()).nullish(),
          external: z.boolean().nullish(),
          labels: z.record(z.string(), z.string()).nullish(),
        })
        .nullish(),
    )
    .nullish(),
  secrets: z
    .record(
      z.string(),
      z.object({ name: z.string().nullish(), external: z.boolean().nullish(), file: z.string().nullish() }),
    )
    .nullish(),
  configs: z.record(z.string(), z.object({ file: z.string().nullish() })).nullish(),
  'x-covey': z.unknown().optional(),
  [ROUTES_KEY]: modelRoutesSchema,
});

export type ComposeConfig = z.output<typeof composeSchema>;
export type ComposeService = ComposeConfig['services'][string];

export function serviceReplicas(service: ComposeService): number {
  return service.scale ?? service.deploy?.replicas ?? 1;
}

/** Returns the name that compose v2 gives the service's first container. */
export function containerName(project: string, name: string, service: ComposeService): string {
  return service.container_name ?? `${project}-${name}-1`;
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

export function joinsNetwork(config: ComposeConfig, service: ComposeService, network: string): boolean {
  return Object.keys(service.networks ?? {}).some((key) => (config.networks?.[key]?.name ?? key) === network);
}

export function volumeName(project: string, short: string, volume: { name?: string | null } | null): string {
  return volume?.name ?? `${project}_${short}`;
}

/** Returns the full names of the app's own volumes. Compose prints only those that are in use. */
export function volumeNames({ volumes }: ComposeConfig, project: string): string[] {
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
