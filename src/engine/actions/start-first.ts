import { z } from 'zod';
import { hasUpstreamName, upstreamName } from '../../app/stand-ins.ts';
import type { StandIns } from '../../cluster/view.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { withFailedContainerLogs } from '../../docker/start-failure.ts';
import type { Problem } from '../../lib/problem.ts';
import { warningFields } from '../../lib/warnings.ts';
import type { StandIn } from '../../proxy/stand-ins.ts';
import { lines } from './action.ts';
import { tellCaddy } from './balance.ts';
import { type ComposeDeps, hookWarnings, runPreStopHooks } from './containers.ts';
import { type InFlightDeps, untilQuiet } from './drain.ts';
import type { HealthDeps } from './health.ts';
import { deployment, onNode } from './kind.ts';
import { settleNames } from './names.ts';

interface StandInDeps extends HealthDeps {
  standIn: StandIn;
}

/** Ids of the containers that are replaced. */
const old = z.array(z.string());

/** Which containers stand in for which, once a record after the generation `index` comes. */
const replacement = {
  name: z.string(),
  project: z.string(),
  old,
  /** Service -> container. */
  ct: z.record(z.string(), z.string()),
  index: z.int(),
};
type Replacement = z.output<z.ZodObject<typeof replacement>>;

/** Starts a release beside the containers `old`: so many of each service. Undo: removes it. */
export const startFirst = onNode({
  schema: z.object({ kind: z.literal('beside'), ...deployment, old, scale: z.record(z.string(), z.int()) }),
  run: async ({ compose, engine }: ComposeDeps, { folder, project, old, scale }, { signal, report }) => {
    const there = await engine.containers({ project, signal });
    const staying = there.filter(({ id, service }) => old.includes(id) && !(service in scale));
    const isNameless = (each: { id: string }) => isNew(old)(each) && !hasUpstreamName(each.id);
    do {
      await removeThose(engine, project, isNameless, signal);
      await withFailedContainerLogs(engine, { project, signal }, () =>
        compose.scaleUp(folder, project, { signal, onLine: lines(report), scale, staying }),
      );
    } while ((await engine.containers({ project, signal })).some(isNameless));
  },
  undo: async ({ engine }, { project, old }, _result, { signal }) =>
    removeThose(engine, project, isNew(old), signal),
});

/**
 * Once a record after the generation `index` comes, Caddy here sends what is for a container in
 * `ct` (service -> name) to the one beside it, which gets that name when the old one is gone.
 */
export const standIn = onNode({
  schema: z.object({ kind: z.literal('stand-in'), ...replacement }),
  run: async (deps: StandInDeps, action, { signal }) => standInFor(deps, action, signal),
  undo: async (deps, { name }, _result, { signal }) => told(deps, name, undefined, signal),
});

/**
 * Waits until the containers `old` have answered, removes them, gives their names to the new ones,
 * and ends the `stand-in`. That is made once more before: a peer that was started anew knows of
 * none.
 */
export const retire = onNode({
  schema: z.object({ kind: z.literal('retire'), ...replacement }),
  run: async (deps: StandInDeps & InFlightDeps, action, options) => {
    const { engine } = deps;
    const { name, project, old } = action;
    const { signal } = options;
    await standInFor(deps, action, signal);
    await untilQuiet(deps, { project, only: old }, options);
    const warnings: Problem[] = [];
    const beforeStop = async (container: Container) => {
      warnings.push(...(await runPreStopHooks(engine, container, options)));
    };
    await removeThose(engine, project, ({ id }) => old.includes(id), signal, beforeStop);
    await settleNames(engine, project, signal);
    await told(deps, name, undefined, signal);
    return warnings.length > 0 ? warningFields(warnings) : undefined;
  },
  warnings: hookWarnings,
  undo: null, // it comes after the commit
});

async function standInFor(deps: StandInDeps, replacing: Replacement, signal: AbortSignal): Promise<void> {
  const { name, project, old, ct, index } = replacing;
  const containers = (await deps.engine.containers({ project, signal })).filter(isNew(old));
  const names = Object.entries(ct).flatMap(([service, container]) => {
    const found = containers.find((each) => each.service === service);
    return found === undefined ? [] : [[container, [upstreamName(found.id)]] as const];
  });
  await told(deps, name, { names: Object.fromEntries(names), after: index }, signal);
}

const told = (
  { standIn, health }: StandInDeps,
  app: string,
  standIns: StandIns | undefined,
  signal: AbortSignal,
): Promise<void> => tellCaddy(app, health, signal, (bounded) => standIn(app, standIns, bounded));

const isNew =
  (old: readonly string[]) =>
  ({ id }: { id: string }): boolean =>
    !old.includes(id);

async function removeThose(
  engine: Engine,
  project: string,
  isMeant: (container: { id: string }) => boolean,
  signal: AbortSignal,
  beforeStop?: (container: Container) => Promise<void>,
): Promise<void> {
  for (const container of (await engine.containers({ project, signal })).filter(isMeant)) {
    const { id } = container;
    await beforeStop?.(container);
    await engine.stopContainer(id, { signal });
    await engine.removeContainer(id, { signal });
  }
}
