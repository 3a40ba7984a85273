import { z } from 'zod';
import { type ImageOrigins, originsSchema } from '../../app/origins.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { MemberPlacement } from '../../docker/compose/members.ts';
import { type ContainerLogLimits, tenantOfPinnedModel } from '../../docker/compose/pinned.ts';
import { isPinnedRelease, readPinnedModel, unpinRelease } from '../../docker/compose/release-files.ts';
import { linkDataFiles } from '../../docker/data-file-links.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { foreignArchitecture } from '../../docker/images/architecture.ts';
import {
  builtImageName,
  repositoryDigestsOf,
  retainedImageName,
  retainedImageRepository,
  splitImageName,
} from '../../docker/images/image-name.ts';
import type { ImageRegistry } from '../../docker/images/registry.ts';
import { isOtherArchitecture, NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { imageIdsSchema } from '../results.ts';
import { type ActionOptions, createLineReporter } from './action.ts';
import type { NodeTenants } from './admit.ts';
import { defineNodeStep, releaseLocationFields, serviceSubsetSchema } from './kind.ts';
import { createMountPoints } from './mount-points.ts';

/**
 * Copies images from another node, by their names on that node. Only the layers that this node does
 * not have are transferred. Returns the number of bytes received. Errors: `not-found` if the other
 * node does not have an image, `refused` if Docker's disk is too full, `unavailable`, `failed`.
 */
export type CopyImagesFromNode = (
  node: string,
  names: readonly string[],
  options: Pick<ActionOptions, 'signal' | 'report'>,
) => Promise<{ bytes: number }>;

/** Runs a pull of the named images, and records the new ones so that they are removed once unused. */
export type TrackPull = (
  names: readonly string[],
  pull: () => Promise<void>,
  signal: AbortSignal,
) => Promise<void>;

export interface BuildDeps {
  /** The name of this node. */
  node: string;
  /** Returns a node's IP address, or undefined if Consul has no such member. */
  address(node: string): Promise<string | undefined>;
  compose: Compose;
  engine: Engine;
  store: Pick<VolumeStore, 'volumePath'>;
  tenants: Pick<NodeTenants, 'ownerOf' | 'tenancy' | 'cgroup'>;
  /** Undefined if the peers have no certificates, which image transfers require. */
  copyImagesFromNode: CopyImagesFromNode | undefined;
  registry: Pick<ImageRegistry, 'has' | 'pull'>;
  trackPull?: TrackPull;
  /** Writes a release's directory and Docker's images to the disk. */
  syncRelease?: (folder: string, signal: AbortSignal) => Promise<void>;
  /** Log limits for containers whose compose file sets none. Undefined keeps Docker's defaults. */
  logLimits: ContainerLogLimits | undefined;
}

/** The image IDs of a release, by name in the compose files (`images`) and by service. */
export const buildResult = z.object({
  images: imageIdsSchema,
  services: imageIdsSchema,
  /** The sources of the images that were pulled or built. See `ImageOrigins`. */
  origins: originsSchema.optional(),
  /** The node's CPU architecture. Absent in journals from before 0.3.0. */
  architecture: z.string().optional(),
  /** The tags that this step added. */
  added: z.array(z.string()),
  /** Tags that are no longer needed after the commit. The `prune` step removes them. */
  left: z.array(z.string()).optional(),
});

/** The images that a release's compose files declare, by service. */
type DeclaredImages = Awaited<ReturnType<Compose['images']>>;
/** Service -> image ID. */
type ImageIds = Readonly<Record<string, string>>;

/** The images of an update to given digests. */
export const imageSelectionSchema = z.object({
  /** Image or base image -> the digest to use instead of its tag. */
  digests: z.record(z.string(), z.string()),
  /** The services that keep their image, with its ID. */
  kept: imageIdsSchema,
});

export type ImageSelection = z.output<typeof imageSelectionSchema>;

const schema = z.object({
  kind: z.literal('build'),
  ...releaseLocationFields,
  /** The running images, by name. They are retained even if the release reuses their names. */
  images: imageIdsSchema,
  /** The images that the release should use, by name. All others are pulled or built. */
  reuse: imageIdsSchema,
  /** Like `reuse`, but by service, and with priority. Filled in from the step `from`, if set. */
  ids: imageIdsSchema.optional(),
  from: z.string().optional(),
  /** Set if the `image-volumes` step has just pulled or built the images in `ids`: their sources. */
  origins: originsSchema.optional(),
  /** The CPU architecture of the node that ran the images of `reuse` and `ids`, if known. */
  sourceArchitecture: z.string().optional(),
  /** The node from which to copy the images that are missing here. */
  giver: z.string().optional(),
  /** The images must be identical to the running ones, so fail if `giver` cannot send them. */
  giverOnly: z.boolean().optional(),
  /** Pull only missing images, because a failover must not wait for a registry. */
  missing: z.boolean().optional(),
  /** Pull base images and all other images, even if they are already on the node. */
  newest: z.boolean().optional(),
  /** Limits `newest`. */
  selection: imageSelectionSchema.optional(),
  services: serviceSubsetSchema,
  /** The tenant who owns the app. Absent means the owner in the record, if any. */
  owner: z.string().optional(),
  /** The services whose members must reach each other, and the nodes that run them. */
  members: z.object({ services: z.array(z.string()), nodes: z.array(z.string()) }).optional(),
});

/**
 * Copies, pulls or builds a release's images and pins the release, so that it always starts with
 * exactly these images, even if their names later point to others. Undo: removes the new tags.
 *
 * Result: `buildResult`. A journal of version 0.1.0 has no result, and only `reuse`.
 */
export const buildStep = defineNodeStep({
  schema,
  loadsSource: true,
  leftToOthers: true, // A slave fetches missing images in the background.
  givesWay: true,
  fill: (action, { results }) => {
    const sourceResult =
      action.from === undefined ? undefined : buildResult.safeParse(results.get(action.from)).data;
    if (!sourceResult) return action;
    const source = sourceResult.architecture && { sourceArchitecture: sourceResult.architecture };
    return { ...action, ids: { ...sourceResult.services, ...action.ids }, ...source };
  },
  run: async (deps: BuildDeps, action, options) => {
    const { compose, engine } = deps;
    const { folder, project, reuse } = action;
    const { signal } = options;
    const added: string[] = [];
    /** Tags the image so that it is retained. Returns false if it is not on this node. */
    const retainImage = async (id: string): Promise<boolean> => {
      const name = retainedImageName(project, id);
      if ((await engine.imageId(name, { signal })) !== undefined) return true;
      const isTagged = await engine.tagImage(id, name, { signal }).then(() => true, falseIfNotFound);
      if (isTagged) added.push(name);
      return isTagged;
    };
    const containers = await engine.containers({ project, signal });
    // `action.images` is keyed by name, so it misses one of two different images with the same
    // name.
    const running = containers.map(({ imageId }) => imageId);
    for (const id of new Set([...Object.values(action.images), ...running])) await retainImage(id);

    const declared = await compose.images(folder, project, { signal });
    const isSelected = (service: string) => action.services?.includes(service) ?? true;
    /** Service -> image ID, for the images on this node. The others are listed in `absent`. */
    const ids: Record<string, string> = {};
    const absent: [service: string, id: string][] = [];
    for (const [service, { name }] of Object.entries(declared)) {
      const id = action.ids?.[service] ?? action.selection?.kept[service] ?? reuse[name];
      if (id === undefined) continue;
      if (await retainImage(id)) ids[service] = id;
      else if (isSelected(service)) absent.push([service, id]);
    }
    const owner = action.owner ?? deps.tenants.ownerOf(project);
    const copied = await copyFromSource(deps, { ...action, owner, declared }, absent, options);
    for (const [service, id] of copied) ids[service] = id;
    added.push(...new Set(copied.map(([, id]) => retainedImageName(project, id))));
    const unusable = await unusableServices(engine, action, { declared, ids }, options);
    for (const service of unusable) delete ids[service];
    const others = Object.keys(declared).filter(
      (service) => isSelected(service) && ids[service] === undefined,
    );

    let origins: ImageOrigins = action.origins ?? {};
    const result = () => {
      const named = Object.entries(ids).map(([service, id]) => [declared[service]?.name ?? service, id]);
      const from = Object.keys(origins).length > 0 && { origins };
      return {
        images: Object.fromEntries(named),
        services: ids,
        ...from,
        architecture: NODE_ARCHITECTURE,
        added,
      };
    };
    const nameOf = (service: string) => ids[service] && retainedImageName(project, ids[service]);
    // Do not pin again if nothing has changed, because the app may be running from this directory.
    if (
      others.length === 0 &&
      Object.entries(declared).every(([service, { pinned }]) => pinned === nameOf(service)) &&
      // An older peer may have pinned a tenant's release as if it were an operator's.
      tenantOfPinnedModel(await readPinnedModel(folder)) === owner
    )
      return result();
    if (action.giverOnly) assertNamedByDigest(declared, others);
    // Any other logging driver was chosen by the node's admin, along with its log retention.
    const hasDefaultLogging = (await engine.loggingDriver({ signal })) === 'json-file';
    await unpinRelease(folder);
    const request = { declared, others, tenant: owner };
    const fresh = await pullOrBuild(deps, action, request, options);
    origins = { ...origins, ...fresh.origins };
    for (const [service, id] of Object.entries(fresh.ids)) {
      ids[service] = id;
      await retainImage(id);
      // A multi-platform image can have the same ID, and so the same name, as the unusable one.
      if (unusable.includes(service)) await engine.tagImage(id, retainedImageName(project, id), { signal });
    }
    const named = Object.fromEntries(
      Object.entries(ids).map(([service, id]) => [service, retainedImageName(project, id)]),
    );
    // Pinning takes no signal. If it were aborted, an app that runs from this directory would be
    // started by image names again.
    const tenant = owner === undefined ? undefined : await deps.tenants.tenancy(owner, signal);
    const logLimits = hasDefaultLogging ? deps.logLimits : undefined;
    const members = action.members && (await locateMembers(deps, action.members));
    // A replica takes its images from the master's step, and does not start the release.
    const willStart = action.from === undefined;
    await compose.pin(folder, project, { images: named, logLimits, tenant, members }, { willStart });
    await createMountPoints(folder);
    await linkDataFiles(folder, (volume) => deps.store.volumePath(volume));
    await deps.syncRelease?.(folder, signal);
    for (const service of action.origins ? Object.keys(declared) : others)
      await engine.untagImage(aliasOf(project, service), { signal });
    const redundant = await findRedundantTags(engine, { project, declared, ids, signal });
    if (redundant.length > 0 && (await hasUnpinnedContainers(containers)))
      return { ...result(), left: redundant };
    for (const name of redundant) await engine.untagImage(name, { signal });
    return result();
  },
  undo: async ({ engine }, { project }, result, { signal }) => {
    for (const name of buildResult.safeParse(result).data?.added ?? [])
      await engine.untagImage(name, { signal });
    await removeBuildAliases(engine, project, signal);
  },
});

/** Removes the tags that a failed or aborted build leaves for the services that it had completed. */
export async function removeBuildAliases(
  engine: Engine,
  project: string,
  signal: AbortSignal,
): Promise<void> {
  const isNeeded = await hasUnpinnedContainers(await engine.containers({ project, signal }));
  for (const alias of await engine.imageNames(retainedImageRepository(project), { signal })) {
    if (!alias.startsWith(aliasOf(project, ''))) continue;
    const name = builtImageName(project, alias.slice(aliasOf(project, '').length));
    const id = await engine.imageId(alias, { signal });
    if (!isNeeded && (await engine.imageId(name, { signal })) === id)
      await engine.untagImage(name, { signal });
    await engine.untagImage(alias, { signal });
  }
}

/** Returns the members' placement. A node that Consul no longer lists gets no address. */
async function locateMembers(
  { node, address }: BuildDeps,
  { services, nodes }: { services: string[]; nodes: string[] },
): Promise<MemberPlacement> {
  const lookups = await Promise.all(nodes.map(async (each) => [each, await address(each)] as const));
  const addresses = Object.fromEntries(
    lookups.flatMap(([each, ip]) => (ip === undefined ? [] : [[each, ip]])),
  );
  return { services, node, nodes, addresses };
}

/** Returns the tags that Compose gave to built images. The retention tags make them redundant. */
async function findRedundantTags(
  engine: Engine,
  options: { project: string; declared: DeclaredImages; ids: ImageIds; signal: AbortSignal },
): Promise<string[]> {
  const { project, declared, ids, signal } = options;
  const builtNames = await engine.builtNames(project, { signal });
  const redundant: string[] = [];
  for (const [service, { name, isBuilt, isNamed }] of Object.entries(declared)) {
    if (!isBuilt || isNamed) continue;
    // Another app may use the same image name, and the classic builder does not label the project.
    const isOwn = service in builtNames || (await engine.imageId(name, { signal })) === ids[service];
    if (isOwn) redundant.push(name);
  }
  return redundant;
}

/** Returns a built image's temporary tag, until it is retained. No other app can reassign it. */
const aliasOf = (project: string, service: string) => `${retainedImageRepository(project)}:built-${service}`;

/** Returns whether any container is from version 0.1.0, which recreates it by its image's name. */
async function hasUnpinnedContainers(containers: readonly Pick<Container, 'workingDir'>[]): Promise<boolean> {
  for (const { workingDir } of containers)
    if (workingDir !== '' && !(await isPinnedRelease(workingDir))) return true;
  return false;
}

type ServiceImage = readonly [service: string, id: string];
type CopyRequest = z.output<typeof schema> & { declared: DeclaredImages };

/**
 * Copies the images from the node `giver`, or pulls by digest those that it cannot send. Returns the
 * images that are now on this node.
 */
async function copyFromSource(
  deps: BuildDeps,
  request: CopyRequest,
  requested: readonly ServiceImage[],
  options: ActionOptions,
): Promise<readonly ServiceImage[]> {
  const { copyImagesFromNode } = deps;
  const { project, giver, giverOnly } = request;
  const [first] = requested;
  if (copyImagesFromNode === undefined || giver === undefined || first === undefined) return [];
  const byId = Map.groupBy(requested, ([, id]) => id);
  try {
    await copyImagesFromNode(
      giver,
      [...byId.keys()].map((id) => retainedImageName(project, id)),
      options,
    );
    return requested;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'not-found') throw thrown;
    if (byId.size > 1) {
      // One unavailable image fails a transfer, so the others need transfers of their own.
      const copied: ServiceImage[] = [];
      for (const each of byId.values()) copied.push(...(await copyFromSource(deps, request, each, options)));
      return copied;
    }
    if (await pullByDigest(deps, request, first, options)) {
      options.report(joinSentences([message, 'The same image was pulled by its digest.']));
      return requested;
    }
    if (giverOnly) throw thrown;
    options.report(joinSentences([message, 'The images are built or pulled again, and may differ.']));
    return [];
  }
}

