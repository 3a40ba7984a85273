import { join } from 'node:path';
import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import { isSealed, readReleaseFile, readSealed } from '../../docker/compose/release-files.ts';
import { runInside, scriptService } from '../../docker/compose/script-inside.ts';
import { runScript, SCRIPT_WITHIN } from '../../docker/compose/script-outside.ts';
import { unconditional } from '../../docker/compose/sealed.ts';
import { unnamedVolumes } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { exists } from '../../docker/folder.ts';
import { keptId } from '../../docker/images/image-name.ts';
import { withFailedContainerLogs } from '../../docker/start-failure.ts';
import { stopOrder } from '../../docker/stop-order.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { createWarning, readWarnings, warningFields, warningOnNode } from '../../lib/warnings.ts';
import { images } from '../results.ts';
import { type ActionOptions, lines } from './action.ts';
import { removeAdded, type VolumeDeps } from './given-up.ts';
import { isMissing } from './images.ts';
import { deployment, onNode, services } from './kind.ts';
import { settleNames } from './names.ts';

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
}

/** Containers and images are named as version 1 of compose did: `hasUnderscores`. */
const underscores = z.boolean().optional();

/** The release before ran here too, and is to have again what its containers held: `takeBack`. */
const inherits = z.boolean().optional();

const hookResult = z.object({ warnings: z.array(z.string()), warningDetails: warningDetailsSchema });

/** Returns the failed `pre_stop` hooks in the result of a step that stops containers. */
export const hookWarnings = (result: unknown, node: string): Problem[] =>
  readWarnings(hookResult.safeParse(result).data ?? {}).map((warning) => warningOnNode(node, warning));

/** Stops what runs; the containers stay for an undo, which starts them if they ran. */
export const stop = onNode({
  schema: z.object({
    kind: z.literal('stop'),
    ...deployment,
    /** What runs, by name, for peers of version 0.1.0: they give the names back first. */
    images,
    running: z.boolean(),
    underscores,
    services,
  }),
  run: async ({ engine }: StartDeps, { project }, options) => {
    const warnings = await stopContainers(engine, project, options);
    return warnings.length > 0 ? warningFields(warnings) : undefined;
  },
  warnings: hookWarnings,
  undo: async (deps, { folder, project, running, underscores, services }, _result, { signal, report }) => {
    if (!running) return;
    const { engine } = deps;
    // What is still ending would not be started. To ask again is to wait for it.
    const ending = await engine.ending(project, { signal });
    const containers = ending.length === 0 ? [] : await engine.containers({ project, signal });
    const still = containers.filter(({ id }) => ending.includes(id));
    await stopAll(engine, still, { signal });
    const release = { folder, project, underscores, services };
    await bringUp(deps, release, { signal, onLine: lines(report) });
  },
});

/** Starts a release, and removes services that it has no more. Undo: removes what is new. */
export const start = onNode({
  schema: z.object({
    kind: z.literal('start'),
    ...deployment,
    newVolumes: z.array(z.string()),
    inherits,
    underscores,
    services,
  }),
  app: 'starts',
  run: async (
    deps: StartDeps,
    { kind: _, newVolumes: __, inherits: ___, ...release },
    { signal, report },
  ) => {
    await removeGone(deps, release, signal);
    await bringUp(deps, release, { signal, onLine: lines(report) });
  },
  undo: async (deps, action, _result, { signal }) => takeBack(deps, action, signal),
});

/** Runs a script, if it is there. Undo: removes what is new; the snapshots undo the rest. */
export const script = onNode({
  schema: z.object({
    ...deployment,
    kind: z.literal('script'),
    script: z.string(),
    args: z.array(z.string()),
    newVolumes: z.array(z.string()),
    inherits,
  }),
  app: 'starts',
  run: async (
    { compose, dockerConfig }: ScriptDeps,
    { folder, script: name, args, project },
    { signal, report },
  ) => {
    if (!(await exists(join(folder, name)))) return;
    const call = { folder, script: name, args, project, dockerConfig, signal, onLine: lines(report) };
    await compose.withSecrets(folder, project, () => runScript(call), { signal });
  },
  undo: async (deps, action, _result, { signal }) => takeBack(deps, action, signal),
});

/**
 * Runs a script of a tenant, if it is there, in a container of the release that has just started.
 * The undo of that start ends it, and snapshots undo what it did.
 */
