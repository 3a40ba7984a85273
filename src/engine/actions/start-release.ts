import {
  findDetachedServices,
  type NetworkRemovalEngine,
  removeOutdatedNetworks,
} from '../../docker/addresses/outdated-networks.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { isPinnedRelease, readPinnedModel } from '../../docker/compose/release-files.ts';
import { readReleaseModel } from '../../docker/compose/release-settings.ts';
import type { UpOptions } from '../../docker/compose/up-arguments.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { retainedImageId } from '../../docker/images/image-name.ts';
import { withFailedContainerLogs } from '../../docker/start-failure.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import { normalizeContainerNames, removeEarlierReplicas } from './container-names.ts';
import { falseIfNotFound } from './images.ts';
import { excuseInterruption, waitWhileFrozen } from './interruptions.ts';
import type { EarlierFaults } from './readiness/earlier-faults.ts';
import { type StartInOrderDeps, startInOrder } from './start-in-order.ts';

/** Fetches a release's lost image from any node that has it. Returns false if none does. */
export type RegainImage = (name: string, signal: AbortSignal) => Promise<boolean>;

/** The dependencies for starting a release. */
export interface StartReleaseDeps {
  compose: Compose;
  regainImage: RegainImage;
  engine: StartInOrderDeps['engine'] &
    NetworkRemovalEngine &
    Pick<Engine, 'logs' | 'removeContainer' | 'renameContainer' | 'imageId' | 'tagImage'>;
}

/** A release that has been fetched into its directory. */
interface FetchedRelease {
  folder: string;
  project: string;
  /** Containers and images are named in the style of Compose v1. */
  underscores?: boolean | undefined;
  /** Overrides the release's model. For isolated copies, whose directory has no settings. */
  managesTraffic?: boolean;
  /** The services to start. Absent means all. */
  services?: readonly string[] | undefined;
  /** Starts only these, and leaves the containers of the other services as they are. */
  only?: readonly string[] | undefined;
  /** See `ExistingRelease`. Compose would wait for the unhealthy services. */
  faults?: EarlierFaults;
}

type StartOptions = { signal: AbortSignal; onLine?: (line: string) => void } & UpOptions;

/**
 * Starts the services of a release that are not running, with the images of its deploy.
 *
 * Releases of version 0.1.0 refer to images by name, and those names may point to other images by
 * now. Their existing containers are therefore started as they are, unless one is missing.
 *
 * With `isNewRelease`, the release replaces all services of another one. An app with settings then keeps
 * none of its containers.
 */
export async function startRelease(
  deps: StartReleaseDeps,
  release: FetchedRelease,
  { isNewRelease = false, ...options }: StartOptions & { isNewRelease?: boolean },
): Promise<void> {
  const { compose, engine } = deps;
  const { folder, project, services, only } = release;
  if (only?.length === 0) return;
  const { signal } = options;
  const reusesContainers =
    !(await isPinnedRelease(folder)) && (await hasAllContainers({ compose, engine }, release, signal));
  const managesTraffic = release.managesTraffic ?? (await readReleaseModel(folder)).managesTraffic;
  const forceRecreate =
    (services !== undefined || (isNewRelease && managesTraffic)) &&
    (await hasContainersOfOtherRelease(engine, release, signal));
  const model = await readPinnedModel(folder);
  await removeOutdatedNetworks(engine, { dir: folder, project, model }, { isNewRelease, signal });
  // Only `startInOrder` assigns fixed addresses, runs health checks early, and tolerates earlier faults.
  const startsInOrder =
    (managesTraffic || release.faults?.unhealthy.length) && !services && model !== undefined;
  const start = async () => {
    // `compose start` would also start the dependencies of a service.
    if (reusesContainers && !only && !options.noStart)
      return compose.start(folder, project, { ...options, services });
    const upOptions = { ...options, forceRecreate, ...(reusesContainers && { noRecreate: true }) };
    if (!startsInOrder) {
      await recreateDetachedContainers(deps, release, options);
      return composeUp(deps, release, upOptions);
    }
    await createContainers(deps, release, upOptions);
    if (!options.noStart) await startInOrder(deps, release, options);
  };
  await withFailedContainerLogs(engine, { project, signal }, () =>
    start().catch(async (thrown) => {
      // Compose gives up on a dependency that Docker has marked as unhealthy.
      if (asCoveyError(thrown).code !== 'failed' || !(await waitUntilRecovered(engine, project, signal)))
        throw thrown;
      await start();
    }),
  );
  await normalizeContainerNames(engine, project, signal);
}

const RECOVERY_POLL_INTERVAL_MS = 250;

/**
 * Waits for the containers that are unhealthy after a freeze or a pause. Returns whether there were any,
 * and all of them are healthy again.
 */
