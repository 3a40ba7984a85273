import { z } from 'zod';
import type { ImageOrigins } from '../../app/origins.ts';
import type { DeclaredImage } from '../../docker/compose/pinned.ts';
import { matchesPlatform } from '../../docker/images/architecture.ts';
import { isDigestReference, retainedImageName } from '../../docker/images/image-name.ts';
import type { ImageDetails } from '../../docker/images/images.ts';
import {
  chooseImage,
  type ImageChoice,
  type ImageSituation,
  refreshIntervalMs,
} from '../../docker/images/pull-policy.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import { imageIdsSchema } from '../results.ts';
import { type ActionOptions, createLineReporter } from './action.ts';
import { type BuildDeps, registryDigestOf } from './images.ts';

/** The facts about the running release that a node needs to apply each `pull_policy`. */
export const pullPolicySchema = z.object({
  /** The running images by name. */
  running: imageIdsSchema,
  /** False if only the settings change. */
  refresh: z.boolean(),
  /** The running images by service, if the commit has not changed. */
  unchanged: imageIdsSchema.optional(),
  /** The running release's directory, if its other settings may have resulted in other builds. */
  before: z.string().optional(),
  /** The settings have run with images that `running` cannot list, as in a preview or a restored app. */
  hasRunElsewhere: z.boolean().optional(),
});

interface PolicyRequest extends z.output<typeof pullPolicySchema> {
  app: string;
  folder: string;
  project: string;
  tenant: string | undefined;
  /** The services that need an image. */
  declared: Readonly<Record<string, DeclaredImage>>;
  /** The services that may run their `image` although they have a `build`. */
  optionalBuilds: readonly string[];
  /** The services of the running release that do so. */
  prebuilt: readonly string[];
}

export interface PolicyResult {
  /** Service -> image ID. The other services are built, or have no image. */
  ids: Record<string, string>;
  origins: ImageOrigins;
  /** The services in `ids` that have a `build`, but run another image. */
  prebuilt: string[];
  /** Service without a `build` -> the service that builds its image. */
  builtBy: Record<string, string>;
  warnings: Problem[];
}

/** The services that share an image name. As in Compose, one decision applies to all of them. */
interface ImageGroup extends Pick<DeclaredImage, 'name' | 'platform'> {
  services: string[];
  builders: string[];
}

interface Decision extends ImageChoice {
  group: ImageGroup;
  situation: ImageSituation;
}

const MAX_PARALLEL_PULLS = 4;

/** Finds or pulls the images that `docker compose up` would not build. Errors: as `Compose`. */
export async function applyPullPolicies(
  deps: BuildDeps,
  received: PolicyRequest,
  options: ActionOptions,
): Promise<PolicyResult> {
  const request = { ...received, unchanged: await unchangedImages(deps, received, options) };
  const { declared } = request;
  const byImage = Map.groupBy(Object.entries(declared), ([, { name, platform }]) => `${name} ${platform}`);
  const groups = [...byImage.values()].map((entries): ImageGroup => {
    const { name = '', platform } = entries[0]?.[1] ?? {};
    const services = entries.map(([service]) => service);
    return { name, platform, services, builders: services.filter((each) => declared[each]?.isBuilt) };
  });
  const decisions: Decision[] = [];
  for (const group of groups) {
    const situation = await situationOf(deps, request, group, options.signal);
    decisions.push({ group, situation, ...chooseImage(situation) });
  }
  const failures = await pullImages(
    deps,
    request,
    decisions.filter(({ pull }) => pull),
    options,
  );
  const result: PolicyResult = { ids: {}, origins: {}, prebuilt: [], builtBy: {}, warnings: [] };
  for (const decision of decisions)
    await addImage(deps, request, { ...decision, failure: failures.get(decision), result }, options);
  return { ...result, prebuilt: result.prebuilt.toSorted() };
}

/** Returns the running images of the services whose builds would have the same inputs. */
async function unchangedImages(
  { compose }: BuildDeps,
  { folder, project, declared, unchanged = {}, before }: PolicyRequest,
  { signal, report }: ActionOptions,
): Promise<Record<string, string>> {
  if (before === undefined || !Object.values(declared).some(({ isBuilt }) => isBuilt)) return unchanged;
  const services = await compose
    .unchangedBuilds(folder, project, { before, signal })
    .catch((thrown): string[] => {
      signal.throwIfAborted();
      // A deploy must be able to replace a damaged release.
      report(joinSentences([asCoveyError(thrown).message, 'All images are built again, and may differ.']));
      return [];
    });
  return Object.fromEntries(Object.entries(unchanged).filter(([service]) => services.includes(service)));
}