/**
 * Pulls and retains an image whose ID is its digest in the registry, as for every image that was pulled
 * into containerd's store. Returns false if the registry does not serve it.
 */
async function pullByDigest(
  { registry, engine, trackPull = (_names, pull) => pull() }: BuildDeps,
  { project, declared, owner, missing }: CopyRequest,
  [service, id]: ServiceImage,
  { signal, report }: ActionOptions,
): Promise<boolean> {
  const image = declared[service];
  if (!image?.isNamed) return false;
  // A failover must not wait for a registry if it can use the image that has this name.
  if (missing && (await engine.imageId(image.name, { signal })) !== undefined) return false;
  const reference = `${splitImageName(image.name.replace(/@.*$/, '')).repo}@${id}`;
  // Unlike a pull, this request does not count against Docker Hub's limit.
  if (!(await registry.has(reference, owner, signal))) return false;
  try {
    await trackPull([reference], () => registry.pull(reference, owner, signal), signal);
  } catch (thrown) {
    signal.throwIfAborted();
    report(joinSentences([`Cannot pull ${reference}: ${asCoveyError(thrown).message}`]));
    return false;
  }
  await engine.tagImage(reference, retainedImageName(project, id), { signal });
  return true;
}

/**
 * Returns the services whose image is for another CPU architecture, and has to be built or pulled.
 * @throws CoveyError `not-found` if `giverOnly` is set and there is such an image
 */
