import { createHash } from 'node:crypto';
import { z } from 'zod';
import { appNetworkOf, CLUSTER_NETWORK, tenantNetworkOf } from '../../access/people.ts';
import { serviceLimitsOf, withServiceLimits } from '../../access/service-limits.ts';
import type { ProjectModel, ProjectNetwork, ProjectService } from '../../app/compose/model.ts';
import { ROUTES_KEY } from '../../app/definition/service-routes.ts';
import { CoveyError } from '../../lib/errors.ts';

/** The tenant who owns a release, and the cluster's settings for that tenant's containers. */
export interface TenantRunSettings {
  name: string;
  /** A Docker runtime. If absent, the compose file or the node's default selects the runtime. */
  runtime?: string | undefined;
}

/**
 * - `MKNOD`: a device node in a volume would expose the host's disks to anyone who can access that
 *   volume on the host.
 * - `NET_RAW`: with forged frames, a container could route traffic through Caddy's container, which
 *   is on all networks and forwards packets.
 *
 * Entrypoints rely on Docker's other default capabilities to change the owner of directories,
 * switch users and signal their workers.
 */
const DROPPED_CAPABILITIES = ['MKNOD', 'NET_RAW'];

const NO_NEW_PRIVILEGES = 'no-new-privileges';

const BRIDGE_NAME_OPTION = 'com.docker.network.bridge.name';

/**
 * Returns the interface name of a tenant's network or of an app's proxy network. A firewall matches all of them with `cvt-+`.
 */
export const tenantBridgeName = (network: string): string =>
  `cvt-${createHash('sha256').update(network).digest('hex').slice(0, 8)}`;

/** The service keys that `withTenancy` replaces in the pinned file. */
const REPLACED_KEYS: readonly string[] = [
  ...['cpus', 'mem_limit', 'mem_reservation', 'memswap_limit', 'pids_limit', 'deploy'],
  ...['security_opt', 'cap_drop', 'logging', 'runtime'],
];

/** The declared values that `withTenancy` replaced. Compose prints null for an empty value. */
export const tenancySourceSchema = z.object({
  name: z.string(),
  services: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
  /** The keys of the networks that were replaced with the tenant's network. */
  networks: z.array(z.string()).nullish(),
});

/**
 * Returns the compose model of a tenant's release. Each service gets resource limits, and the
 * tenant's network replaces the shared one.
 * Errors: `refused` for networks that are not the app's own, and for names by which the app could
 * impersonate another app or host.
 */
export function withTenancy(
  model: ProjectModel,
  { name: tenant, runtime }: TenantRunSettings,
): { config: ProjectModel; before: z.input<typeof tenancySourceSchema> } {
  const { services, networks, ...rest } = model;
  const project = model.name ?? '';
  const sharedKeys = Object.entries(networks ?? {}).flatMap(([key, each]) =>
    (each?.name ?? key) === CLUSTER_NETWORK ? [key] : [],
  );
  const ownProxyKeys = Object.keys(networks ?? {}).filter((key) =>
    isOwnProxyNetwork(project, networks?.[key]),
  );
  const proxyKeys = [...sharedKeys, ...ownProxyKeys];
  const entries = Object.entries(services);
  rejectForeignNetworks([
    ...Object.entries(networks ?? {}).flatMap(([key, each]) =>
      proxyKeys.includes(key) || isPrivateNetwork(project, each) ? [] : [key],
    ),
    ...entries.flatMap(([name, { network_mode: mode }]) =>
      typeof mode !== 'string' || mode === 'none' || mode.startsWith('service:')
        ? []
        : [`${mode} (service ${name})`],
    ),
  ]);
  const nameScope = { project, proxyKeys, hasGeneratedRoutes: ROUTES_KEY in rest };
  rejectShadowingNames(entries.flatMap(([name, each]) => shadowingNames(name, each, nameScope)));
  const changedNetworks = Object.entries(networks ?? {}).map(([key, each]) => {
    if (sharedKeys.includes(key)) return [key, { ...each, name: tenantNetworkOf(tenant) }];
    if (ownProxyKeys.includes(key)) return [key, each];
    const bridge = tenantBridgeName(each?.name ?? `${project}_${key}`);
    return [key, { ...each, driver_opts: { [BRIDGE_NAME_OPTION]: bridge } }];
  });
  return {
    config: {
      ...rest,
      services: Object.fromEntries(entries.map(([name, each]) => [name, withLimits(each, runtime)])),
      ...(networks && { networks: Object.fromEntries(changedNetworks) }),
    },
    before: {
      name: tenant,
      services: Object.fromEntries(entries.map(([name, each]) => [name, replacedValuesOf(each)])),
      networks: sharedKeys,
    },
  };
}

