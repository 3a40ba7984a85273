import { createHash } from 'node:crypto';
import { z } from 'zod';
import { boundsOf } from '../../access/bounds.ts';
import { CLUSTER_NETWORK, networkOf } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';

/** Whose app a release is, and how the cluster has its containers run. */
export interface Tenancy {
  name: string;
  /** Of Docker's runtimes; absent: the node's default, or what the compose file says. */
  runtime?: string | undefined;
}

/**
 * `MKNOD`: device nodes in a volume would lead whoever reaches that on the host to its disks.
 * `NET_RAW`: by frames of its own making a container could send through Caddy's, which is on all
 * networks and forwards. All else that Docker gives is what entrypoints go by: they take over
 * folders, become another user and end their workers.
 */
const DROPPED = ['MKNOD', 'NET_RAW'];

const NO_NEW_PRIVILEGES = 'no-new-privileges';

const BRIDGE = 'com.docker.network.bridge.name';

/** The interface of a tenant's network: a firewall can name all of them by `cvt-+`. */
export const bridgeOf = (network: string): string =>
  `cvt-${createHash('sha256').update(network).digest('hex').slice(0, 8)}`;

const amount = z.union([z.string(), z.number()]).nullish();
const texts = z.array(z.string()).nullish();

/** Of a service, what stands otherwise in the sealed file. */
const replaced = {
  cpus: amount,
  mem_limit: amount,
  mem_reservation: amount,
  memswap_limit: amount,
  pids_limit: amount,
  deploy: z
    .looseObject({
      resources: z
        .looseObject({
          limits: z.looseObject({ cpus: amount, memory: amount, pids: amount }).nullish(),
          reservations: z.looseObject({ memory: amount }).nullish(),
        })
        .nullish(),
    })
    .nullish(),
  security_opt: texts,
  cap_drop: texts,
  logging: z.unknown().optional(),
  runtime: z.string().nullish(),
};
const REPLACED: readonly string[] = Object.keys(replaced);

const service = z.looseObject({
  ...replaced,
  container_name: z.string().nullish(),
  hostname: z.string().nullish(),
  network_mode: z.string().nullish(),
  networks: z.record(z.string(), z.looseObject({ aliases: texts }).nullable()).nullish(),
});
type Service = z.output<typeof service>;

const network = z.looseObject({
  name: z.string().nullish(),
  external: z.boolean().nullish(),
  driver: z.string().nullish(),
  driver_opts: z.looseObject({}).nullish(),
});

const config = z.looseObject({
  name: z.string().default(''),
  services: z.record(z.string(), service).default({}),
  networks: z.record(z.string(), network.nullable()).nullish(),
});

/** What the repository declares in the place of that; compose prints null for what is empty. */
export const declaredBefore = z.object({
  name: z.string(),
  services: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
  /** Short names of the networks that are the tenant's now. */
  networks: texts,
});

/**
 * The compose file of a tenant's release: each service within bounds, and on the tenant's own
 * network where it declares the common one. Errors: `refused` for other networks than its own, and
 * for names by which others might find it in the place of another app.
 */
export function withTenancy(
  read: unknown,
  { name: tenant, runtime }: Tenancy,
): { config: unknown; before: z.input<typeof declaredBefore> } {
  const { services, networks, ...rest } = config.parse(read);
  const common = Object.entries(networks ?? {}).flatMap(([key, each]) =>
    (each?.name ?? key) === CLUSTER_NETWORK ? [key] : [],
  );
  const entries = Object.entries(services);
  refuseOthersNetworks([
    ...Object.entries(networks ?? {}).flatMap(([key, each]) =>
      common.includes(key) || isItsOwn(rest.name, each) ? [] : [key],
    ),
    ...entries.flatMap(([name, { network_mode: mode }]) =>
      typeof mode !== 'string' || mode === 'none' || mode.startsWith('service:')
        ? []
        : [`${mode} (service ${name})`],
    ),
  ]);
  refuseOthersNames(entries.flatMap(([name, each]) => othersNames(rest.name, name, each, common)));
  const joined = Object.entries(networks ?? {}).map(([key, each]) => {
    if (common.includes(key)) return [key, { ...each, name: networkOf(tenant) }];
    const bridge = bridgeOf(each?.name ?? `${rest.name}_${key}`);
    return [key, { ...each, driver_opts: { [BRIDGE]: bridge } }];
  });
  return {
    config: {
      ...rest,
      services: Object.fromEntries(entries.map(([name, each]) => [name, withBounds(each, runtime)])),
      ...(networks && { networks: Object.fromEntries(joined) }),
    },
    before: {
      name: tenant,
      services: Object.fromEntries(entries.map(([name, each]) => [name, replacedOf(each)])),
      networks: common,
    },
  };
}

