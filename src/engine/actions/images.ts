import { z } from 'zod';
import { type Origins, originsSchema } from '../../app/origins.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { Members } from '../../docker/compose/members.ts';
import { dropOwnLines, isSealed, readSealed } from '../../docker/compose/release-files.ts';
import { type LogBounds, tenantOf } from '../../docker/compose/sealed.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { foreignArchitecture } from '../../docker/images/architecture.ts';
import { builtName, digestsIn, keptName, keptRepository } from '../../docker/images/image-name.ts';
import { isOtherArchitecture, NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { images } from '../results.ts';
import { type ActionOptions, lines } from './action.ts';
import type { Tenants } from './admit.ts';
import { deployment, onNode, services } from './kind.ts';

/**
 * Takes images from another node, by the names that they have there; only layers that this node
 * lacks cross. Resolves with the bytes that came. Errors: `not-found` the other node lacks one,
 * `refused` no room on Docker's disk, `unavailable`, `failed`.
 */
export type TakeImages = (
  node: string,
  names: readonly string[],
  options: Pick<ActionOptions, 'signal' | 'report'>,
) => Promise<{ bytes: number }>;

interface BuildDeps {
  /** The name of this node. */
  node: string;
  /** Returns a node's IP address, or undefined if Consul has no such member. */
  address(node: string): Promise<string | undefined>;
  compose: Compose;
  engine: Engine;
  tenants: Pick<Tenants, 'ownerOf' | 'tenancy' | 'cgroup'>;
  /** Undefined if the peers have no certificates, which image transfers require. */
  takeImages: TakeImages | undefined;
  /** Log limits for containers whose compose file sets none. Undefined keeps Docker's defaults. */
  logBounds: LogBounds | undefined;
}

/** The images of a release: by their names in the compose files, and by service. */
export const buildResult = z.object({
  images,
  services: images,
  /** Of those that were pulled or built, what they came from: see `Origins`. */
  origins: originsSchema.optional(),
  /** The node's CPU architecture. Absent before version 0.3.0. */
  architecture: z.string().optional(),
  /** The names that they did not have before. */
  added: z.array(z.string()),
  /** Names that nobody needs once the release is recorded: `prune` takes them. */
  left: z.array(z.string()).optional(),
});

/** What the repository says of the images of a release: by service. */
type Declared = Awaited<ReturnType<Compose['images']>>;
/** Service -> id. */
type Ids = Readonly<Record<string, string>>;

const schema = z.object({
  kind: z.literal('build'),
  ...deployment,
  /** Those that run now, by name: they are kept though the release takes their names. */
  images,
  /** Those that the release is to have, by name. All others are pulled or built. */
  reuse: images,
  /** The same by service, which goes before; filled in from the step `from`, if one is named. */
  ids: images.optional(),
  from: z.string().optional(),
  /** The CPU architecture of the node that ran the images of `reuse` and `ids`, if known. */
  sourceArchitecture: z.string().optional(),
  /** The node that gives those which are not here. */
  giver: z.string().optional(),
  /** They are to be the very images that run: what the giver cannot give is an error. */
  giverOnly: z.boolean().optional(),
  /** Images that are here are not pulled: a takeover must not wait for a registry. */
  missing: z.boolean().optional(),
  /** Registries are asked for what images are built upon, and for all others, though it is here. */
  newest: z.boolean().optional(),
  services,
  /** The tenant whose app it is; absent: the one that the record names, if any. */
  owner: z.string().optional(),
  /** Services whose members have to reach each other, and the nodes that have them. */
  members: z.object({ services: z.array(z.string()), nodes: z.array(z.string()) }).optional(),
});

/**
 * Sees to it that a release has its images, and seals it: it is started with just these, whatever
 * their names come to mean. Undo: takes new names away. Result: `buildResult`; none from a peer of
 * version 0.1.0, which knows `reuse` alone.
 */
export const build = onNode({
  schema,
  leftToOthers: true, // what a slave could not get, it gets when it takes over
  fill: (action, { results }) => {
    const made = action.from === undefined ? undefined : buildResult.safeParse(results.get(action.from)).data;
    if (!made) return action;
    const source = made.architecture && { sourceArchitecture: made.architecture };
    return { ...action, ids: { ...made.services, ...action.ids }, ...source };
  },
  run: async (deps: BuildDeps, action, options) => {
    const { compose, engine, logBounds } = deps;
    const { folder, project, reuse } = action;
    const { signal } = options;
    const added: string[] = [];
    /** Whether the image is here, and has the name that keeps it. */
    const keep = async (id: string): Promise<boolean> => {
      const name = keptName(project, id);
      if ((await engine.imageId(name, { signal })) !== undefined) return true;
      const isHere = await engine.tagImage(id, name, { signal }).then(() => true, isMissing);
      if (isHere) added.push(name);
      return isHere;
    };
    const containers = await engine.containers({ project, signal });
    // By name alone one would be missed where two services have different images of one name.
    const running = containers.map(({ imageId }) => imageId);
    for (const id of new Set([...Object.values(action.images), ...running])) await keep(id);

    const declared = await compose.images(folder, project, { signal });
    const isMeant = (service: string) => action.services?.includes(service) ?? true;
    /** Service -> id, of those that are here; the others are away. */
    const ids: Record<string, string> = {};
    const away: [service: string, id: string][] = [];
    for (const [service, { name }] of Object.entries(declared)) {
      const id = action.ids?.[service] ?? reuse[name];
      if (id === undefined) continue;
      if (await keep(id)) ids[service] = id;
      else if (isMeant(service)) away.push([service, id]);
    }
    const taken = await take(deps, action, away, options);
    for (const [service, id] of taken) ids[service] = id;
    added.push(...new Set(taken.map(([, id]) => keptName(project, id))));
    const unusable = await unusableServices(engine, action, { declared, ids }, options);
    for (const service of unusable) delete ids[service];
    const others = Object.keys(declared).filter((service) => isMeant(service) && ids[service] === undefined);

    let origins: Origins = {};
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
    const nameOf = (service: string) => ids[service] && keptName(project, ids[service]);
    const owner = action.owner ?? deps.tenants.ownerOf(project);
    // The app may run from this very folder.
    if (
      others.length === 0 &&
      Object.entries(declared).every(([service, { sealed }]) => sealed === nameOf(service)) &&
      // A peer of an older version has sealed a tenant's as one of operators.
      tenantOf(await readSealed(folder)) === owner
    )
      return result();
    if (action.giverOnly) assertPinned(declared, others);
    // Else another driver was chosen for the node, and with it how long logs are kept.
    const isDefault = (await engine.loggingDriver({ signal })) === 'json-file';
    await dropOwnLines(folder);
    const making = { declared, others, tenant: owner };
    const fresh = await made(deps, action, making, options);
    origins = fresh.origins;
    for (const [service, id] of Object.entries(fresh.ids)) {
      ids[service] = id;
      await keep(id);
      // A multi-platform image can have the same ID, and so the same name, as the unusable one.
      if (unusable.includes(service)) await engine.tagImage(id, keptName(project, id), { signal });
    }
    const named = Object.fromEntries(
      Object.entries(ids).map(([service, id]) => [service, keptName(project, id)]),
    );
    // Not cut off: what runs from there would be started by names again.
    const tenant = owner === undefined ? undefined : await deps.tenants.tenancy(owner, signal);
    const bounds = isDefault ? logBounds : undefined;
    const members = action.members && (await membersAt(deps, action.members));
    await compose.seal(folder, project, { images: named, logBounds: bounds, tenant, members });
    for (const service of others) await engine.untagImage(aliasOf(project, service), { signal });
    const spare = await spareNames(engine, { project, declared, ids, signal });
    if (spare.length > 0 && (await goByNames(containers))) return { ...result(), left: spare };
    for (const name of spare) await engine.untagImage(name, { signal });
    return result();
  },
  undo: async ({ engine }, { project }, result, { signal }) => {
    for (const name of buildResult.safeParse(result).data?.added ?? [])
      await engine.untagImage(name, { signal });
    // A build that failed, or was ended, has left those of the services that were done.
    const isNeeded = await goByNames(await engine.containers({ project, signal }));
    for (const alias of await engine.imageNames(keptRepository(project), { signal })) {
      if (!alias.startsWith(aliasOf(project, ''))) continue;
      const name = builtName(project, alias.slice(aliasOf(project, '').length));
      const id = await engine.imageId(alias, { signal });
      if (!isNeeded && (await engine.imageId(name, { signal })) === id)
        await engine.untagImage(name, { signal });
      await engine.untagImage(alias, { signal });
    }
  },
});

/** Where members are. One whose node Consul has forgotten nobody reaches. */
async function membersAt(
  { node, address }: BuildDeps,
  { services, nodes }: { services: string[]; nodes: string[] },
): Promise<Members> {
  const known = await Promise.all(nodes.map(async (each) => [each, await address(each)] as const));
  const addresses = Object.fromEntries(known.flatMap(([each, ip]) => (ip === undefined ? [] : [[each, ip]])));
  return { services, node, nodes, addresses };
}

/** The names that compose gave to what it built: nobody needs them beside those that keep it. */
async function spareNames(
  engine: Engine,
  about: { project: string; declared: Declared; ids: Ids; signal: AbortSignal },
): Promise<string[]> {
  const { project, declared, ids, signal } = about;
  const known = await engine.builtNames(project, { signal });
  const spare: string[] = [];
  for (const [service, { name, isBuilt, isNamed }] of Object.entries(declared)) {
    if (!isBuilt || isNamed) continue;
    // Another app may call its image so; and the classic builder does not say for whom it built.
    const isOwn = service in known || (await engine.imageId(name, { signal })) === ids[service];
    if (isOwn) spare.push(name);
  }
  return spare;
}

/** What is built has this name until it has the one that keeps it: nobody else gives it away. */
const aliasOf = (project: string, service: string) => `${keptRepository(project)}:built-${service}`;

/** Whether there are containers of version 0.1.0, which makes one anew by its image's name. */
async function goByNames(containers: readonly Pick<Container, 'workingDir'>[]): Promise<boolean> {
  for (const { workingDir } of containers)
    if (workingDir !== '' && !(await isSealed(workingDir))) return true;
  return false;
}

/** Takes images from the giver, if that has any to give. Gives those that came. */
async function take(
  { takeImages }: BuildDeps,
  { project, giver, giverOnly }: z.output<typeof schema>,
  wanted: readonly (readonly [service: string, id: string])[],
  options: ActionOptions,
): Promise<typeof wanted> {
  if (takeImages === undefined || giver === undefined || wanted.length === 0) return [];
  const names = new Set(wanted.map(([, id]) => keptName(project, id)));
  try {
    await takeImages(giver, [...names], options);
    return wanted;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'not-found' || giverOnly) throw thrown;
    options.report(-1, joinSentences([message, 'The images are built or pulled again, and may differ.']));
    return [];
  }
}

