import { replicaCountOf } from '../../app/settings/routes/services.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { type Container, writableAnonymousVolumes } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';

/**
 * Returns the name that a container would have as the only one of its service. Compose gives higher
 * numbers to additional containers.
 */
export function canonicalContainerName({ name, number }: Pick<Container, 'name' | 'number'>): string {
  return isNumbered({ name, number }) ? `${name.slice(0, -`${number}`.length)}1` : name;
}

/**
 * Renames each service's only container to number 1, which is the name that routes and users
 * expect. A start-first container has a higher number, and Compose passes that number on to the
 * container's replacement.
 */
export async function normalizeContainerNames(
  engine: Pick<Engine, 'containers' | 'renameContainer'>,
  project: string,
  signal: AbortSignal,
): Promise<void> {
  const containers = await engine.containers({ project, signal });
  for (const container of containers) {
    const name = canonicalContainerName(container);
    // Containers of `docker compose run` are not numbered. Several replicas keep their own numbers.
    const others = containers.filter((each) => each !== container && each.service === container.service);
    const isAlone = !others.some((other) => other.name === name || isNumbered(other));
    if (isAlone && name !== container.name) await engine.renameContainer(container.id, name, { signal });
  }
}

/**
 * Removes the stopped containers of services that are about to be recreated with several replicas.
 * Compose would continue their numbers, and leave the service without a container of number 1. A
 * container with an anonymous volume stays, because Compose finds that volume only through it.
 * @param release its `only` selects the services. Absent means all.
 */
export async function removeEarlierReplicas(
  engine: Pick<Engine, 'containers' | 'removeContainer'>,
  release: { folder: string; project: string; only?: readonly string[] | undefined },
  signal: AbortSignal,
): Promise<void> {
  const { folder, project, only } = release;
  const services = (await readPinnedModel(folder))?.services ?? {};
  const scaled = Object.entries(services)
    .filter(([name, service]) => replicaCountOf(service) > 1 && (only?.includes(name) ?? true))
    .map(([name]) => name);
  if (scaled.length === 0) return;
  const earlier = (await engine.containers({ project, signal })).filter(
    ({ service, state, oneOff, workingDir }) =>
      scaled.includes(service) && state === 'exited' && !oneOff && workingDir !== folder,
  );
  for (const container of earlier)
    if (writableAnonymousVolumes([container]).length === 0)
      await engine.removeContainer(container.id, { signal });
}

/** Returns whether the name ends in the container's number, as in `shop-web-2` or `shop_web_2`. */
function isNumbered({ name, number }: Pick<Container, 'name' | 'number'>): boolean {
  return number > 0 && (name.endsWith(`-${number}`) || name.endsWith(`_${number}`));
}