/** The opposite of `withTenancy`: what the repository declares. */
export function withoutTenancy<T extends object>(read: T, before: z.output<typeof declaredBefore>): T {
  const { services, networks } = config.parse(read);
  const declared = Object.entries(services).map(([name, each]) => {
    const others = Object.entries(each).filter(([key]) => !REPLACED.includes(key));
    return [name, { ...Object.fromEntries(others), ...before.services?.[name] }];
  });
  const joined = Object.entries(networks ?? {}).map(([key, each]) => {
    if (before.networks?.includes(key)) return [key, { ...each, name: CLUSTER_NETWORK }];
    const { driver_opts: _, ...own } = each ?? {};
    return [key, own];
  });
  return {
    ...read,
    services: Object.fromEntries(declared),
    ...(networks && { networks: Object.fromEntries(joined) }),
  };
}

function replacedOf(service: Service): Record<string, unknown> {
  return Object.fromEntries(Object.entries(service).filter(([key]) => REPLACED.includes(key)));
}

/**
 * What it reserves does not count: Docker would refuse more than the limit, and only at the start.
 */
function withBounds(declared: Service, runtime: string | undefined): object {
  const { logging: _, mem_reservation: __, ...service } = declared;
  const { deploy, security_opt: security, cap_drop: dropped } = service;
  const { limits: _limits, reservations, ...others } = deploy?.resources ?? {};
  const { memory: ___, ...reserved } = reservations ?? {};
  const resources = { ...others, ...(reservations && { reservations: reserved }) };
  const { cpus, memory, pids } = boundsOf(service);
  return {
    ...service,
    // Compose refuses a file in which one limit stands in two places.
    ...(deploy && { deploy: { ...deploy, resources } }),
    cpus,
    mem_limit: `${memory}`,
    // Of memory and swap together.
    memswap_limit: `${memory}`,
    pids_limit: pids,
    security_opt: [
      ...(security ?? []).filter((each) => !each.startsWith(NO_NEW_PRIVILEGES)),
      `${NO_NEW_PRIVILEGES}:true`,
    ],
    cap_drop: [...new Set([...(dropped ?? []), ...DROPPED])],
    ...(runtime && { runtime }),
  };
}

/**
 * Whether compose makes it for the app alone. It takes one that is there by that name, whoever has
 * made it; and by its driver or their options it may be a way to the host's own networks.
 */
function isItsOwn(project: string, declared: z.output<typeof network> | null): boolean {
  const { name: chosen, external, driver, driver_opts: options } = declared ?? {};
  const isPlain = (driver ?? 'bridge') === 'bridge' && Object.keys(options ?? {}).length === 0;
  return (
    !external && isPlain && (!chosen || [`${project}_`, `${project}-`].some((own) => chosen.startsWith(own)))
  );
}

function refuseOthersNetworks(names: readonly string[]): void {
  if (names.length === 0) return;
  const message = `A tenant's app is not allowed to use these networks: ${names.join(', ')}.`;
  const hint = `Use ${CLUSTER_NETWORK} (external), or declare networks without \`external\`, \`name\`, \`driver\` and \`driver_opts\`.`;
  throw new CoveyError('refused', message, { hint });
}

/** As compose calls containers: `PROJECT-SERVICE-1`. An app's project ends in five hex digits. */
const CONTAINER = /^([a-z\d]*[\da-f]{5})[-_].+[-_]\d+$/;

/**
 * Caddy is on the networks of all tenants, and Docker gives it a name from whichever has it. So on
 * them nothing is called like a host elsewhere, or like a container of another app.
 */
function othersNames(project: string, name: string, service: Service, common: readonly string[]): string[] {
  const { networks, hostname, container_name: container } = service;
  const joined = common.filter((key) => key in (networks ?? {}));
  if (joined.length === 0) return [];
  const aliases = joined.flatMap((key) => networks?.[key]?.aliases ?? []);
  const given = [name, ...(hostname ? [hostname] : []), ...aliases];
  const others = given.filter((each) => {
    const [, owner] = CONTAINER.exec(each.toLowerCase()) ?? [];
    return each.includes('.') || (owner !== undefined && owner !== project);
  });
  return [...others, ...(container ? [container] : [])].map((each) => `${each} (service ${name})`);
}

function refuseOthersNames(names: readonly string[]): void {
  if (names.length === 0) return;
  const message = `These names could shadow an external host or another app on ${CLUSTER_NETWORK}: ${names.join(', ')}.`;
  const hint =
    'Remove `container_name`. For the service, its `hostname` and its `aliases`, use names that contain no dot and do not resemble a container of another app.';
  throw new CoveyError('refused', message, { hint });
}