async function unusableServices(
  engine: Engine,
  { project, giverOnly, sourceArchitecture }: z.output<typeof schema>,
  { declared, ids }: { declared: DeclaredImages; ids: ImageIds },
  { signal, report }: ActionOptions,
): Promise<string[]> {
  // An image that ran on a node of this architecture also runs here, possibly by emulation.
  if (!isOtherArchitecture(sourceArchitecture)) return [];
  const unusable: string[] = [];
  for (const [service, id] of Object.entries(ids)) {
    const platform = declared[service]?.platform;
    const architecture = await foreignArchitecture(engine, retainedImageName(project, id), {
      platform,
      signal,
    });
    if (architecture === undefined) continue;
    const message = `The image of service ${service} is for ${architecture}, and this node is ${NODE_ARCHITECTURE}.`;
    if (giverOnly) {
      throw new CoveyError('not-found', message, {
        hint: 'Choose nodes with the same architecture. If they emulate another one, set `platform` in the service.',
      });
    }
    report(`${message} It is built or pulled again, and may differ.`);
    unusable.push(service);
  }
  return unusable;
}

/**
 * Checks that the services name their images by digest, which gives the same image from any
 * registry. Errors: `not-found`.
 */
function assertNamedByDigest(declared: DeclaredImages, services: readonly string[]): void {
  const unknown = services.filter((service) => !declared[service]?.name.includes('@'));
  if (unknown.length === 0) return;
  throw new CoveyError('not-found', `This release does not record the image of ${unknown.join(', ')}.`, {
    hint: 'Deploy the app again.',
  });
}

