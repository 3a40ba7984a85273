import type { ProjectModel } from '../../app/compose/model.ts';
import { type AddressEngine, assignFixedAddresses } from '../../docker/addresses/fixed-addresses.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { servicesWithStartActions, startConditionsOf } from '../../docker/compose/start-conditions.ts';
import { startTimeoutMs } from '../../docker/compose/timeouts.ts';
import type { UpOptions } from '../../docker/compose/up-arguments.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { type EarlierFaults, withoutFaultyConditions } from './readiness/earlier-faults.ts';
import { startWhenConditionsAreMet } from './start-conditions.ts';

export interface StartInOrderDeps {
  compose: Pick<Compose, 'up' | 'withSecrets'>;
  engine: AddressEngine & Pick<Engine, 'startContainer' | 'checkHealthNow' | 'exec'>;
}

export interface ExistingRelease {
  folder: string;
  project: string;
  underscores?: boolean | undefined;
  /** The services to start. Absent means all that have a container. */
  only?: readonly string[] | undefined;
  /** No service waits for one that did not work before the operation. */
  faults?: EarlierFaults;
}

export type StartInOrderOptions = { signal: AbortSignal; onLine?: (line: string) => void } & Pick<
  UpOptions,
  'keepSecretFiles'
>;

/**
 * Starts the existing containers of a pinned release as `depends_on` requires. Requests may be held, so
 * it uses Docker's API, and starts a Compose process only for a service that needs one.
 * Errors: as `startWhenConditionsAreMet`.
 */
export async function startInOrder(
  deps: StartInOrderDeps,
  release: ExistingRelease,
  options: StartInOrderOptions,
): Promise<void> {
  const { folder, project, only } = release;
  const model = await readPinnedModel(folder);
  const start = createContainerStarter(deps, release, model, options);
  const [conditions, timeoutMs] = [
    withoutFaultyConditions(startConditionsOf(model), release.faults),
    startTimeoutMs(model),
  ];
  await startWhenConditionsAreMet(
    deps.engine,
    { project, only, conditions, timeoutMs, start },
    options.signal,
  );
}

/** Returns a function that starts containers of a release regardless of their dependencies. */
export function createContainerStarter(
  { compose, engine }: StartInOrderDeps,
  { folder, project, underscores }: ExistingRelease,
  pinnedModel: ProjectModel | undefined,
  { signal, onLine, keepSecretFiles }: StartInOrderOptions,
): (containers: readonly Container[]) => Promise<void> {
  const withActions = servicesWithStartActions(pinnedModel);
  return async (containers) => {
    await assignFixedAddresses(engine, { dir: folder, project, model: pinnedModel }, containers, signal);
    const byService = Map.groupBy(containers, ({ service }) => service);
    const names = [...byService.keys()];
    if (keepSecretFiles || names.some((name) => withActions.includes(name))) {
      // During a start-first deploy, Compose would otherwise remove one of the two containers.
      const scale = Object.fromEntries([...byService].map(([name, all]) => [name, all.length]));
      const selection = { only: names, scale, noRecreate: true, keepSecretFiles, underscores };
      return compose.up(folder, project, { signal, onLine, ...selection });
    }
    onLine?.(`starting ${names.join(', ')}`);
    await compose.withSecrets(folder, project, () => startContainers(engine, containers), { signal });
  };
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
