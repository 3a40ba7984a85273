import { join } from 'node:path';
import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import { servicesWithoutProfile } from '../../docker/compose/pinned.ts';
import { isPinnedRelease, readPinnedModel, readReleaseFile } from '../../docker/compose/release-files.ts';
import { readReleaseSettings } from '../../docker/compose/release-settings.ts';
import { findScriptService, runScriptInContainer } from '../../docker/compose/script-inside.ts';
import { runReleaseScript, SCRIPT_TIMEOUT_MS } from '../../docker/compose/script-outside.ts';
import {
  awaitedServicesOf,
  hasStartActions,
  healthConditionsOf,
} from '../../docker/compose/start-conditions.ts';
import { startTimeoutMs } from '../../docker/compose/timeouts.ts';
import type { UpOptions } from '../../docker/compose/up-arguments.ts';
import { writableAnonymousVolumes } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { retainedImageId } from '../../docker/images/image-name.ts';
import { withFailedContainerLogs } from '../../docker/start-failure.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { exists } from '../../lib/release-dirs.ts';
import { delayField } from '../delays.ts';
import { imageIdsSchema } from '../results.ts';
import { createLineReporter } from './action.ts';
import { normalizeContainerNames } from './container-names.ts';
import { falseIfNotFound } from './images.ts';
import { defineNodeStep, releaseLocationFields, serviceSubsetSchema } from './kind.ts';
import { startWhenConditionsAreMet } from './start-conditions.ts';
import { startCreatedContainers } from './start-created.ts';
import { preStopWarningsOf, stopContainers, stopInDependencyOrder } from './stop-containers.ts';
import { removeAddedVolumes, type VolumeDeps } from './volume-undo.ts';

/** Fetches a release's lost image from any node that has it. Returns false if none does. */
export type RegainImage = (name: string, signal: AbortSignal) => Promise<boolean>;

export interface ComposeDeps {
  compose: Compose;
  engine: Engine;
}

interface StartDeps extends ComposeDeps, VolumeDeps {
  regainImage: RegainImage;
}

interface ScriptDeps extends ComposeDeps, VolumeDeps {
  /** The directory with the operator's Docker login. */
  dockerConfig: string;
  /** See `ComposeSettings`. */
  clusterDockerConfig?: string;
}

/** Containers and images are named in the style of Compose v1. See `hasUnderscores`. */
const underscores = z.boolean().optional();

/**
 * The previous release also ran here and needs its anonymous volumes back. See `undoReleaseStart`.
 */
const inherits = z.boolean().optional();

/** Stops the app's containers without removing them. Undo: starts them if they were running. */
export const stopStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('stop'),
    ...releaseLocationFields,
    /** The running images by name. A peer of version 0.1.0 restores these names before the undo. */
    images: imageIdsSchema,
    running: z.boolean(),
    /** The services that the undo starts, if the others are recorded as stopped. */
    only: serviceSubsetSchema,
    underscores,
    services: serviceSubsetSchema,
  }),
  run: ({ engine }: StartDeps, { project }, options) => stopContainers(engine, project, options),
  warnings: preStopWarningsOf,
  undo: async (deps, action, _result, { signal, report }) => {
    const { folder, project, running, underscores, services, only } = action;
    if (!running) return;
    const { engine } = deps;
    // A container that is still stopping would not be started. Stopping it again waits for it.
    const stoppingIds = await engine.stoppingContainers(project, { signal });
    const containers = stoppingIds.length === 0 ? [] : await engine.containers({ project, signal });
    const stopping = containers.filter(({ id }) => stoppingIds.includes(id));
    await stopInDependencyOrder(engine, stopping, { signal });
    const release = { folder, project, underscores, services, only };
    await startRelease(deps, release, { signal, onLine: createLineReporter(report) });
  },
});

/**
 * Starts a release, and removes the containers of services that it no longer has. Undo: removes the
 * containers and the new volumes.
 */
export const startStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('start'),
    /** The services to start. The others are recorded as stopped, and only get their containers. */
    only: serviceSubsetSchema,
    ...releaseLocationFields,
    newVolumes: z.array(z.string()),
    inherits,
    underscores,
    services: serviceSubsetSchema,
    /** A `create` step has created all containers, and no script has run since. */
    created: z.boolean().optional(),
    /** The app is a preview, so an undo does not save its new volumes. */
    isPreview: z.boolean().optional(),
  }),
  app: 'starts',
  run: async (
    deps: StartDeps,
    { kind: _, newVolumes: __, inherits: ___, isPreview: ____, created, ...release },
    stepOptions,
  ) => {
    if (created && !release.only && (await startCreatedContainers(deps, release, stepOptions)))
      return undefined;
    const { signal, report } = stepOptions;
    const startedAt = performance.now();
    await removeDroppedServices(deps, release, signal);
    const options = { signal, onLine: createLineReporter(report) };
    const { only, ...allServices } = release;
    if (only) await startRelease(deps, allServices, { ...options, noStart: true });
    await startRelease(deps, release, options);
    const awaited = awaitedServicesOf(await readPinnedModel(release.folder));
    return delayField('dependencies', awaited, performance.now() - startedAt);
  },
  undo: async (deps, action, _result, { signal }) => undoReleaseStart(deps, action, signal),
});