/** Pulls or builds the images of these services. */
export async function pullOrBuild(
  { compose, engine, tenants, trackPull = (_names, pull) => pull() }: BuildDeps,
  {
    folder,
    project,
    missing,
    newest,
    selection,
  }: Pick<z.output<typeof schema>, 'folder' | 'project' | 'missing' | 'newest' | 'selection'>,
  {
    declared,
    others,
    tenant,
  }: { declared: DeclaredImages; others: readonly string[]; tenant: string | undefined },
  { signal, report }: ActionOptions,
): Promise<{ ids: ImageIds; origins: ImageOrigins }> {
  if (others.length === 0) return { ids: {}, origins: {} };
  let cgroup: string | undefined;
  if (tenant !== undefined && others.some((service) => declared[service]?.isBuilt)) {
    await assertBuildPolicySupported(engine, signal);
    cgroup = await tenants.cgroup(tenant, signal);
    if (cgroup === undefined)
      report(
        'This node cannot limit the resources that RUN instructions use. See docs/reference/tenants.md, "CPU and memory".',
      );
  }
  const neverPulled = Object.values(declared).flatMap((each) =>
    each.pullPolicy === 'never' ? each.name : [],
  );
  const digests =
    selection &&
    Object.fromEntries(Object.entries(selection.digests).filter(([name]) => !neverPulled.includes(name)));
  const options = { signal, onLine: createLineReporter(report), services: others, tenant, newest, digests };
  const referenceOf = (name: string) => (digests?.[name] ? `${name}@${digests[name]}` : name);
  const alias = (service: string) => aliasOf(project, service);
  const pulled = Object.entries(declared).flatMap(([service, { name, isBuilt }]) =>
    others.includes(service) && !isBuilt ? [referenceOf(name)] : [],
  );
  await trackPull(pulled, () => compose.pull(folder, project, { ...options, missing }), signal);
  const bases = await compose.build(folder, project, { ...options, alias, cgroup });
  const digestOf = (name: string) => registryDigestOf(engine, name, signal);
  const ids: Record<string, string> = {};
  const origins: Record<string, ImageOrigins[string]> = {};
  for (const service of others) {
    const { name = '', isBuilt = false } = declared[service] ?? {};
    const id = await engine.imageId(isBuilt ? alias(service) : referenceOf(name), { signal });
    if (id === undefined) {
      const message = `Image ${name} of service ${service} is not on this node, and its \`pull_policy\` prevents a pull.`;
      const hint = 'Load the image on the node manually, or change `pull_policy`.';
      throw new CoveyError('not-found', message, { hint });
    }
    ids[service] = id;
    const from = isBuilt ? Object.entries(bases[service] ?? {}) : [[name, digests?.[name] ?? ''] as const];
    const sources = await Promise.all(
      from.map(async ([each, digest]) => [each, digest || (await digestOf(each))] as const),
    );
    const [unpinned] = sources.find(([each, digest]) => digests?.[each] && digests[each] !== digest) ?? [];
    if (unpinned)
      throw new CoveyError(
        'failed',
        `Service ${service} was not built on the requested digest of ${unpinned}.`,
        {
          hint: 'In the Dockerfile, name the base image without variables that have no value.',
        },
      );
    origins[id] = { ...origins[id], ...Object.fromEntries(sources) };
  }
  return { ids, origins };
}

