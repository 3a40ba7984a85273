import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { builtName } from '../images/image-name.ts';
import { emptyJoins, namedService, withOwnNames, withoutOwnNames } from '../own-names.ts';
import { type Members, memberService, withMembers, withoutMembers } from './members.ts';
import { unescapeDollars } from './model.ts';
import { declaredBefore, type Tenancy, withoutTenancy, withTenancy } from './tenancy.ts';

/**
 * The file that says how a release is started: the repository's compose files as compose reads
 * them, with each image by its identity. Covey and `docker compose` by hand read it alone.
 */
export const SEALED_FILE = 'covey.compose.yml';

/** In the file: service -> what the repository declares where something else stands now. */
const SOURCE = 'x-covey-source';

/** Label of its containers: the image's name in the repository's files. */
export const IMAGE_LABEL = 'covey.image';

/**
 * Container label with the service's `pre_stop` hooks as JSON. covey stops containers through
 * Docker's API, so it runs the hooks itself. A container can outlive its release's directory.
 */
export const PRE_STOP_LABEL = 'covey.pre-stop';

/** Of a container's log; both are options of Docker's driver `json-file`. */
export interface LogBounds {
  /** `10m`, say: then it goes on in a new file. */
  maxSize: string;
  maxFile: number;
}

export interface Seal {
  /** Service -> the name that its image has on every node. Other services stay as they are. */
  images: Readonly<Record<string, string>>;
  /** For services that set no `logging`; undefined: as Docker keeps them. */
  logBounds: LogBounds | undefined;
  /** Absent: it is an app of the operators, and runs as its compose file says. */
  tenant?: Tenancy | undefined;
  /** Absent: it has no services whose members have to reach each other. */
  members?: Members | undefined;
  /** It is there to be tried, so the node's apps come first. */
  isTrial?: boolean;
}

/** Of a service, where processors or memory are short: all others come first. */
export const LAST = { cpu_shares: 64, oom_score_adj: 1_000 };

const replaced = z.object({
  image: z.string().optional(),
  pull_policy: z.string().optional(),
  /** It has a `build`, which nobody needs any more. */
  built: z.boolean().optional(),
});

// Compose prints null for what is empty.
const names = z
  .array(z.string())
  .nullish()
  .transform((all) => all ?? []);

const config = z.looseObject({
  services: z
    .record(
      z.string(),
      namedService.extend({
        ...memberService.shape,
        image: z.string().optional(),
        pull_policy: z.string().optional(),
        build: z.unknown().optional(),
        logging: z.unknown().optional(),
        platform: z.string().optional(),
        pre_stop: z.array(z.unknown()).nullish(),
        labels: z.record(z.string(), z.string()).optional(),
        profiles: z.array(z.string()).nullish(),
        volumes: z
          .array(
            z.looseObject({
              type: z.string(),
              source: z.string().optional(),
              read_only: z.boolean().optional(),
            }),
          )
          .nullish(),
      }),
    )
    .default({}),
  [SOURCE]: z
    .object({
      images: z
        .record(z.string(), replaced)
        .nullable()
        .transform((all) => all ?? {}),
      logging: names,
      empty: names,
      /** Services that reach their other members by name. */
      members: names,
      tenant: declaredBefore.optional(),
      trial: z.literal(true).optional(),
    })
    .optional(),
});

/**
 * What is started, of what compose reads: nothing of it is pulled or built any more. Errors: as
 * `withTenancy`.
 */
export function sealed(
  read: unknown,
  { images, logBounds, tenant, members, isTrial = false }: Seal,
): unknown {
  // It would have told whoever judged the release of another one.
  if (tenant && SOURCE in Object(read))
    throw new CoveyError('refused', `The compose file contains \`${SOURCE}\`, which is reserved for covey.`, {
      hint: 'Remove the key.',
    });
  const own = tenant && withTenancy(read, tenant);
  const { services, ...rest } = config.parse(own ? own.config : read);
  const logging = logBounds && {
    driver: 'json-file',
    options: { 'max-size': logBounds.maxSize, 'max-file': String(logBounds.maxFile) },
  };
  const unbounded = logging ? Object.keys(services).filter((name) => !services[name]?.logging) : [];
  const before: Record<string, z.output<typeof replaced>> = {};
  const after = Object.entries(services).map(([name, declared]) => {
    const hooked = withPreStopLabel(declared, tenant !== undefined);
    const placed = members?.services.includes(name) ? withMembers(hooked, members) : hooked;
    const bounded = { ...placed, ...(unbounded.includes(name) && { logging }), ...(isTrial && LAST) };
    const image = images[name];
    if (image === undefined) return [name, bounded];
    const { build, image: named, pull_policy: policy, labels, ...others } = bounded;
    const label = { [IMAGE_LABEL]: named ?? builtName(`${rest.name}`, name) };
    before[name] = {
      ...(named && { image: named }),
      ...(policy && { pull_policy: policy }),
      ...(build !== undefined && { built: true }),
    };
    return [name, { ...others, image, pull_policy: 'never', labels: { ...labels, ...label } }];
  });
  const off = Object.keys(services).filter((name) => services[name]?.profiles?.length && !(name in images));
  return {
    ...rest,
    services: withOwnNames(Object.fromEntries(after), `${rest.name}`, off),
    [SOURCE]: {
      images: before,
      logging: unbounded,
      empty: emptyJoins(services),
      ...(members && { members: members.services }),
      ...(own && { tenant: own.before }),
      ...(isTrial && { trial: true }),
    },
  };
}