/**
 * Returns the services whose image is for another CPU architecture, and has to be built or pulled.
 * @throws CoveyError `not-found` if only the giver's own images will do
 */
async function unusableServices(
  engine: Engine,
  { project, giverOnly, sourceArchitecture }: z.output<typeof schema>,
  { declared, ids }: { declared: Declared; ids: Ids },
  { signal, report }: ActionOptions,
): Promise<string[]> {
  // An image that ran on a node of this architecture also runs here, possibly by emulation.
  if (!isOtherArchitecture(sourceArchitecture)) return [];
  const unusable: string[] = [];
  for (const [service, id] of Object.entries(ids)) {
    const platform = declared[service]?.platform;
    const architecture = await foreignArchitecture(engine, keptName(project, id), { platform, signal });
    if (architecture === undefined) continue;
    const message = `The image of service ${service} is for ${architecture}, and this node is ${NODE_ARCHITECTURE}.`;
    if (giverOnly) {
      throw new CoveyError('not-found', message, {
        hint: 'Choose nodes with the same architecture. If they emulate another one, set `platform` in the service.',
      });
    }
    report(-1, `${message} It is built or pulled again, and may differ.`);
    unusable.push(service);
  }
  return unusable;
}

/** What is named by its digest is the same from any registry. Errors: `not-found` for the rest. */
function assertPinned(declared: Declared, services: readonly string[]): void {
  const unknown = services.filter((service) => !declared[service]?.name.includes('@'));
  if (unknown.length === 0) return;
  throw new CoveyError('not-found', `This release does not record the image of ${unknown.join(', ')}.`, {
    hint: 'Deploy the app again.',
  });
}

