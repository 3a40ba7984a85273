import type { Container } from '../../docker/containers.ts';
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

/** Returns whether the name ends in the container's number, as in `shop-web-2` or `shop_web_2`. */
function isNumbered({ name, number }: Pick<Container, 'name' | 'number'>): boolean {
  return number > 0 && (name.endsWith(`-${number}`) || name.endsWith(`_${number}`));
}