/** Returns the digest that a local image had in the registry of its name, or an empty string. */
export async function registryDigestOf(engine: Engine, name: string, signal: AbortSignal): Promise<string> {
  return repositoryDigestsOf(name, (await engine.image(name, { signal }))?.digests)[0] ?? '';
}

/** The first Docker version whose builds enforce a policy on the sources that they may load. */
const MIN_DOCKER_FOR_TENANT_BUILDS = 24;

/** @throws CoveyError `refused` if a build could access addresses that only the node can reach */
async function assertBuildPolicySupported(engine: Engine, signal: AbortSignal): Promise<void> {
  const { version } = await engine.version({ signal });
  if (Number.parseInt(version, 10) >= MIN_DOCKER_FOR_TENANT_BUILDS) return;
  const message = `Cannot build a tenant's image on this node, because Docker ${version} lets a build access addresses that only the node can reach.`;
  throw new CoveyError('refused', message, {
    hint: `Install Docker ${MIN_DOCKER_FOR_TENANT_BUILDS} or later on the node, choose another node, or use a prebuilt image in the compose file.`,
  });
}

/** A rejection handler that returns false for a `not-found` error and rethrows any other. */
export function falseIfNotFound(thrown: unknown): false {
  if (asCoveyError(thrown).code === 'not-found') return false;
  throw thrown;
}

