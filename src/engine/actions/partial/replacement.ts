// The `stop` and `start` steps of a partial deploy, which leave the other services running.

import { z } from 'zod';
import { writableAnonymousVolumes } from '../../../docker/containers.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { withFailedContainerLogs } from '../../../docker/start-failure.ts';
import { type ActionOptions, createLineReporter } from '../action.ts';
import { normalizeContainerNames } from '../container-names.ts';
import { serviceContainers } from '../service-containers.ts';
import { startDespiteFailedTasks } from '../start-dependents.ts';
import { type ExistingRelease, startInOrder } from '../start-in-order.ts';
import { createContainers, type StartReleaseDeps } from '../start-release.ts';
import { stopGracefully, stopInDependencyOrder, UNDO_GRACE_SECONDS } from '../stop-containers.ts';

const services = z.array(z.string());

/** The part of an app that a partial deploy stops. */
export const partialStopSchema = z.object({
  /** The services to stop. */
  services,
  /** The services that the undo starts if they are not running. It includes kept ones. */
  restarts: services,
  /** The directory of the new release. */
  next: z.string(),
});

/** The part of an app that a partial deploy starts. */
export const partialStartSchema = z.object({
  /** The services that get new containers. */
  services,
  /** The services whose old containers have been stopped, and are removed now. */
  stopped: services,
  /** The services to start if they are not running. It includes kept ones, which may have exited. */
  starts: services,
  /** The `prepare` step has created the containers. */
  isCreated: z.boolean(),
});

interface ReplacementDeps extends StartReleaseDeps {
  engine: Engine;
}

interface ReleaseLocation {
  folder: string;
  project: string;
}

/** Stops the old containers of the replaced and removed services. Returns as `stopGracefully`. */
export async function stopReplaced(
  engine: Engine,
  project: string,
  partial: z.output<typeof partialStopSchema>,
  options: ActionOptions,
): Promise<object | undefined> {
  const old = (await serviceContainers(engine, { project }, options.signal)).filter(
    ({ service, workingDir }) => partial.services.includes(service) && workingDir !== partial.next,
  );
  return stopGracefully(engine, old, options);
}

/** Removes the stopped containers, and starts the new ones under their names. */
export async function startReplacements(
  deps: ReplacementDeps,
  release: ReleaseLocation,
  { services: replaced, stopped, starts, isCreated }: z.output<typeof partialStartSchema>,
  { signal, report }: ActionOptions,
): Promise<void> {
  const { engine } = deps;
  const { folder, project } = release;
  const options = { signal, onLine: createLineReporter(report) };
  const containers = await serviceContainers(engine, { project }, signal);
  const old = containers.filter(
    ({ service, workingDir }) => stopped.includes(service) && workingDir !== folder,
  );
  const unneeded = isCreated ? old : old.filter(({ service }) => !replaced.includes(service));
  await Promise.all(unneeded.map(({ id }) => engine.removeContainer(id, { signal })));
  // Compose does not notice every change, such as that of a secret file.
  if (!isCreated && replaced.length > 0)
    await createContainers(deps, { ...release, only: replaced }, { ...options, forceRecreate: true });
  await normalizeContainerNames(engine, project, signal);
  await startMissing(deps, release, { starts, isUndo: false }, { signal, report });
}

/** Brings back the services that `stopReplaced` has stopped, and any kept ones that have stopped since. */
export async function restoreReplaced(
  deps: ReplacementDeps,
  release: ExistingRelease,
  { services: replaced, restarts, next }: z.output<typeof partialStopSchema>,
  { signal, report }: ActionOptions,
): Promise<void> {
  const { engine } = deps;
  const { project } = release;
  await removeReleaseContainers(engine, { folder: next, project, newVolumes: [], replaced }, signal);
  const containers = await serviceContainers(engine, { project }, signal);
  // A container that is still stopping would not be started. Stopping it again waits for it.
  const stoppingIds = await engine.stoppingContainers(project, { signal });
  const stopping = containers.filter(
    ({ id, service }) => replaced.includes(service) && stoppingIds.includes(id),
  );
  await stopInDependencyOrder(engine, stopping, { signal });
  // Compose creates the missing containers, and replaces those that only carry an anonymous volume.
  if (replaced.length > 0)
    await createContainers(
      deps,
      { ...release, only: replaced },
      { signal, onLine: createLineReporter(report) },
    );
  await normalizeContainerNames(engine, project, signal);
  await startMissing(deps, release, { starts: restarts, isUndo: true }, { signal, report });
}

/** Starts the containers of `starts` that are not running. */
async function startMissing(
  deps: ReplacementDeps,
  release: ReleaseLocation,
  { starts, isUndo }: { starts: readonly string[]; isUndo: boolean },
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const { engine } = deps;
  const { project } = release;
  const containers = await serviceContainers(engine, { project }, signal);
  const only = starts.filter((name) =>
    containers.some(({ service, state }) => service === name && state !== 'running'),
  );
  const selected = { ...release, only };
  const onLine = createLineReporter(report);
  const start = (until: AbortSignal) => startInOrder(deps, selected, { signal: until, onLine });
  await withFailedContainerLogs(engine, { project, signal }, () =>
    isUndo ? startDespiteFailedTasks(deps, selected, { signal, onLine }, start) : start(signal),
  );
}

/**
 * Stops and removes the containers that a release has created. If one is the only container of a
 * `replaced` service and has an anonymous volume, it stays: Compose finds that volume only through it.
 */
export async function removeReleaseContainers(
  engine: Engine,
  release: ReleaseLocation & { newVolumes: readonly string[]; replaced?: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const { folder, project, newVolumes, replaced = [] } = release;
  const all = await serviceContainers(engine, { project }, signal);
  const own = all.filter(({ workingDir }) => workingDir === folder);
  await Promise.all(
    own.map(({ id }) => engine.stopContainer(id, { graceSeconds: UNDO_GRACE_SECONDS, signal })),
  );
  const stays = (container: Container) =>
    replaced.includes(container.service) &&
    !all.some(({ service, workingDir }) => service === container.service && workingDir !== folder) &&
    writableAnonymousVolumes([container]).length > 0 &&
    !container.mounts.some(({ name = '' }) => newVolumes.includes(name));
  await Promise.all(
    own.filter((each) => !stays(each)).map(({ id }) => engine.removeContainer(id, { signal })),
  );
}
