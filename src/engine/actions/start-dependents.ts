import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { readReleaseModel } from '../../docker/compose/release-settings.ts';
import { startConditionsOf, taskServicesOf } from '../../docker/compose/start-conditions.ts';
import type { Container } from '../../docker/engine.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { pollWithoutTimeout } from '../../lib/retry.ts';
import { UNMEASURED_BASELINE } from './readiness/baseline.ts';
import { FAILOVER_STARTUP_MS } from './readiness/failover-readiness.ts';
import { createStartupChecks } from './readiness/startup-checks.ts';
import { serviceContainers } from './service-containers.ts';
import {
  createContainerStarter,
  type ExistingRelease,
  type StartInOrderDeps,
  type StartInOrderOptions,
} from './start-in-order.ts';
import { type StartReleaseDeps, startRelease } from './start-release.ts';
import {
  findUnblockedContainers,
  MAX_TASK_RETRIES,
  RECOVERY_START_RULES,
  type StartProgress,
} from './start-rules.ts';

const POLL_INTERVAL_MS = 100;
const LOOP_CHECK_INTERVAL_MS = 1_000;

interface UnblockedStartOptions extends StartInOrderOptions {
  /** How long to wait for conditions that are not met yet, in milliseconds. */
  waitMs: number;
  /** Selects the containers to start. */
  isWaiting(container: Container): boolean;
}

/**
 * Starts the waiting containers of a release that has run before, as their `depends_on` conditions
 * are met under `RECOVERY_START_RULES`.
 * Returns false if containers are still waiting after `waitMs`.
 * Errors: those of Docker, if it cannot start a container.
 */
export async function startUnblockedContainers(
  deps: StartInOrderDeps,
  release: ExistingRelease,
  { waitMs, isWaiting, ...options }: UnblockedStartOptions,
): Promise<boolean> {
  const { engine } = deps;
  const { signal, onLine } = options;
  const model = await readPinnedModel(release.folder);
  const start = createContainerStarter(deps, release, model, options);
  // For an app without settings, only Docker runs health checks.
  const { managesTraffic } = await readReleaseModel(release.folder);
  const checks = managesTraffic ? createStartupChecks(engine, UNMEASURED_BASELINE, signal) : undefined;
  const deadline = performance.now() + waitMs;
  const started = new Set<string>();
  const progress: StartProgress = {
    rules: RECOVERY_START_RULES,
    conditions: startConditionsOf(model),
    checks,
    isPending: (container) => !started.has(container.id) && isWaiting(container),
  };

  async function startAll(next: readonly Container[]): Promise<void> {
    try {
      await start(next);
    } catch (thrown) {
      signal.throwIfAborted();
      const containers = await serviceContainers(engine, release, signal);
      const isUnstarted = (now: Container) =>
        next.some(({ id }) => id === now.id) && hasNotRunSince(next, now);
      if (containers.some(isUnstarted)) throw thrown;
      // The containers have started, so only a `post_start` hook has failed.
      onLine?.(asCoveyError(thrown).message);
    }
    for (const { id } of next) started.add(id);
  }

  let hasStarted = false;
  async function startNext(): Promise<boolean | undefined> {
    const containers = await serviceContainers(engine, release, signal);
    if (!containers.some(progress.isPending)) return true;
    const next = await findUnblockedContainers(progress, containers);
    hasStarted = next.length > 0;
    if (hasStarted) await startAll(next);
    return hasStarted || performance.now() < deadline ? undefined : false;
  }
  return await pollWithoutTimeout(startNext, () => (hasStarted ? 0 : POLL_INTERVAL_MS), signal);
}

const hasNotRunSince = (before: readonly Container[], { id, state, startedAt }: Container): boolean =>
  state === 'created' ||
  (state === 'exited' &&
    before.some(
      (each) => each.id === id && each.state === state && each.startedAt.getTime() === startedAt.getTime(),
    ));

/** Like `startRelease`, for a release that has run on this node before. See `startDespiteFailedTasks`. */
export function restartRelease(
  deps: StartReleaseDeps,
  release: Parameters<typeof startRelease>[1],
  options: StartInOrderOptions,
): Promise<void> {
  const selected = { ...release, only: release.only ?? release.services };
  return startDespiteFailedTasks(deps, selected, options, (signal) =>
    startRelease(deps, release, { ...options, signal }),
  );
}

/**
 * Runs `start`, which starts services that have run before. As in a failover, a task that fails does not
 * keep its dependents down.
 */
export async function startDespiteFailedTasks(
  deps: StartInOrderDeps,
  selected: ExistingRelease,
  options: StartInOrderOptions,
  start: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { signal, onLine } = options;
  const tasks = taskServicesOf(await readPinnedModel(selected.folder));
  if (tasks.length === 0) return start(signal);
  const before = await serviceContainers(deps.engine, selected, signal);
  const attempt = new AbortController();
  const until = AbortSignal.any([signal, attempt.signal]);
  // The start would wait for a task that Docker keeps restarting until its timeout.
  const isLooping = ({ id, service, restarts }: Container) => {
    const earlier = before.find((each) => each.id === id && each.state !== 'exited')?.restarts ?? 0;
    return tasks.includes(service) && restarts - earlier >= MAX_TASK_RETRIES;
  };
  const abortIfLooping = async () => {
    const current = await serviceContainers(deps.engine, selected, until);
    if (current.some((each) => isLooping(each) && !hasNotRunSince(before, each))) attempt.abort();
  };
  // The start itself reports the errors of Docker.
  const timer = setInterval(() => abortIfLooping().catch(() => undefined), LOOP_CHECK_INTERVAL_MS);
  try {
    await start(until).finally(() => clearInterval(timer));
  } catch (thrown) {
    if (signal.aborted) throw thrown;
    const isWaiting = (container: Container) => hasNotRunSince(before, container);
    const failed = (await serviceContainers(deps.engine, selected, signal)).find(
      (each) =>
        tasks.includes(each.service) &&
        !isWaiting(each) &&
        (each.exitCode !== 0 || each.restarts >= MAX_TASK_RETRIES),
    );
    const error = attempt.signal.aborted
      ? new CoveyError('failed', 'A task keeps failing, and not all services have started.')
      : thrown;
    if (!failed) throw error;
    onLine?.(`Task ${failed.service} has failed. Starting the services that depend on it anyway.`);
    const waiting = { ...options, isWaiting, waitMs: FAILOVER_STARTUP_MS };
    if (!(await startUnblockedContainers(deps, selected, waiting))) throw error;
  }
}
