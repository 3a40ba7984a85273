import type { Container } from '../../docker/engine.ts';

/** A service may exit a few times until a service that it needs is up. */
const MAX_RESTARTS = 5;

/** If all the services that it could need are up, a program may still exit once, after an installation. */
const MAX_UNEXPLAINED_RESTARTS = 1;

/** Docker counts restarts for the life of a container. After a run this long, they are not a loop. */
const STEADY_MS = 10_000;

/**
 * Returns a container that keeps exiting, or undefined.
 * @param pending the names of the containers that are not up yet
 */
export type FindCrashLoop = (
  containers: readonly Container[],
  pending: readonly string[],
) => Container | undefined;

/** For an app without settings, only the number of restarts matters. */
export const findLongCrashLoop: FindCrashLoop = (containers) =>
  containers.find(({ restarts }) => restarts > MAX_RESTARTS);

/**
 * Returns the check for an app with settings. It reports a container as soon as no other one can
 * explain its exits, and never while another one is still starting.
 * @param kept the services that have been running since an earlier release
 */
export function createCrashLoopFinder(kept: readonly string[]): FindCrashLoop {
  /** By container ID, the restarts that do not count towards each of the two limits. */
  const excused = new Map<string, { atAll: number; explained: number }>();
  return (containers, pending) =>
    containers.find((container) => {
      const { id, service, restarts, state, imageId } = container;
      const hasRunSteadily = state === 'running' && Date.now() - container.startedAt.getTime() > STEADY_MS;
      const initial = hasRunSteadily || kept.includes(service) ? restarts : 0;
      const counts = excused.get(id) ?? { atAll: initial, explained: initial };
      excused.set(id, counts);
      // Services with one image are the roles of one program, such as a web server and its worker.
      const others = containers.filter(
        (other) =>
          other.id !== id && (other.imageId !== imageId || container.dependsOn.includes(other.service)),
      );
      const isStarting = (other: Container) =>
        pending.includes(other.name) && (other.restarts === 0 || kept.includes(other.service));
      const isVerified = (other: Container) =>
        !pending.includes(other.name) &&
        (kept.includes(other.service) || other.health === 'healthy' || other.state === 'exited');
      if (others.some((other) => isStarting(other) && other.state === 'running')) counts.atAll = restarts;
      if (!others.every(isVerified) || kept.includes(service)) counts.explained = restarts;
      // Between two runs, the log ends with the complete error of the last one.
      const isUnexplained = state === 'restarting' && restarts - counts.explained > MAX_UNEXPLAINED_RESTARTS;
      return isUnexplained || restarts - counts.atAll > MAX_RESTARTS;
    });
}
