import { join } from 'node:path';
import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import { servicesWithoutProfile } from '../../docker/compose/pinned.ts';
import { readPinnedModel, readReleaseFile, requirePinnedModel } from '../../docker/compose/release-files.ts';
import { findScriptService, runScriptInContainer } from '../../docker/compose/script-inside.ts';
import { runReleaseScript, SCRIPT_TIMEOUT_MS } from '../../docker/compose/script-outside.ts';
import { awaitedServicesOf } from '../../docker/compose/start-conditions.ts';
import { writableAnonymousVolumes } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { updateConfigsOfRelease } from '../../docker/stored-configs.ts';
import { CoveyError } from '../../lib/errors.ts';
import { exists } from '../../lib/release-dirs.ts';
import { warningFields } from '../../lib/warnings.ts';
import { delayField } from '../delays.ts';
import type { OutgoingMoves } from '../guards/outgoing-moves.ts';
import { imageIdsSchema, warningsOfResult } from '../results.ts';
import { type ActionOptions, createLineReporter } from './action.ts';
import { confirmedWritesSchema, protectConfirmedWrites, withSnapshotsOfStep } from './confirmed-writes.ts';
import type { HealthDeps } from './health.ts';
import { defineNodeStep, releaseLocationFields, serviceSubsetSchema } from './kind.ts';
import {
  previousReleaseSchema,
  type ReplacedServices,
  restorePreviousRelease,
  stopPreviousRelease,
  withUndoInput,
} from './partial/previous-release.ts';
import {
  partialStartSchema,
  removeReleaseContainers,
  restoreReplaced,
  startReplacements,
} from './partial/replacement.ts';
import { earlierFaultsOf, faultsFieldOf } from './readiness/earlier-faults.ts';
import { FAILOVER_STARTUP_MS } from './readiness/failover-readiness.ts';
import { updateStoredCode } from './release-files.ts';
import { startCreatedContainers } from './start-created.ts';
import { restartRelease, startUnblockedContainers } from './start-dependents.ts';
import { type RegainImage, startRelease } from './start-release.ts';
import {
  preStopWarningsOf,
  stopGracefully,
  stopInDependencyOrder,
  UNDO_GRACE_SECONDS,
} from './stop-containers.ts';
import { findSkippedTasks, skippedTaskRemarks, taskRemarks } from './undo-tasks.ts';
import { removeAddedVolumes, type VolumeDeps } from './volume-undo.ts';

export interface ComposeDeps {
  compose: Compose;
  engine: Engine;
}

interface StartDeps extends ComposeDeps, VolumeDeps {
  regainImage: RegainImage;
}

