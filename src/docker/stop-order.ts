import { DEFAULT_GRACE_SECONDS } from './compose/timeouts.ts';
import type { Container } from './containers.ts';

export type Stoppable = Pick<Container, 'id' | 'service' | 'dependsOn' | 'oneOff'>;

/**
 * Returns, by ID, the containers that must stop before each container: those that depend on it.
 * Containers in a dependency cycle do not wait for each other. A one-off container stops first,
 * even before its own service.
 */
export function stopOrder(containers: readonly Stoppable[]): Map<string, readonly string[]> {
  const dependencies = new Map(
    containers.map((container) => [container.id, dependenciesOf(container, containers)]),
  );
  const dependentsOf = (id: string) =>
    containers.map((container) => container.id).filter((other) => dependencies.get(other)?.has(id));
  return new Map(
    containers.map(({ id }) => {
      const reached = reachableFrom(id, dependencies);
      return [id, dependentsOf(id).filter((other) => !reached.has(other))];
    }),
  );
}

/**
 * Returns the extra seconds, beyond Docker's default grace period, that the containers may need to
 * stop in dependency order.
 */
export function extraStopSeconds(
  containers: readonly (Stoppable & Pick<Container, 'stopGraceSeconds'>)[],
): number {
  const order = stopOrder(containers);
  const finishTimes = new Map<string, number>();
  const finishTimeOf = (id: string): number => {
    const cached = finishTimes.get(id);
    if (cached !== undefined) return cached;
    const extra = Math.max(
      0,
      (containers.find((container) => container.id === id)?.stopGraceSeconds ?? 0) - DEFAULT_GRACE_SECONDS,
    );
    const end = extra + Math.max(0, ...(order.get(id) ?? []).map(finishTimeOf));
    finishTimes.set(id, end);
    return end;
  };
  return Math.max(0, ...containers.map(({ id }) => finishTimeOf(id)));
}

function dependenciesOf(container: Stoppable, containers: readonly Stoppable[]): Set<string> {
  const services = container.oneOff ? [...container.dependsOn, container.service] : container.dependsOn;
  const needed = containers.filter(({ service, oneOff }) => !oneOff && services.includes(service));
  return new Set(needed.map(({ id }) => id));
}

function reachableFrom(id: string, dependencies: ReadonlyMap<string, ReadonlySet<string>>): Set<string> {
  const reached = new Set(dependencies.get(id));
  // The loop also visits the entries that it adds.
  for (const each of reached) for (const next of dependencies.get(each) ?? []) reached.add(next);
  return reached;
}