/** Reverses `withTenancy`, and returns the model that the repository declares. */
export function withoutTenancy(
  model: ProjectModel,
  source: z.output<typeof tenancySourceSchema>,
): ProjectModel {
  const { services, networks } = model;
  const declared = Object.entries(services).map(([name, each]) => {
    const others = Object.entries(each).filter(([key]) => !REPLACED_KEYS.includes(key));
    return [name, { ...Object.fromEntries(others), ...source.services?.[name] }];
  });
  const changedNetworks = Object.entries(networks ?? {}).map(([key, each]) => {
    if (source.networks?.includes(key)) return [key, { ...each, name: CLUSTER_NETWORK }];
    const { driver_opts: _, ...declaredNetwork } = each ?? {};
    return [key, declaredNetwork];
  });
  return {
    ...model,
    services: Object.fromEntries(declared),
    ...(networks && { networks: Object.fromEntries(changedNetworks) }),
  };
}

function replacedValuesOf(service: ProjectService): Record<string, unknown> {
  return Object.fromEntries(Object.entries(service).filter(([key]) => REPLACED_KEYS.includes(key)));
}

/** Applies a tenant's limits and restrictions to a service. */
function withLimits(declared: ProjectService, runtime: string | undefined): ProjectService {
  const { logging: _, ...service } = withServiceLimits(declared, serviceLimitsOf(declared));
  const { security_opt: security, cap_drop: dropped } = service;
  return {
    ...service,
    security_opt: [
      ...(security ?? []).filter((each) => !each.startsWith(NO_NEW_PRIVILEGES)),
      `${NO_NEW_PRIVILEGES}:true`,
    ],
    cap_drop: [...new Set([...(dropped ?? []), ...DROPPED_CAPABILITIES])],
    ...(runtime && { runtime }),
  };
}

/**
 * Whether compose creates the network for this app only. Compose reuses any existing network of the
 * same name, and a driver or its options could give access to the host's networks.
 */
function isPrivateNetwork(project: string, declared: ProjectNetwork | null): boolean {
  const { name: customName, external, driver, driver_opts: options } = declared ?? {};
  const isPlain = (driver ?? 'bridge') === 'bridge' && Object.keys(options ?? {}).length === 0;
  return (
    !external &&
    isPlain &&
    (!customName || [`${project}_`, `${project}-`].some((prefix) => customName.startsWith(prefix)))
  );
}

const isOwnProxyNetwork = (project: string, declared: ProjectNetwork | null | undefined): boolean =>
  Boolean(declared?.external) && declared?.name === appNetworkOf(project);

function rejectForeignNetworks(names: readonly string[]): void {
  if (names.length === 0) return;
  const message = `A tenant's app is not allowed to use these networks: ${names.join(', ')}.`;
  const hint = `Use ${CLUSTER_NETWORK} (external), or declare networks without \`external\`, \`name\`, \`driver\` and \`driver_opts\`.`;
  throw new CoveyError('refused', message, { hint });
}

/** Matches compose's container names: `PROJECT-SERVICE-1`, if the project ends in five hex digits. */
const CONTAINER_NAME = /^([a-z\d]*[\da-f]{5})[-_].+[-_]\d+$/;

/**
 * The same for any project, such as `shop-web-1`. It applies only to apps with settings, because
 * others may already have such a name. Their aliases are removed if a container gets that name.
 */
const ANY_CONTAINER_NAME = /^([a-z\d]+)-.+-\d+$/;

/**
 * Returns the names of a service that resemble an external host or a container of another app.
 * Caddy is on the networks of all tenants, and Docker resolves a name on whichever network has it,
 * so such a name could divert Caddy's requests.
 */
function shadowingNames(
  name: string,
  service: ProjectService,
  {
    project,
    proxyKeys,
    hasGeneratedRoutes,
  }: { project: string; proxyKeys: readonly string[]; hasGeneratedRoutes: boolean },
): string[] {
  const { networks, hostname, container_name: container } = service;
  const joined = proxyKeys.filter((key) => key in (networks ?? {}));
  if (joined.length === 0) return [];
  const aliases = joined.flatMap((key) => networks?.[key]?.aliases ?? []);
  const names = [name, ...(hostname ? [hostname] : []), ...aliases];
  const shadowing = names.filter((each) => {
    const lower = each.toLowerCase();
    const [, owner] =
      CONTAINER_NAME.exec(lower) ?? (hasGeneratedRoutes ? ANY_CONTAINER_NAME.exec(lower) : null) ?? [];
    return each.includes('.') || (owner !== undefined && owner !== project);
  });
  return [...shadowing, ...(container ? [container] : [])].map((each) => `${each} (service ${name})`);
}

function rejectShadowingNames(names: readonly string[]): void {
  if (names.length === 0) return;
  const message = `These names could shadow an external host or another app on ${CLUSTER_NETWORK}: ${names.join(', ')}.`;
  const hint =
    'Remove `container_name`. For the service, its `hostname` and its `aliases`, use names that contain no dot and do not resemble a container of another app.';
  throw new CoveyError('refused', message, { hint });
}