/** Adds a group's image to `result`, unless it has to be built. */
async function addImage(
  deps: BuildDeps,
  request: PolicyRequest,
  {
    group,
    situation,
    pull,
    otherwise,
    failure,
    result,
  }: Decision & { failure: CoveyError | undefined; result: PolicyResult },
  options: ActionOptions,
): Promise<void> {
  const { engine } = deps;
  const { signal } = options;
  const { name, services, builders } = group;
  const source = pull && !failure ? 'registry' : otherwise;
  if (failure && source === 'build') options.report(`Cannot pull ${name}, building it instead`);
  else if (failure) result.warnings.push(pullFailedWarning(group, failure));
  if (source === 'build') return keepUnchangedBuilds(deps, request, { group, result }, signal);
  if (source === undefined) return;
  if (source === 'running' && hasNewerLocalImage(situation))
    result.warnings.push(newerImageWarning(request.app, group));
  const pulled = source === 'registry' ? await engine.imageId(name, { signal }) : undefined;
  const id = { registry: pulled, running: request.running[name], local: situation.local?.id }[source];
  if (id === undefined) throw new CoveyError('failed', `Image ${name} was removed right after its pull.`);
  // The intervals are measured from the last tag, and some of Docker's image stores ignore a pull.
  const hasInterval = situation.policies.some((policy) => refreshIntervalMs(policy) !== undefined);
  if (pulled && hasInterval && !isDigestReference(name)) await engine.tagImage(id, name, { signal });
  for (const service of services) result.ids[service] = id;
  result.prebuilt.push(...builders);
  if (source === 'running') return;
  const digest = await registryDigestOf(engine, name, signal);
  result.origins[id] = { ...result.origins[id], [name]: digest };
}

async function situationOf(
  { engine }: BuildDeps,
  request: PolicyRequest,
  group: ImageGroup,
  signal: AbortSignal,
): Promise<ImageSituation> {
  const { project, declared, refresh, tenant } = request;
  const { name, platform, services } = group;
  const find = async (tag: string): Promise<ImageDetails | undefined> => {
    const details = await engine.imageDetails(tag, { signal });
    return details && matchesPlatform(details.architecture, platform) ? details : undefined;
  };
  // An image that another node has sent may have another ID here, but always has this tag.
  const runningId = request.running[name];
  const hasRun = runningId !== undefined || Boolean(request.hasRunElsewhere);
  return {
    policies: services.map((service) => declared[service]?.pullPolicy),
    build: buildOf(request, group, hasRun),
    hasRun,
    running: runningId === undefined ? undefined : await find(retainedImageName(project, runningId)),
    local: await find(name),
    refresh,
    isTenant: tenant !== undefined,
    now: Date.now(),
  };
}

function buildOf(
  { optionalBuilds, prebuilt }: PolicyRequest,
  { builders }: ImageGroup,
  hasRun: boolean,
): ImageSituation['build'] {
  if (builders.length === 0) return undefined;
  if (builders.some((service) => !optionalBuilds.includes(service))) return 'required';
  return hasRun && !builders.some((service) => prebuilt.includes(service)) ? 'previous' : 'possible';
}

/**
 * Pulls each image with its own Compose process, because one failed pull would abort the others.
 * Returns the failures for which there is another image.
 */
async function pullImages(
  { compose, trackPull = (_names, pull) => pull() }: BuildDeps,
  { folder, project, tenant }: PolicyRequest,
  decisions: readonly Decision[],
  { signal, report }: ActionOptions,
): Promise<Map<Decision, CoveyError>> {
  const failures = new Map<Decision, CoveyError>();
  const queue = [...decisions];
  const options = { tenant, signal, onLine: createLineReporter(report), force: true };
  const work = async () => {
    for (let next = queue.shift(); next; next = queue.shift()) {
      try {
        await compose.pull(folder, project, { ...options, services: next.group.services.slice(0, 1) });
      } catch (thrown) {
        failures.set(next, asCoveyError(thrown));
        if (isFatal([next, asCoveyError(thrown)])) queue.length = 0;
      }
    }
  };
  const pullAll = async () => void (await Promise.all(Array.from({ length: MAX_PARALLEL_PULLS }, work)));
  await trackPull(
    decisions.map(({ group }) => group.name),
    pullAll,
    signal,
  );
  const fatal = [...failures].find(isFatal);
  if (fatal) throw fatal[1];
  return failures;
}

const isFatal = ([{ otherwise }, { code }]: [Decision, CoveyError]): boolean =>
  otherwise === undefined || code !== 'failed';

/** Adds the running images of a group that is built, if a build would have the same inputs. */
async function keepUnchangedBuilds(
  { engine }: BuildDeps,
  { project, declared, unchanged, refresh }: PolicyRequest,
  { group: { services, builders }, result }: { group: ImageGroup; result: PolicyResult },
  signal: AbortSignal,
): Promise<void> {
  for (const service of builders) {
    const id = refresh && declared[service]?.pullPolicy === 'build' ? undefined : unchanged?.[service];
    if (id && (await engine.imageId(retainedImageName(project, id), { signal }))) result.ids[service] = id;
  }
  for (const service of services)
    if (!builders.includes(service)) result.builtBy[service] = builders[0] ?? '';
}

const hasNewerLocalImage = ({ running, local, refresh, isTenant }: ImageSituation): boolean =>
  refresh && !isTenant && running !== undefined && local !== undefined && local.createdAt > running.createdAt;

const newerImageWarning = (app: string, { name, services }: ImageGroup): Problem =>
  createWarning('image-not-updated', {
    subject: name,
    message: `Service ${services.join(', ')} keeps its running image. Compose would use the newer ${name} that another app or release has left on the node.`,
    fix: `Run \`covey app update ${shellQuote(app)}\` to pull the newest image, or set \`pull_policy: never\` to use that of the node.`,
  });

const pullFailedWarning = ({ name, services }: ImageGroup, { message }: CoveyError): Problem =>
  createWarning('image-not-updated', {
    subject: name,
    message: joinSentences([
      `Cannot pull ${name}, so service ${services.join(', ')} runs the image that is already on the node.`,
      message,
    ]),
  });