/** What the repository declares, but for how images are built. Unsealed ones stay as they are. */
export function opened(read: unknown): unknown {
  const { data } = config.safeParse(read);
  if (data?.[SOURCE] === undefined) return read;
  const { services, [SOURCE]: before, ...rest } = data;
  const after = Object.entries(services).map(([name, service]) => {
    const about = { project: `${rest.name}`, empty: before.empty };
    const { logging, ...kept } = withoutOwnNames(name, withoutPreStopLabel(service), about);
    const alone = before.members.includes(name) ? withoutMembers(kept) : kept;
    const each = before.trial ? withoutLast(alone) : alone;
    const own = { ...each, ...(logging !== undefined && !before.logging.includes(name) && { logging }) };
    const was = before.images[name];
    if (was === undefined) return [name, own];
    const { image: _, pull_policy: __, labels: { [IMAGE_LABEL]: ___, ...labels } = {}, ...others } = own;
    const { built, ...named } = was;
    const labelled = Object.keys(labels).length > 0 && { labels };
    return [name, { ...others, ...named, ...labelled, ...(built && { build: {} }) }];
  });
  const declared = { ...rest, services: Object.fromEntries(after) };
  return before.tenant ? withoutTenancy(declared, before.tenant) : declared;
}

type Service = z.output<typeof config>['services'][string];

/**
 * A tenant's service has the label even without hooks. Otherwise its container would inherit the
 * label from the image, where it could request a privileged command.
 */
function withPreStopLabel(service: Service, isTenant: boolean): Service {
  if (!service.pre_stop?.length && !isTenant) return service;
  const hooks = JSON.stringify(unescapeDollars(service.pre_stop ?? [])).replaceAll('$', () => '$$');
  return { ...service, labels: { ...service.labels, [PRE_STOP_LABEL]: hooks } };
}

function withoutPreStopLabel(service: Service): Service {
  if (service.labels?.[PRE_STOP_LABEL] === undefined) return service;
  const { labels: { [PRE_STOP_LABEL]: _, ...labels } = {}, ...rest } = service;
  return Object.keys(labels).length > 0 ? { ...rest, labels } : rest;
}

const withoutLast = <T extends object>(service: T): T =>
  Object.fromEntries(Object.entries(service).filter(([key]) => !(key in LAST))) as T;

/** The tenant whose app a sealed release is; undefined for those of operators. */
export function tenantOf(read: unknown): string | undefined {
  return config.safeParse(read).data?.[SOURCE]?.tenant?.name;
}

export interface DeclaredImage {
  /** In the compose files; where these give none, what compose calls what it builds. */
  name: string;
  /** The repository gives that name. */
  isNamed: boolean;
  isBuilt: boolean;
  /** The name that it has where the release is sealed. */
  sealed: string | undefined;
  /** The service's `platform`, such as `linux/amd64`. */
  platform?: string | undefined;
}

export function imagesIn(read: unknown, project: string): Record<string, DeclaredImage> {
  const { services, [SOURCE]: before } = config.parse(read);
  const declared = Object.entries(config.parse(opened(read)).services);
  return Object.fromEntries(
    declared.map(([service, { image, build, platform }]) => {
      const sealed = before && service in before.images ? services[service]?.image : undefined;
      const name = image ?? builtName(project, service);
      return [service, { name, isNamed: image !== undefined, isBuilt: Boolean(build), sealed, platform }];
    }),
  );
}

/** Names of a sealed release's images; undefined if a service that always runs is not sealed. */
export function imagesOfAll(read: unknown): string[] | undefined {
  const { data } = config.safeParse(read);
  const images = data?.[SOURCE]?.images;
  if (data === undefined || images === undefined) return undefined;
  const entries = Object.entries(data.services);
  if (entries.some(([name, { profiles }]) => !(name in images) && !profiles?.length)) return undefined;
  return entries.flatMap(([name, { image }]) => (name in images && image !== undefined ? [image] : []));
}

/** The services that run whichever profiles are on; none where the release is not sealed. */
export function unconditional(read: unknown): string[] {
  const { data } = config.safeParse(read);
  if (data?.[SOURCE] === undefined) return [];
  return Object.entries(data.services).flatMap(([name, { profiles }]) => (profiles?.length ? [] : [name]));
}

/** The host's paths that a sealed release can write to; undefined for an unsealed one. */
export function writableMounts(read: unknown): string[] | undefined {
  const { data } = config.safeParse(read);
  if (data?.[SOURCE] === undefined) return undefined;
  const mounts = Object.values(data.services).flatMap(({ volumes }) => volumes ?? []);
  return mounts.flatMap(({ type, source, read_only: readOnly }) =>
    type === 'bind' && source !== undefined && !readOnly ? [source] : [],
  );
}
