import type { Compose } from '../../docker/compose/compose.ts';
import { servicesWithoutProfile } from '../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { needsComposeToStart } from '../../docker/compose/start-conditions.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { ActionOptions } from './action.ts';

/**
 * Starts the containers of a `create` step through Docker's API, which saves a Compose process
 * while requests are held. Returns false if Compose has to start some or all of them.
 */
export async function startCreatedContainers(
  { compose, engine }: { compose: Compose; engine: Engine },
  { folder, project }: { folder: string; project: string },
  options: ActionOptions,
): Promise<boolean> {
  const { signal } = options;
  const model = await readPinnedModel(folder);
  if (needsComposeToStart(model)) return false;
  const containers = await engine.containers({ project, signal });
  const areUntouched = containers.every(
    ({ state, workingDir, oneOff }) => state === 'created' && workingDir === folder && !oneOff,
  );
  const exists = (name: string) => containers.some(({ service }) => service === name);
  if (containers.length === 0 || !areUntouched || !servicesWithoutProfile(model).every(exists)) return false;
  return compose.withSecrets(folder, project, () => startInOrder(engine, containers, options), { signal });
}

async function startInOrder(
  engine: Engine,
  containers: readonly Container[],
  { signal, report }: ActionOptions,
): Promise<boolean> {
  let remaining = containers;
  while (remaining.length > 0) {
    signal.throwIfAborted();
    const unstarted = new Set(remaining.map(({ service }) => service));
    const next = remaining.filter(({ dependsOn }) => !dependsOn.some((name) => unstarted.has(name)));
    report(-1, `starting ${next.map(({ name }) => name).join(', ')}`);
    // Docker completes a start even if its caller has gone, so an undo must not begin before that.
    const outcomes = await Promise.allSettled(next.map(({ id }) => engine.startContainer(id)));
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure) report(-1, asCoveyError(failure.reason).message);
    if (failure || next.length === 0) return false;
    remaining = remaining.filter((container) => !next.includes(container));
  }
  return true;
}