/** Pulls or builds the images of these services. */
async function made(
  { compose, engine, tenants }: BuildDeps,
  { folder, project, missing, newest }: z.output<typeof schema>,
  { declared, others, tenant }: { declared: Declared; others: readonly string[]; tenant: string | undefined },
  { signal, report }: ActionOptions,
): Promise<{ ids: Ids; origins: Origins }> {
  if (others.length === 0) return { ids: {}, origins: {} };
  let cgroup: string | undefined;
  if (tenant !== undefined && others.some((service) => declared[service]?.isBuilt)) {
    await assertBuildsStrictly(engine, signal);
    cgroup = await tenants.cgroup(tenant, signal);
    if (cgroup === undefined)
      report(
        -1,
        'This node cannot limit the resources that RUN instructions use. See docs/reference/tenants.md.',
      );
  }
  const options = { signal, onLine: lines(report), services: others, tenant, newest };
  const alias = (service: string) => aliasOf(project, service);
  await compose.pull(folder, project, { ...options, missing });
  const bases = await compose.build(folder, project, { ...options, alias, cgroup });
  const digestOf = async (name: string) =>
    digestsIn(name, (await engine.image(name, { signal }))?.digests)[0] ?? '';
  const ids: Record<string, string> = {};
  const origins: Record<string, Origins[string]> = {};
  for (const service of others) {
    const { name = '', isBuilt = false } = declared[service] ?? {};
    const id = await engine.imageId(isBuilt ? alias(service) : name, { signal });
    if (id === undefined) {
      const message = `Image ${name} of service ${service} is not on this node, and its \`pull_policy\` prevents a pull.`;
      const hint = 'Load the image on the node manually, or change `pull_policy`.';
      throw new CoveyError('not-found', message, { hint });
    }
    ids[service] = id;
    const from = isBuilt ? Object.entries(bases[service] ?? {}) : [[name, ''] as const];
    const known = from.map(async ([each, digest]) => [each, digest || (await digestOf(each))]);
    origins[id] = { ...origins[id], ...Object.fromEntries(await Promise.all(known)) };
  }
  return { ids, origins };
}