/**
 * Runs a release's script if it exists. Undo: removes the containers and the new volumes. The
 * snapshots undo everything else.
 */
export const scriptStep = defineNodeStep({
  schema: z.object({
    ...releaseLocationFields,
    kind: z.literal('script'),
    script: z.string(),
    args: z.array(z.string()),
    newVolumes: z.array(z.string()),
    inherits,
  }),
  app: 'starts',
  run: async (
    { compose, dockerConfig, clusterDockerConfig }: ScriptDeps,
    { folder, script: name, args, project },
    { signal, report },
  ) => {
    if (!(await exists(join(folder, name)))) return;
    const call = {
      folder,
      script: name,
      args,
      project,
      dockerConfig,
      clusterDockerConfig,
      signal,
      onLine: createLineReporter(report),
    };
    await compose.withSecrets(folder, project, () => runReleaseScript(call), { signal });
  },
  undo: async (deps, action, _result, { signal }) => undoReleaseStart(deps, action, signal),
});

/**
 * Runs a tenant's script, if it exists, in a container of the release that has just started. The
 * undo of the `start` step terminates the script, and the snapshots revert its changes.
 */
export const insideStep = defineNodeStep({
  schema: z.object({
    ...releaseLocationFields,
    kind: z.literal('inside'),
    script: z.string(),
    args: z.array(z.string()),
  }),
  run: async (
    { engine }: { engine: Engine },
    { folder, project, script: name, args },
    { signal, report },
  ) => {
    const text = await readReleaseFile(folder, name);
    if (text === undefined) return;
    const service = findScriptService(await readPinnedModel(folder));
    const containers = await engine.containers({ project, signal });
    const container = containers.find(
      (each) => each.service === service && !each.oneOff && each.state === 'running',
    );
    if (container === undefined) {
      throw new CoveyError('failed', `Cannot run ${name}, because service ${service} is not running.`, {
        hint: 'Make the service keep running even if its data is not updated yet, or choose another service with `x-covey: { scripts: SERVICE }`.',
      });
    }
    const scriptRun = { script: name, text, args, timeoutMs: SCRIPT_TIMEOUT_MS };
    await runScriptInContainer(container.id, scriptRun, { signal, onLine: createLineReporter(report) });
  },
  undo: null,
});

/**
 * Removes the containers of services that the release no longer runs. Compose ignores a service
 * that has moved into a profile, and the `health` step would treat its container as failed.
 */
async function removeDroppedServices(
  { compose, engine }: ComposeDeps,
  { folder, project }: { folder: string; project: string },
  signal: AbortSignal,
): Promise<void> {
  const alwaysStarted = servicesWithoutProfile(await readPinnedModel(folder));
  const others = (await engine.containers({ project, signal })).filter(
    ({ workingDir, service }) => workingDir !== folder && !alwaysStarted.includes(service),
  );
  // Avoid starting a Compose process if possible, because requests are held.
  if (others.length === 0) return;
  const declared = await compose.images(folder, project, { signal });
  for (const { id, service } of others)
    if (!(service in declared)) await engine.removeContainer(id, { signal });
}

/** The stop timeout during an undo. It is short because clients wait for the previous release. */
const UNDO_GRACE_SECONDS = 2;

/**
 * Removes a release's containers and new volumes, and returns remarks for `undoRemarksOf`.
 *
 * An anonymous volume can only be found through its container, and Compose passes it on to that
 * container's replacement. So if the previous release returns to this node (`inherits`), such a
 * container is only stopped.
 */
export async function undoReleaseStart(
  deps: VolumeDeps,
  {
    project,
    newVolumes,
    inherits,
    isPreview,
  }: {
    project: string;
    newVolumes: readonly string[];
    inherits?: boolean | undefined;
    isPreview?: boolean | undefined;
  },
  signal: AbortSignal,
): Promise<string[]> {
  const { engine } = deps;
  const containers = await engine.containers({ project, signal });
  const options = { graceSeconds: UNDO_GRACE_SECONDS, signal };
  await Promise.all(containers.map(({ id }) => engine.stopContainer(id, options)));
  const mountsNewVolume = ({ mounts }: Container) =>
    mounts.some(({ name = '' }) => newVolumes.includes(name));
  const carriesAnonymousVolume = (container: Container) =>
    writableAnonymousVolumes([container]).length > 0 && !mountsNewVolume(container);
  await removeContainers(engine, project, signal, inherits ? carriesAnonymousVolume : undefined);
  return removeAddedVolumes(deps, newVolumes, await engine.volumes({ signal }), signal, isPreview);
}

