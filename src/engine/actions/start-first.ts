import { z } from 'zod';
import { hasUpstreamName, upstreamName } from '../../app/upstream-name.ts';
import type { ContainerReplacements } from '../../cluster/view.ts';
import { countConnectionsTo, readNodeConnections } from '../../docker/connections.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { withFailedContainerLogs } from '../../docker/start-failure.ts';
import type { Problem } from '../../lib/problem.ts';
import { pollUntil } from '../../lib/retry.ts';
import { warningFields } from '../../lib/warnings.ts';
import type { SetReplacements } from '../../proxy/replacements.ts';
import { createLineReporter } from './action.ts';
import { updateCaddyWithTimeout } from './balance.ts';
import { normalizeContainerNames } from './container-names.ts';
import type { ComposeDeps } from './containers.ts';
import { type InFlightDeps, waitUntilDrained } from './drain.ts';
import type { HealthDeps } from './health.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';
import { preStopWarningsOf, runPreStopHooks } from './stop-containers.ts';

interface StandInDeps extends HealthDeps {
  standIn: SetReplacements;
}

/** The IDs of the containers that are replaced. */
const old = z.array(z.string());

/**
 * The fields of a replacement, which takes effect with the first record after generation `index`.
 */
const replacementFields = {
  name: z.string(),
  project: z.string(),
  old,
  /** Service -> container name. */
  ct: z.record(z.string(), z.string()),
  index: z.int(),
};

/**
 * Starts a release next to the `old` containers. `scale` is the number of containers for each
 * service. Undo: removes the new containers.
 */
export const startFirstStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('beside'),
    ...releaseLocationFields,
    old,
    scale: z.record(z.string(), z.int()),
  }),
  run: async ({ compose, engine }: ComposeDeps, { folder, project, old, scale }, { signal, report }) => {
    const existing = await engine.containers({ project, signal });
    const staying = existing.filter(({ id, service }) => old.includes(id) && !(service in scale));
    const hasUnusableId = (each: { id: string }) => isNew(old)(each) && !hasUpstreamName(each.id);
    do {
      await removeMatching(engine, project, hasUnusableId, signal);
      await withFailedContainerLogs(engine, { project, signal }, () =>
        compose.scaleUp(folder, project, {
          signal,
          onLine: createLineReporter(report),
          scale,
          retained: staying,
        }),
      );
    } while ((await engine.containers({ project, signal })).some(hasUnusableId));
  },
  undo: async ({ engine }, { project, old }, _result, { signal }) =>
    removeMatching(engine, project, isNew(old), signal),
});

/**
 * Makes this node's Caddy send the requests for each container in `ct` to its replacement, from the
 * first record after generation `index`. The replacement gets the old container's name once that
 * container is removed.
 */
export const standInStep = defineNodeStep({
  schema: z.object({ kind: z.literal('stand-in'), ...replacementFields }),
  run: async (deps: StandInDeps, action, { signal }) => routeToReplacements(deps, action, signal),
  undo: async (deps, { name }, _result, { signal }) => setReplacements(deps, name, undefined, signal),
});

/**
 * Drains and removes the `old` containers, gives their names to the new ones, and ends the
 * `stand-in`. It repeats the `stand-in` first, because a restarted peer has lost that state.
 */
export const retireStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('retire'),
    ...replacementFields,
    /** HAProxy may forward ports to the old containers. */
    hasPorts: z.boolean().optional(),
  }),
  run: async (deps: StandInDeps & InFlightDeps, action, options) => {
    const { engine } = deps;
    const { name, project, old } = action;
    const { signal } = options;
    await routeToReplacements(deps, action, signal);
    await waitUntilDrained(deps, { project, only: old }, options);
    if (action.hasPorts) await waitForPortClients(deps, { project, old }, signal);
    const warnings: Problem[] = [];
    const beforeStop = async (container: Container) => {
      warnings.push(...(await runPreStopHooks(engine, container, options)));
    };
    await removeMatching(engine, project, ({ id }) => old.includes(id), signal, beforeStop);
    await normalizeContainerNames(engine, project, signal);
    await setReplacements(deps, name, undefined, signal);
    return warnings.length > 0 ? warningFields(warnings) : undefined;
  },
  warnings: preStopWarningsOf,
  undo: null, // The step runs after the commit.
});

/** HAProxy resolves a container's name every 500 ms, and uses the old address until then. */
const PORT_QUIET_MS = 1_200;
const PORT_POLL_INTERVAL_MS = 100;

/** Waits at most `cutover.drain` until HAProxy neither has nor opens connections to the containers. */
async function waitForPortClients(
  { engine, cutover }: InFlightDeps,
  { project, old }: { project: string; old: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const containers = (await engine.containers({ project, signal })).filter(({ id }) => old.includes(id));
  const addresses = containers.flatMap(({ networks }) => Object.values(networks));
  const startedAt = performance.now();
  const isIdle = async () =>
    performance.now() - startedAt >= PORT_QUIET_MS &&
    countConnectionsTo(await readNodeConnections(), addresses) === 0;
  await pollUntil(isIdle, { intervalMs: PORT_POLL_INTERVAL_MS, timeoutMs: cutover.drain }, signal);
}

async function routeToReplacements(
  deps: StandInDeps,
  action: z.output<z.ZodObject<typeof replacementFields>>,
  signal: AbortSignal,
): Promise<void> {
  const { name, project, old, ct, index } = action;
  const containers = (await deps.engine.containers({ project, signal })).filter(isNew(old));
  const names = Object.entries(ct).flatMap(([service, container]) => {
    const found = containers.find((each) => each.service === service);
    return found === undefined ? [] : [[container, [upstreamName(found.id)]] as const];
  });
  await setReplacements(deps, name, { names: Object.fromEntries(names), after: index }, signal);
}

const setReplacements = (
  { standIn, health }: StandInDeps,
  app: string,
  standIns: ContainerReplacements | undefined,
  signal: AbortSignal,
): Promise<void> =>
  updateCaddyWithTimeout(app, health, signal, (withDeadline) => standIn(app, standIns, withDeadline));

const isNew =
  (old: readonly string[]) =>
  ({ id }: { id: string }): boolean =>
    !old.includes(id);

async function removeMatching(
  engine: Engine,
  project: string,
  matches: (container: { id: string }) => boolean,
  signal: AbortSignal,
  beforeStop?: (container: Container) => Promise<void>,
): Promise<void> {
  for (const container of (await engine.containers({ project, signal })).filter(matches)) {
    const { id } = container;
    await beforeStop?.(container);
    await engine.stopContainer(id, { signal });
    await engine.removeContainer(id, { signal });
  }
}