/** The first version of Docker whose builds keep to a policy of what they may load. */
const STRICT_SINCE = 24;

/** @throws CoveyError `refused` where a build could ask what only the node reaches */
async function assertBuildsStrictly(engine: Engine, signal: AbortSignal): Promise<void> {
  const { version } = await engine.version({ signal });
  if (Number.parseInt(version, 10) >= STRICT_SINCE) return;
  const message = `Cannot build a tenant's image on this node, because Docker ${version} lets a build access addresses that only the node can reach.`;
  throw new CoveyError('refused', message, {
    hint: `Install Docker ${STRICT_SINCE} or later on the node, choose another node, or use a prebuilt image in the compose file.`,
  });
}

/** For what is no error where there is no such image. @throws anything else as it is */
export function isMissing(thrown: unknown): false {
  if (asCoveyError(thrown).code === 'not-found') return false;
  throw thrown;
}

/** Says which images the project's containers have. Only peers of version 0.1.0 ask for it. */
export const retain = onNode({
  schema: z.object({
    kind: z.literal('retain'),
    project: z.string(),
    images,
    /** Ids of containers that do not count. */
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
 * Takes the names that keep images from all but those in `keep` and in use. Docker removes what has
 * no other name: what another app may have built upon keeps the repository's, and stays.
 */
export const prune = onNode({
  schema: z.object({
    kind: z.literal('prune'),
    project: z.string(),
    keep: z.array(z.string()),
    /** Steps `build`: what they have made or taken stays too, also where no container uses it. */
    from: z.array(z.string()).optional(),
    /** Further names that go; those that the steps `from` have left are filled in. */
    names: z.array(z.string()).optional(),
    /** The app has no part in the node any more: names that compose gave go too. */
    everything: z.boolean().optional(),
  }),
  leftToOthers: true, // the next deploy lets go of them
  fill: (action, { results }) => {
    const made = (action.from ?? []).flatMap((id) => buildResult.safeParse(results.get(id)).data ?? []);
    const left = made.flatMap((each) => each.left ?? []);
    return {
      ...action,
      keep: [...action.keep, ...made.flatMap(({ services }) => Object.values(services))],
      ...(left.length > 0 && { names: left }),
    };
  },
  run: async (
    { engine }: { engine: Engine },
    { project, keep, names = [], everything },
    { signal, report },
  ) => {
    const used = (await engine.containers({ project, signal })).map(({ imageId }) => imageId);
    const kept = new Set([...keep, ...used].map((id) => keptName(project, id)));
    const built = everything ? Object.values(await engine.builtNames(project, { signal })) : [];
    const all = await engine.imageNames(keptRepository(project), { signal });
    for (const name of [...all.filter((each) => !kept.has(each)), ...names, ...built]) {
      const isGone = await engine.untagImage(name, { signal });
      report(-1, isGone ? `removed ${name}` : `${name} is in use`);
    }
  },
  undo: null, // no release needs them
});
