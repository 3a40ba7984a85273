import { z } from 'zod';
import type { ProjectModel, ProjectService } from '../../app/compose/model.ts';
import { SUMMARY_KEY } from '../../app/settings/summary.ts';
import { CoveyError } from '../../lib/errors.ts';
import { builtImageName } from '../images/image-name.ts';
import { emptyNetworkAttachments, withoutScopedNames, withScopedNames } from '../scoped-names.ts';
import { type MemberPlacement, withMembers, withoutMembers } from './members.ts';
import { unescapeDollars } from './model.ts';
import { type TenantRunSettings, tenancySourceSchema, withoutTenancy, withTenancy } from './tenancy.ts';

/**
 * The pinned compose file, which defines how a release starts. It contains the repository's compose
 * files as compose resolves them, with each image referenced by its ID. Both covey and a manual
 * `docker compose` read only this file.
 */
export const PINNED_FILE = 'covey.compose.yml';

/**
 * The key in the pinned file that records, by service, the declared values that pinning replaced.
 */
const SOURCE = 'x-covey-source';

/** Container label with the image name that the repository declares. */
export const IMAGE_LABEL = 'covey.image';

/**
 * Container label with the service's `pre_stop` hooks as JSON. covey stops containers through
 * Docker's API, so it runs the hooks itself. A container can outlive its release's directory.
 */
export const PRE_STOP_LABEL = 'covey.pre-stop';

/**
 * Container label with the number of a service's containers, if it has several. It makes Compose
 * recreate all of them when the number changes. Reused containers would still belong to the previous
 * release, and would get no requests.
 */
const SCALE_LABEL = 'covey.scale';

/**
 * Container label with the services in `depends_on`, for an app with settings. Compose's own label
 * omits those that were not created by the same command, and the stop order needs all of them.
 */
export const DEPENDS_ON_LABEL = 'covey.depends-on';

/** Size limits of a container's log. Both are options of Docker's `json-file` driver. */
export interface ContainerLogLimits {
  /** The size at which the log is rotated, such as `10m`. */
  maxSize: string;
  maxFile: number;
}

export interface PinOptions {
  /** Service -> the tag that its image has on every node. Other services keep their image. */
  images: Readonly<Record<string, string>>;
  /** Applies to services that set no `logging`. If undefined, Docker's defaults apply. */
  logLimits: ContainerLogLimits | undefined;
  /** Absent for an operator's app, which runs as its compose file specifies. */
  tenant?: TenantRunSettings | undefined;
  /** Absent if the app has no services whose members must reach each other. */
  members?: MemberPlacement | undefined;
  /** A preview gets the lowest priority, so that it does not slow down the node's apps. */
  isPreview?: boolean;
}

/** Service settings that give all other containers priority if CPU or memory is short. */
export const LOWEST_PRIORITY = { cpu_shares: 64, oom_score_adj: 1_000 };

const replaced = z.object({
  image: z.string().optional(),
  pull_policy: z.string().optional(),
  /** Whether the service had a `build` section, which the pinned file omits. */
  built: z.boolean().optional(),
});

// Compose prints null for an empty list.
const names = z
  .array(z.string())
  .nullish()
  .transform((all) => all ?? []);

const sourceSchema = z.object({
  images: z
    .record(z.string(), replaced)
    .nullable()
    .transform((all) => all ?? {}),
  logging: names,
  empty: names,
  /** The services that reach their other members by name. */
  members: names,
  tenant: tenancySourceSchema.optional(),
  trial: z.literal(true).optional(),
});

/** Returns the values that pinning replaced, or undefined if the model is not pinned. */
const sourceOf = (model: ProjectModel | undefined): z.output<typeof sourceSchema> | undefined =>
  sourceSchema.safeParse(model?.[SOURCE]).data;

/**
 * Converts a compose model into the pinned model, which starts without a pull or a build.
 * Errors: as `withTenancy`.
 */