async function waitUntilRecovered(
  engine: Pick<Engine, 'containers'>,
  project: string,
  signal: AbortSignal,
): Promise<boolean> {
  const listUnhealthy = async () => {
    await waitWhileFrozen(signal);
    return (await engine.containers({ project, signal })).filter(({ health }) => health === 'unhealthy');
  };
  const mayRecover = (container: Container) => excuseInterruption(container).health === 'starting';
  // If Docker cannot list them, the error of the start is the more useful one.
  let unhealthy = await listUnhealthy().catch(() => []);
  if (!unhealthy.some(mayRecover)) return false;
  const isDecided = async () => {
    unhealthy = await listUnhealthy();
    return !unhealthy.some(mayRecover);
  };
  await pollUntil(isDecided, { intervalMs: RECOVERY_POLL_INTERVAL_MS }, signal);
  return unhealthy.length === 0;
}

/** Creates the containers of a release that are missing or differ from it, and starts none. */
export async function createContainers(
  deps: StartReleaseDeps,
  release: FetchedRelease,
  options: StartOptions,
): Promise<void> {
  if (options.forceRecreate) await removeEarlierReplicas(deps.engine, release, options.signal);
  await composeUp(deps, release, { ...options, noStart: true });
  if (!options.forceRecreate) await recreateDetachedContainers(deps, release, options);
}

/** Compose compares the networks of running containers only, and would start the others as they are. */
async function recreateDetachedContainers(
  deps: StartReleaseDeps,
  release: FetchedRelease,
  options: StartOptions,
): Promise<void> {
  const { folder, project, services, only = services } = release;
  const model = await readPinnedModel(folder);
  const detached = await findDetachedServices(deps.engine, { project, model }, options.signal);
  const selected = detached.filter((service) => only?.includes(service) ?? true);
  if (selected.length === 0) return;
  await composeUp(deps, { ...release, only: selected }, { ...options, noStart: true, forceRecreate: true });
  // Other services may use the namespaces of the removed containers.
  await composeUp(deps, release, { ...options, noStart: true });
}

async function composeUp(
  deps: StartReleaseDeps,
  release: FetchedRelease,
  options: StartOptions,
): Promise<void> {
  const { folder, project, services, underscores, only } = release;
  const up = () => deps.compose.up(folder, project, { ...options, services, only, underscores });
  await up().catch(async (thrown) => {
    // Check for lost images only after a failure: it takes time, and requests are held.
    if (asCoveyError(thrown).code !== 'failed' || !(await regainImages(deps, release, options.signal)))
      throw thrown;
    await up();
  });
}

/**
 * Returns whether the selected services have containers of another release. On nodes other than the
 * master, covey identifies the running release by the containers' working directory, and Compose
 * would not recreate them for the same commit.
 */
async function hasContainersOfOtherRelease(
  engine: Pick<Engine, 'containers'>,
  { folder, project, services }: FetchedRelease,
  signal: AbortSignal,
): Promise<boolean> {
  const containers = await engine.containers({ project, signal });
  return containers.some(
    ({ service, workingDir, oneOff }) =>
      !oneOff && (services?.includes(service) ?? true) && workingDir !== folder,
  );
}

/**
 * Recovers the release's images that were removed while unused, and returns whether any were
 * missing. Errors: `not-found` if no node has one of them.
 */
async function regainImages(
  { compose, engine, regainImage }: StartReleaseDeps,
  { folder, project, services }: FetchedRelease,
  signal: AbortSignal,
): Promise<boolean> {
  let wasLost = false;
  const declared = await compose.images(folder, project, { signal });
  for (const [service, { pinned: name }] of Object.entries(declared)) {
    const isSelected = services?.includes(service) ?? true;
    if (!name || !isSelected || (await engine.imageId(name, { signal })) !== undefined) continue;
    wasLost = true;
    // The image may still exist and have lost only its tag.
    const isRetagged = await engine
      .tagImage(retainedImageId(name) ?? name, name, { signal })
      .then(() => true, falseIfNotFound);
    if (isRetagged || (await regainImage(name, signal))) continue;
    const message = `Image ${name} of service ${service} is missing on this node, and no other node can send it.`;
    const hint =
      'Deploy the app again, or run `covey rollback APP`. Avoid `docker image prune -a`, which removes the images of stopped apps.';
    throw new CoveyError('not-found', message, { hint });
  }
  return wasLost;
}

async function hasAllContainers(
  { compose, engine }: { compose: Compose; engine: Pick<Engine, 'containers'> },
  { folder, project, services }: FetchedRelease,
  signal: AbortSignal,
): Promise<boolean> {
  const containers = await engine.containers({ project, signal });
  const own = containers.filter(({ workingDir, oneOff }) => workingDir === folder && !oneOff);
  if (own.length === 0) return false;
  const declared = services ?? Object.keys(await compose.images(folder, project, { signal }));
  return declared.every((name) => own.some(({ service }) => service === name));
}