/** Stops all containers of a project and removes them, except those for which `stays` is true. */
export async function removeContainers(
  engine: Engine,
  project: string,
  signal: AbortSignal,
  stays: (container: Container) => boolean = () => false,
): Promise<void> {
  const containers = await engine.containers({ project, signal });
  await stopInDependencyOrder(engine, containers, { signal });
  for (const container of containers)
    if (!stays(container)) await engine.removeContainer(container.id, { signal });
}

/** The dependencies for starting a release. */
interface StartReleaseDeps {
  compose: Compose;
  regainImage: RegainImage;
  engine: Pick<
    Engine,
    'containers' | 'logs' | 'renameContainer' | 'imageId' | 'tagImage' | 'startContainer' | 'checkHealthNow'
  >;
}

/** A release that has been fetched into its directory. */
interface FetchedRelease {
  folder: string;
  project: string;
  /** Containers and images are named in the style of Compose v1. */
  underscores?: boolean | undefined;
  /** The services to start. Absent means all. */
  services?: readonly string[] | undefined;
  /** Starts only these, and leaves the containers of the other services as they are. */
  only?: readonly string[] | undefined;
}

/**
 * Starts the services of a release that are not running, with the images of its deploy.
 *
 * Releases of version 0.1.0 refer to images by name, and those names may point to other images by
 * now. Their existing containers are therefore started as they are, unless one is missing.
 */
export async function startRelease(
  deps: StartReleaseDeps,
  release: FetchedRelease,
  options: { signal: AbortSignal; onLine?: (line: string) => void } & UpOptions,
): Promise<void> {
  const { compose, engine } = deps;
  const { folder, project, services, underscores, only } = release;
  if (only?.length === 0) return;
  const { signal } = options;
  const reusesContainers =
    !(await isPinnedRelease(folder)) && (await hasAllContainers({ compose, engine }, release, signal));
  const forceRecreate = await hasContainersOfOtherRelease(engine, release, signal);
  const model = await readPinnedModel(folder);
  const mayCheckEarly = !options.noStart && !services && (await readReleaseSettings(folder)) !== undefined;
  const conditions = mayCheckEarly ? healthConditionsOf(model) : undefined;
  await withFailedContainerLogs(engine, { project, signal }, async () => {
    // `compose start` would also start the dependencies of a service.
    if (reusesContainers && !only && !options.noStart)
      return compose.start(folder, project, { ...options, services });
    const selection = { services, only, forceRecreate, ...(reusesContainers && { noRecreate: true }) };
    const up = () =>
      compose.up(folder, project, {
        ...options,
        ...selection,
        underscores,
        ...(conditions && { noStart: true }),
      });
    await up().catch(async (thrown) => {
      // Check for lost images only after a failure: it takes time, and requests are held.
      if (asCoveyError(thrown).code !== 'failed' || !(await regainImages(deps, release, signal)))
        throw thrown;
      await up();
    });
    if (conditions === undefined) return;
    const needsCompose = options.keepSecretFiles || hasStartActions(model);
    const start = async (containers: readonly Container[]) => {
      const names = [...new Set(containers.map(({ service }) => service))];
      if (needsCompose)
        return compose.up(folder, project, { ...options, only: names, noRecreate: true, underscores });
      options.onLine?.(`starting ${names.join(', ')}`);
      await compose.withSecrets(folder, project, () => startContainers(engine, containers), { signal });
    };
    const timeoutMs = startTimeoutMs(model);
    await startWhenConditionsAreMet(engine, { project, only, conditions, timeoutMs, start }, signal);
  });
  await normalizeContainerNames(engine, project, signal);
}

/** Docker completes a start even if its caller has gone, so an undo must not begin before all are done. */
async function startContainers(
  engine: Pick<Engine, 'startContainer'>,
  containers: readonly Container[],
): Promise<void> {
  const stopped = containers.filter(({ state }) => state === 'created' || state === 'exited');
  const outcomes = await Promise.allSettled(stopped.map(({ id }) => engine.startContainer(id)));
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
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
  if (services === undefined) return false;
  const containers = await engine.containers({ project, signal });
  return containers.some(
    (container) => services.includes(container.service) && container.workingDir !== folder,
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
