import { servicesWithoutProfile } from '../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { readReleaseModel } from '../../docker/compose/release-settings.ts';
import { awaitedServicesOf, servicesWithStartActions } from '../../docker/compose/start-conditions.ts';
import type { Engine } from '../../docker/engine.ts';
import { withFailedContainerLogs } from '../../docker/start-failure.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { type ActionOptions, createLineReporter } from './action.ts';
import { type StartInOrderDeps, startInOrder } from './start-in-order.ts';

/**
 * Starts the containers of a `create` step without recreating them, which saves a Compose process
 * while requests are held. Returns false if Compose has to start some or all of them.
 */
export async function startCreatedContainers(
  deps: StartInOrderDeps & { engine: Pick<Engine, 'logs'> },
  { folder, project }: { folder: string; project: string },
  { signal, report }: ActionOptions,
): Promise<boolean> {
  const { engine } = deps;
  const model = await readPinnedModel(folder);
  const hasConditions = awaitedServicesOf(model).length > 0;
  // For an app without settings, only Docker runs health checks.
  if (hasConditions && !(await readReleaseModel(folder)).managesTraffic) return false;
  if (servicesWithStartActions(model).length > 0) return false;
  const containers = await engine.containers({ project, signal });
  const areUntouched = containers.every(
    ({ state, workingDir, oneOff }) => state === 'created' && workingDir === folder && !oneOff,
  );
  const exists = (name: string) => containers.some(({ service }) => service === name);
  if (containers.length === 0 || !areUntouched || !servicesWithoutProfile(model).every(exists)) return false;
  try {
    await withFailedContainerLogs(engine, { project, signal }, () =>
      startInOrder(deps, { folder, project }, { signal, onLine: createLineReporter(report) }),
    );
    return true;
  } catch (thrown) {
    // Compose would run a task that has failed once more.
    if (hasConditions || signal.aborted) throw thrown;
    report(asCoveyError(thrown).message);
    return false;
  }
}