export const inside = onNode({
  schema: z.object({
    ...deployment,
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
    const service = scriptService(await readSealed(folder));
    const containers = await engine.containers({ project, signal });
    const found = containers.find(
      (each) => each.service === service && !each.oneOff && each.state === 'running',
    );
    if (found === undefined) {
      throw new CoveyError('failed', `Cannot run ${name}, because service ${service} is not running.`, {
        hint: 'Make the service keep running even if its data is not updated yet, or choose another service with `x-covey: { scripts: SERVICE }`.',
      });
    }
    const about = { script: name, text, args, timeoutMs: SCRIPT_WITHIN };
    await runInside(found.id, about, { signal, onLine: lines(report) });
  },
  undo: null,
});

/** Compose leaves alone what has gone behind a profile, and that would count as broken. */
async function removeGone(
  { compose, engine }: ComposeDeps,
  { folder, project }: { folder: string; project: string },
  signal: AbortSignal,
): Promise<void> {
  const stay = unconditional(await readSealed(folder));
  const others = (await engine.containers({ project, signal })).filter(
    ({ workingDir, service }) => workingDir !== folder && !stay.includes(service),
  );
  // To ask compose takes a process, and people wait.
  if (others.length === 0) return;
  const declared = await compose.images(folder, project, { signal });
  for (const { id, service } of others)
    if (!(service in declared)) await engine.removeContainer(id, { signal });
}

/** Stops all containers of a project; they stay. Returns a warning for each failed hook. */
export async function stopContainers(
  engine: Engine,
  project: string,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<Problem[]> {
  const containers = await engine.containers({ project, signal });
  const warnings: Problem[] = [];
  const beforeStop = async (container: Container) => {
    report(-1, `stopping ${container.name}`);
    warnings.push(...(await runPreStopHooks(engine, container, { signal, report })));
  };
  await stopAll(engine, containers, { signal, beforeStop });
  return warnings;
}

/**
 * Runs a container's `pre_stop` hooks, and returns a warning if one fails. That must not prevent
 * the stop, or a broken hook would block the deploy that repairs it.
 */
export async function runPreStopHooks(
  engine: Pick<Engine, 'runPreStop'>,
  { id, name, hasPreStop, oneOff }: Container,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<Problem[]> {
  const failure = hasPreStop && !oneOff ? await engine.runPreStop(id, { signal }) : undefined;
  if (failure === undefined) return [];
  const message = `The \`pre_stop\` hook of container ${name} failed: ${failure}`;
  report(-1, message);
  return [createWarning('hook-failed', { subject: name, message })];
}

/** In seconds, for what is taken back: people wait for the release before. */
const SHORT_GRACE = 2;

/**
 * Removes a release's containers and new volumes. A volume without a name is found by its container
 * alone, and compose hands it on to the one that it makes in its place: so that one stays, stopped,
 * where the release before comes back. Resolves with what `remarksOf` reads.
 */
export async function takeBack(
  deps: VolumeDeps,
  {
    project,
    newVolumes,
    inherits,
  }: { project: string; newVolumes: readonly string[]; inherits?: boolean | undefined },
  signal: AbortSignal,
): Promise<string[]> {
  const { engine } = deps;
  const containers = await engine.containers({ project, signal });
  const options = { graceSeconds: SHORT_GRACE, signal };
  await Promise.all(containers.map(({ id }) => engine.stopContainer(id, options)));
  const hasNew = ({ mounts }: Container) => mounts.some(({ name = '' }) => newVolumes.includes(name));
  const isHeir = (one: Container) => unnamedVolumes([one]).length > 0 && !hasNew(one);
  await removeContainers(engine, project, signal, inherits ? isHeir : undefined);
  return removeAdded(deps, newVolumes, await engine.volumes({ signal }), signal);
}

/** Removes all containers of a project, running or not, but those that are to stay: stopped. */
export async function removeContainers(
  engine: Engine,
  project: string,
  signal: AbortSignal,
  stays: (container: Container) => boolean = () => false,
): Promise<void> {
  const containers = await engine.containers({ project, signal });
  await stopAll(engine, containers, { signal });
  for (const one of containers) if (!stays(one)) await engine.removeContainer(one.id, { signal });
}

/** What a release is started with. */
interface Node {
  compose: Compose;
  regainImage: RegainImage;
  engine: Pick<Engine, 'containers' | 'logs' | 'renameContainer' | 'imageId' | 'tagImage'>;
}

/** A release in its folder. */
interface Deployed {
  folder: string;
  project: string;
  /** Containers and images are named as version 1 of compose did. */
  underscores?: boolean | undefined;
  /** Those that are meant; absent: all. */
  services?: readonly string[] | undefined;
}

/**
 * Starts what of a release does not run, with the images of its deploy. Version 0.1.0 went by their
 * names, which may mean others by now: of its releases the containers are started that are there,
 * and none is made anew unless one lacks.
 */
export async function bringUp(
  deps: Node,
  release: Deployed,
  options: { signal: AbortSignal; onLine?: (line: string) => void },
): Promise<void> {
  const { compose, engine } = deps;
  const { folder, project, services, underscores } = release;
  const { signal } = options;
  const isAsItWas = !(await isSealed(folder)) && (await hasContainers({ compose, engine }, release, signal));
  const anew = await areOthers(engine, release, signal);
  await withFailedContainerLogs(engine, { project, signal }, async () => {
    if (isAsItWas) return compose.start(folder, project, { ...options, services });
    const up = () => compose.up(folder, project, { ...options, services, underscores, anew });
    await up().catch(async (thrown) => {
      // Only then: to look costs time, and visitors wait.
      if (asCoveyError(thrown).code !== 'failed' || !(await regainImages(deps, release, signal)))
        throw thrown;
      await up();
    });
  });
  await settleNames(engine, project, signal);
}

/**
 * Whether services that run beside the master have containers of another release. Who looks what
 * runs there goes by their folder, which compose would leave as it was for the same commit.
 */
async function areOthers(
  engine: Pick<Engine, 'containers'>,
  { folder, project, services }: Deployed,
  signal: AbortSignal,
): Promise<boolean> {
  if (services === undefined) return false;
  const containers = await engine.containers({ project, signal });
  return containers.some((one) => services.includes(one.service) && one.workingDir !== folder);
}

/** Whether images were lost that nobody used, and are back. Errors: `not-found`: one is nowhere. */
async function regainImages(
  { compose, engine, regainImage }: Node,
  { folder, project, services }: Deployed,
  signal: AbortSignal,
): Promise<boolean> {
  let wasLost = false;
  const declared = await compose.images(folder, project, { signal });
  for (const [service, { sealed: name }] of Object.entries(declared)) {
    const isMeant = services?.includes(service) ?? true;
    if (!name || !isMeant || (await engine.imageId(name, { signal })) !== undefined) continue;
    wasLost = true;
    // Only its name may be gone.
    const isHere = await engine.tagImage(keptId(name) ?? name, name, { signal }).then(() => true, isMissing);
    if (isHere || (await regainImage(name, signal))) continue;
    const message = `Image ${name} of service ${service} is missing on this node, and no other node can send it.`;
    const hint =
      'Deploy the app again, or run `covey rollback APP`. Avoid `docker image prune -a`, which removes the images of stopped apps.';
    throw new CoveyError('not-found', message, { hint });
  }
  return wasLost;
}

async function hasContainers(
  { compose, engine }: { compose: Compose; engine: Pick<Engine, 'containers'> },
  { folder, project, services }: Deployed,
  signal: AbortSignal,
): Promise<boolean> {
  const containers = await engine.containers({ project, signal });
  const own = containers.filter(({ workingDir, oneOff }) => workingDir === folder && !oneOff);
  if (own.length === 0) return false;
  const declared = services ?? Object.keys(await compose.images(folder, project, { signal }));
  return declared.every((name) => own.some(({ service }) => service === name));
}

/**
 * Stops containers, what needs others before these, and all else at once. After a failure, or the
 * signal, nothing further is stopped, but what is being stopped is waited for: Docker goes on with
 * a stop that nobody waits for, and what would be started again meanwhile still runs, and then
 * ends.
 */
export async function stopAll(
  engine: Pick<Engine, 'stopContainer'>,
  containers: readonly Container[],
  { signal, beforeStop }: { signal: AbortSignal; beforeStop?: (container: Container) => Promise<void> },
): Promise<void> {
  const order = stopOrder(containers);
  const stops = new Map<string, Promise<void>>();
  const failures: unknown[] = [];
  const begin = (id: string): Promise<void> => {
    const stopping = stops.get(id) ?? stopAfter(id);
    stops.set(id, stopping);
    return stopping;
  };
  const stopAfter = async (id: string): Promise<void> => {
    await Promise.all((order.get(id) ?? []).map(begin));
    if (failures.length > 0) return;
    try {
      signal.throwIfAborted();
      const container = containers.find((one) => one.id === id);
      if (container) await beforeStop?.(container);
      await engine.stopContainer(id);
    } catch (thrown) {
      failures.push(thrown); // thrown below, once the others have ended
    }
  };
  await Promise.all(containers.map(({ id }) => begin(id)));
  if (failures.length > 0) throw failures[0];
}