interface StopDeps extends StartDeps, HealthDeps {
  outgoingMoves: Pick<OutgoingMoves, 'begin' | 'end'>;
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
    /** The running images by name. Unused, but a peer of 0.5.0 requires the field. */
    images: imageIdsSchema,
    running: z.boolean(),
    /** The services that the undo starts, if the others are recorded as stopped. */
    only: serviceSubsetSchema,
    /** The finished services. If set, the undo omits these and all other one-shot tasks from `only`. */
    tasks: serviceSubsetSchema,
    underscores,
    services: serviceSubsetSchema,
    /** Set if the other services keep running. */
    partial: previousReleaseSchema.optional(),
    /** Set if all services stop, and the undo tries them on the current data before it restores any. */
    previous: previousReleaseSchema.optional(),
    /** The new master, if the app stops for a move. */
    movesTo: z.string().optional(),
  }),
  run: async (deps: StopDeps, { folder, project, partial, movesTo }, options) => {
    const { engine, outgoingMoves } = deps;
    if (partial) return stopPreviousRelease(deps, { folder, project, ...partial }, options);
    if (movesTo !== undefined) await outgoingMoves.begin(folder, movesTo);
    const containers = await engine.containers({ project, signal: options.signal });
    const faults = faultsFieldOf(containers);
    const result = await stopGracefully(engine, containers, options);
    return faults ? { ...result, ...faults } : result;
  },
  warnings: preStopWarningsOf,
  fillUndo: (action, results) => ({
    ...action,
    ...(action.partial && { partial: withUndoInput(action.partial, results) }),
    ...(action.previous && { previous: withUndoInput(action.previous, results) }),
  }),
  undo: async (deps, action, result, options) => {
    const { folder, project, running, underscores, services, partial, previous } = action;
    const faults = earlierFaultsOf(result);
    await updateConfigsOfRelease(deps.compose, action, options.signal);
    if (partial) {
      const start = (selected: ReplacedServices) =>
        restoreReplaced(deps, { folder, project, faults }, { ...partial, ...selected }, options);
      return restorePreviousRelease(deps, { folder, project, ...partial, faults, start }, options);
    }
    if (action.movesTo !== undefined) await deps.outgoingMoves.end(folder);
    const { signal, report } = options;
    if (!running) return;
    const { engine } = deps;
    // A container that is still stopping would not be started. Stopping it again waits for it.
    const stoppingIds = await engine.stoppingContainers(project, { signal });
    const containers = stoppingIds.length === 0 ? [] : await engine.containers({ project, signal });
    const stopping = containers.filter(({ id }) => stoppingIds.includes(id));
    await stopInDependencyOrder(engine, stopping, { signal });
    const restart = (only: string[] | undefined) =>
      restartRelease(
        deps,
        { folder, project, underscores, services, only, faults },
        { signal, onLine: createLineReporter(report) },
      );
    if (previous) {
      const start = ({ restarts }: ReplacedServices) => restart(restarts);
      const release = { folder, project, ...previous, faults, start, isWholeApp: true };
      return restorePreviousRelease(deps, release, options);
    }
    const tasks = await findSkippedTasks(folder, action.tasks);
    await restart(action.only?.filter((service) => !tasks.includes(service)));
    const skipped = tasks.filter((task) => action.only?.includes(task));
    return skippedTaskRemarks(options.mandate.app, skipped);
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
    /** Set if the other services keep running. */
    partial: partialStartSchema.optional(),
    /** Services whose dependencies are not ready in time are left to the reconciliation loop. */
    isFailover: z.boolean().optional(),
    /** Set for an existing app with settings. */
    writes: confirmedWritesSchema.optional(),
  }),
  app: 'starts',
  fillUndo: (action, results) =>
    action.writes ? { ...action, writes: withSnapshotsOfStep(action.writes, results) } : action,
  run: async (deps: StartDeps, action, options) => {
    const { folder, project, only, underscores, services, created, partial, isFailover } = action;
    // The volumes may come from a snapshot or from another app.
    const warnings = [
      ...(await updateStoredCode(deps.store, folder, options)),
      ...(await updateConfigsOfRelease(deps.compose, action, options.signal)),
    ];
    const startedAt = performance.now();
    if (partial) await startReplacements(deps, { folder, project }, partial, options);
    else if (
      isFailover ||
      !created ||
      only ||
      !(await startCreatedContainers(deps, { folder, project }, options))
    )
      await startAllServices(
        deps,
        { folder, project, only, underscores, services },
        { ...options, isFailover },
      );
    const awaited = awaitedServicesOf(await readPinnedModel(folder));
    const started = awaited.filter((service) => partial?.services.includes(service) ?? true);
    const delay = delayField('dependencies', started, performance.now() - startedAt);
    return warnings.length > 0 ? { ...delay, ...warningFields(warnings) } : delay;
  },
  warnings: warningsOfResult,
  undo: async (deps, action, _result, { signal }) => {
    const { folder, project, partial, newVolumes, isPreview, writes } = action;
    const remarks = await taskRemarks(deps.engine, action, signal);
    if (writes) remarks.push(...(await protectConfirmedWrites(deps, { folder, project, ...writes }, signal)));
    if (!partial) return [...remarks, ...(await undoReleaseStart(deps, action, signal))];
    await removeReleaseContainers(deps.engine, { ...action, replaced: partial.stopped }, signal);
    const inDocker = await deps.engine.volumes({ signal });
    return [...remarks, ...(await removeAddedVolumes(deps, newVolumes, inDocker, signal, isPreview))];
  },
});

async function startAllServices(
  deps: StartDeps,
  release: Parameters<typeof startRelease>[1],
  { signal, report, isFailover }: ActionOptions & { isFailover: boolean | undefined },
): Promise<void> {
  await removeDroppedServices(deps, release, signal);
  const options = { signal, onLine: createLineReporter(report) };
  const { only, ...allServices } = release;
  if (only || isFailover)
    await startRelease(deps, allServices, { ...options, noStart: true, isNewRelease: !isFailover });
  if (!isFailover) return startRelease(deps, release, { ...options, isNewRelease: !only });
  const isWaiting = ({ state }: Container) => state === 'created' || state === 'exited';
  await startUnblockedContainers(deps, release, { ...options, isWaiting, waitMs: FAILOVER_STARTUP_MS });
}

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
      releaseDir: folder,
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
    const service = findScriptService(await requirePinnedModel(folder));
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