export function pinModel(
  model: ProjectModel,
  { images, logLimits, tenant, members, isPreview = false }: PinOptions,
): ProjectModel {
  // With this key, the release would have been validated as a different model than the one that
  // runs.
  if (tenant && SOURCE in model)
    throw new CoveyError('refused', `The compose file contains \`${SOURCE}\`, which is reserved for covey.`, {
      hint: 'Remove the key.',
    });
  const confined = tenant && withTenancy(model, tenant);
  const { services, ...rest } = confined ? confined.config : model;
  const logging = logLimits && {
    driver: 'json-file',
    options: { 'max-size': logLimits.maxSize, 'max-file': String(logLimits.maxFile) },
  };
  const withoutLogging = logging ? Object.keys(services).filter((name) => !services[name]?.logging) : [];
  const replacedImages: Record<string, z.output<typeof replaced>> = {};
  const pinnedServices = Object.entries(services).map(([name, declared]) => {
    const ordered = SUMMARY_KEY in rest ? withDependsOnLabel(declared) : declared;
    const hooked = withPreStopLabel(withScaleLabel(ordered), tenant !== undefined);
    const placed = members?.services.includes(name) ? withMembers(hooked, members) : hooked;
    const limited = {
      ...placed,
      ...(withoutLogging.includes(name) && { logging }),
      ...(isPreview && LOWEST_PRIORITY),
    };
    const image = images[name];
    if (image === undefined) return [name, limited];
    const { build, image: declaredImage, pull_policy: policy, labels, ...others } = limited;
    const label = { [IMAGE_LABEL]: declaredImage ?? builtImageName(`${rest.name}`, name) };
    replacedImages[name] = {
      ...(declaredImage && { image: declaredImage }),
      ...(policy && { pull_policy: policy }),
      ...(build !== undefined && { built: true }),
    };
    return [name, { ...others, image, pull_policy: 'never', labels: { ...labels, ...label } }];
  });
  const inactive = Object.keys(services).filter(
    (name) => services[name]?.profiles?.length && !(name in images),
  );
  return {
    ...rest,
    services: withScopedNames(Object.fromEntries(pinnedServices), `${rest.name}`, inactive),
    [SOURCE]: {
      images: replacedImages,
      logging: withoutLogging,
      empty: emptyNetworkAttachments(services),
      ...(members && { members: members.services }),
      ...(confined && { tenant: confined.before }),
      ...(isPreview && { trial: true }),
    },
  };
}

/**
 * Reverses `pinModel`, and returns the model that the repository declares, except that `build`
 * sections are empty. A model that is not pinned is returned unchanged.
 */
export function unpinModel(model: ProjectModel): ProjectModel {
  const source = sourceOf(model);
  if (source === undefined) return model;
  const { services, [SOURCE]: _source, ...rest } = model;
  const declaredServices = Object.entries(services).map(([name, service]) => {
    const nameOptions = { project: `${rest.name}`, empty: source.empty };
    const unlabelled = [PRE_STOP_LABEL, SCALE_LABEL, DEPENDS_ON_LABEL].reduce(withoutLabel, service);
    const { logging, ...withoutNames } = withoutScopedNames(name, unlabelled, nameOptions);
    const withoutPlacement = source.members.includes(name) ? withoutMembers(withoutNames) : withoutNames;
    const withoutPriority = source.trial ? withoutLowestPriority(withoutPlacement) : withoutPlacement;
    const restored = {
      ...withoutPriority,
      ...(logging !== undefined && !source.logging.includes(name) && { logging }),
    };
    const original = source.images[name];
    if (original === undefined) return [name, restored];
    const { image: _, pull_policy: __, labels: pinnedLabels, ...others } = restored;
    const { [IMAGE_LABEL]: ___, ...labels } = pinnedLabels ?? {};
    const { built, ...declaredKeys } = original;
    const labelled = Object.keys(labels).length > 0 && { labels };
    return [name, { ...others, ...declaredKeys, ...labelled, ...(built && { build: {} }) }];
  });
  const declared = { ...rest, services: Object.fromEntries(declaredServices) };
  return source.tenant ? withoutTenancy(declared, source.tenant) : declared;
}

/**
 * A tenant's service has the label even without hooks. Otherwise its container would inherit the
 * label from the image, where it could request a privileged command.
 */
function withPreStopLabel(service: ProjectService, isTenant: boolean): ProjectService {
  if (!service.pre_stop?.length && !isTenant) return service;
  const hooks = JSON.stringify(unescapeDollars(service.pre_stop ?? [])).replaceAll('$', () => '$$');
  return { ...service, labels: { ...service.labels, [PRE_STOP_LABEL]: hooks } };
}