/**
 * Returns the images of the project's containers. Only journals of version 0.1.0 have this step.
 */
export const retainStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('retain'),
    project: z.string(),
    images: imageIdsSchema,
    /** The IDs of containers to ignore. */
    except: z.array(z.string()).optional(),
    names: z.array(z.string()).optional(),
  }),
  light: true,
  leftToOthers: true,
  run: async ({ engine }: { engine: Engine }, { project, except = [] }, { signal }) => {
    const containers = (await engine.containers({ project, signal })).filter(
      ({ id }) => !except.includes(id),
    );
    return { images: Object.fromEntries(containers.map(({ image, imageId }) => [image, imageId])) };
  },
  undo: null,
});

/**
 * Removes the retention tags of all images that are neither in `keep` nor in use. Docker then
 * deletes the images that have no other tag. An image that another app may use as a base still has
 * its repository's tag, and stays.
 */
export const pruneStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('prune'),
    project: z.string(),
    keep: z.array(z.string()),
    /** The IDs of `build` steps. Their images are retained too, even if no container uses them. */
    from: z.array(z.string()).optional(),
    /** Further tags to remove. Filled in from `left` in the results of the steps in `from`. */
    names: z.array(z.string()).optional(),
    /** The app no longer has a role on this node, so also remove the tags that Compose created. */
    everything: z.boolean().optional(),
  }),
  leftToOthers: true, // The next deploy removes the images.
  fill: (action, { results }) => {
    const buildResults = (action.from ?? []).flatMap(
      (id) => buildResult.safeParse(results.get(id)).data ?? [],
    );
    const left = buildResults.flatMap((each) => each.left ?? []);
    return {
      ...action,
      keep: [...action.keep, ...buildResults.flatMap(({ services }) => Object.values(services))],
      ...(left.length > 0 && { names: left }),
    };
  },
  run: async (
    { engine }: { engine: Engine },
    { project, keep, names = [], everything },
    { signal, report },
  ) => {
    const used = (await engine.containers({ project, signal })).map(({ imageId }) => imageId);
    const retained = new Set([...keep, ...used].map((id) => retainedImageName(project, id)));
    const built = everything ? Object.values(await engine.builtNames(project, { signal })) : [];
    const all = await engine.imageNames(retainedImageRepository(project), { signal });
    for (const name of [...all.filter((each) => !retained.has(each)), ...names, ...built]) {
      const isRemoved = await engine.untagImage(name, { signal });
      report(isRemoved ? `removed ${name}` : `${name} is in use`);
    }
  },
  undo: null, // No release needs the removed images.
});