function withScaleLabel(service: ProjectService): ProjectService {
  const count = service.scale ?? service.deploy?.replicas ?? 1;
  return count > 1 ? { ...service, labels: { ...service.labels, [SCALE_LABEL]: String(count) } } : service;
}

function withDependsOnLabel(service: ProjectService): ProjectService {
  const names = Object.keys(service.depends_on ?? {}).join(',');
  return names === '' ? service : { ...service, labels: { ...service.labels, [DEPENDS_ON_LABEL]: names } };
}

function withoutLabel(service: ProjectService, label: string): ProjectService {
  if (service.labels?.[label] === undefined) return service;
  const { labels: all, ...rest } = service;
  const { [label]: _, ...labels } = all;
  return Object.keys(labels).length > 0 ? { ...rest, labels } : rest;
}

const withoutLowestPriority = (service: ProjectService): ProjectService =>
  Object.fromEntries(Object.entries(service).filter(([key]) => !(key in LOWEST_PRIORITY)));

/** Returns the tenant who owns a pinned release, or undefined for an operator's app. */
export function tenantOfPinnedModel(model: ProjectModel | undefined): string | undefined {
  return sourceOf(model)?.tenant?.name;
}

export interface DeclaredImage {
  /**
   * The name in the compose files or, if they specify none, the name that compose gives the build.
   */
  name: string;
  /** Whether the repository specifies the name. */
  isNamed: boolean;
  isBuilt: boolean;
  /** The image's tag in the pinned file. Undefined if the image is not pinned. */
  pinned: string | undefined;
  /** The service's `platform`, such as `linux/amd64`. */
  platform?: string | undefined;
  pullPolicy?: string | undefined;
}

export function declaredImagesOf(model: ProjectModel, project: string): Record<string, DeclaredImage> {
  const source = sourceOf(model);
  const declared = Object.entries(unpinModel(model).services);
  return Object.fromEntries(
    declared.map(([service, { image, build, platform, pull_policy: pullPolicy }]) => {
      const pinned = source && service in source.images ? model.services[service]?.image : undefined;
      const name = image ?? builtImageName(project, service);
      const isNamed = typeof image === 'string';
      return [
        service,
        {
          name,
          isNamed,
          isBuilt: Boolean(build),
          pinned: pinned ?? undefined,
          platform: platform ?? undefined,
          pullPolicy: pullPolicy ?? undefined,
        },
      ];
    }),
  );
}

/**
 * Returns the image tags of a pinned release. Returns undefined if the model is not pinned, or if a
 * service without a profile has no pinned image.
 */
export function pinnedImagesOf(model: ProjectModel | undefined): string[] | undefined {
  const images = sourceOf(model)?.images;
  if (model === undefined || images === undefined) return undefined;
  const entries = Object.entries(model.services);
  if (entries.some(([name, { profiles }]) => !(name in images) && !profiles?.length)) return undefined;
  return entries.flatMap(([name, { image }]) => (name in images && image ? [image] : []));
}

/** Returns the services without a profile, or an empty list if the release is not pinned. */
export function servicesWithoutProfile(model: ProjectModel | undefined): string[] {
  if (model === undefined || sourceOf(model) === undefined) return [];
  return Object.entries(model.services).flatMap(([name, { profiles }]) => (profiles?.length ? [] : [name]));
}

/**
 * Returns the host paths that a pinned release can write to, or undefined if it is not pinned.
 * @param includes selects the services
 */
export function writableMounts(
  model: ProjectModel | undefined,
  includes: (service: string) => boolean = () => true,
): string[] | undefined {
  if (model === undefined || sourceOf(model) === undefined) return undefined;
  const mounts = Object.entries(model.services).flatMap(
    ([name, { volumes }]) => (includes(name) && volumes) || [],
  );
  // A mount that was added by hand, in short syntax, could be writable too.
  if (mounts.some(({ type }) => !type)) return undefined;
  return mounts.flatMap(({ type, source, read_only: readOnly }) =>
    type === 'bind' && source && !readOnly ? [source] : [],
  );
}
