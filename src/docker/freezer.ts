import path from 'node:path';
import { z } from 'zod';
import { formatDuration } from '../lib/durations.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { pollFor, pollUntil } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../lib/state-file.ts';
import {
  containerIdOf,
  type FreezerCgroup,
  findFreezerCgroups,
  requestFreeze,
  thawCgroup,
} from './cgroup-freezer.ts';
import type { Container, Engine } from './engine.ts';
import { holdExecStarts } from './exec-gate.ts';

interface FreezeOutcome<T> {
  result: T;
  /** Why the containers were not frozen during all of the work, or null if they were. */
  problem: string | null;
  /** The problem is that the time limit was reached. */
  isLate: boolean;
}

interface FreezeOptions {
  /** The longest freeze, in milliseconds. The default is `FREEZE_LIMIT_MS`. */
  limitMs?: number;
  /** Receives the duration of the freeze, even if the work fails. */
  onThawed?: (frozenMs: number) => void;
}

/**
 * Suspends containers briefly with the kernel's cgroup freezer. Unlike with `docker pause`, Docker
 * does not notice: it sends no events, and the containers stay running and healthy. Connections and
 * signals wait in the kernel.
 */
export interface ContainerFreezer {
  /**
   * Runs `work` while the containers are frozen, or without a freeze if that is impossible. They
   * are thawed when the work settles, the signal aborts or the time limit is reached. Calls for the
   * same container must not overlap. Errors: those of `work`, `cancelled`, and `failed` if a
   * container cannot be thawed.
   */
  whileFrozen<T>(
    containers: readonly Container[],
    work: () => Promise<T>,
    signal: AbortSignal,
    options?: FreezeOptions,
  ): Promise<FreezeOutcome<T>>;
}

interface FreezerDeps {
  engine: Pick<Engine, 'container' | 'isCriticalHealthCheckDue'>;
  stateDir: string;
  logger: Pick<Logger, 'error' | 'warn'>;
  /** Returns whether the host's watchdog keeps a container frozen, because the lease has expired. */
  isFenced?: (containerId: string) => boolean;
  /** The mount point of the host's cgroups. */
  cgroups?: string;
}

/** The watchdog thaws the containers soon after this time. */
export const FREEZE_LIMIT_MS = 10_000;
const FREEZE_POLL_MS = 2;

const HEALTH_CHECK_WAIT_MS = { longest: 3_000, poll: 100 };

const frozenSchema = z.array(z.object({ directory: z.string(), version: z.literal([1, 2]) }));

/** Thaws the containers that a crash left frozen. They are listed in `frozen.json`. */
export async function openContainerFreezer(deps: FreezerDeps): Promise<ContainerFreezer> {
  const { engine, stateDir, logger, cgroups = '/run/cgroup' } = deps;
  const frozen = await openStateFile(path.join(stateDir, 'frozen.json'), {
    schema: frozenSchema,
    empty: [],
    loss: logStateLoss(logger, 'a container that was frozen stays frozen until the next snapshot of its app'),
  });

  const frozenExcept = (targets: readonly FreezerCgroup[]) =>
    frozen.value().filter((one) => !targets.some((each) => each.directory === one.directory));

  async function thaw(targets: readonly FreezerCgroup[]): Promise<void> {
    const allowed = targets.filter((cgroup) => !deps.isFenced?.(containerIdOf(cgroup)));
    const outcomes = await Promise.allSettled(allowed.map(thawCgroup));
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure) {
      const message = `Cannot thaw a container after a snapshot: ${asCoveyError(failure.reason).message}`;
      throw new CoveyError('failed', message, { hint: 'Run `docker restart covey-peer` on the node.' });
    }
    await logFailedWrite(logger, frozen.set(frozenExcept(targets)));
  }

  async function locate(containers: readonly Container[], signal: AbortSignal): Promise<FreezerCgroup[]> {
    const found = await findFreezerCgroups(
      cgroups,
      containers.map(({ id }) => id),
    );
    for (const { name } of containers.filter(({ id }) => !found.has(id))) {
      if ((await engine.container(name, { signal }))?.state === 'running')
        throw new CoveyError('not-found', `The cgroup of container ${name} was not found in ${cgroups}.`);
    }
    return [...found.values()];
  }

  /** A health check that starts during a freeze fails, which must not make a container unhealthy. */
  async function avoidHealthChecks(containers: readonly Container[], signal: AbortSignal): Promise<void> {
    const checked = containers.filter(({ health }) => health === 'healthy');
    const isDue = ({ id }: Container) => engine.isCriticalHealthCheckDue(id, { signal });
    const isNoneDue = async () => !(await Promise.all(checked.map(isDue))).includes(true);
    const { poll: intervalMs, longest: timeoutMs } = HEALTH_CHECK_WAIT_MS;
    await pollUntil(isNoneDue, { intervalMs, timeoutMs }, signal);
  }

  /** Returns the cgroups to freeze once they are listed on disk, or why a freeze is impossible. */
  async function prepare(containers: readonly Container[], signal: AbortSignal) {
    try {
      const targets = await locate(containers, signal);
      await avoidHealthChecks(containers, signal);
      await frozen.set([...frozenExcept(targets), ...targets]);
      return { targets, problem: null };
    } catch (thrown) {
      signal.throwIfAborted();
      return { targets: [], problem: asCoveyError(thrown).message };
    }
  }

  /** Returns null if the cgroups are frozen, the error, or undefined if the limit was reached. */
  async function freeze(
    targets: readonly FreezerCgroup[],
    limit: AbortSignal,
  ): Promise<string | null | undefined> {
    async function request(): Promise<string | null | undefined> {
      // All requests must have finished before a thaw, also if one of them fails.
      const outcomes = await Promise.allSettled(targets.map(requestFreeze));
      const failure = outcomes.find((outcome) => outcome.status === 'rejected');
      if (failure) return asCoveyError(failure.reason).message;
      return outcomes.every((outcome) => outcome.status === 'fulfilled' && outcome.value) ? null : undefined;
    }
    return limit.aborted ? undefined : await pollFor(request, { intervalMs: FREEZE_POLL_MS }, limit);
  }

  /** Starts the work during a freeze, and returns it once the containers are thawed. */
  async function startFrozen<T>(
    containers: readonly Container[],
    work: () => Promise<T>,
    signal: AbortSignal,
    { limitMs = FREEZE_LIMIT_MS, onThawed }: FreezeOptions,
  ) {
    using _held = await holdExecStarts(containers.map(({ id }) => id));
    const { targets, problem } = await prepare(containers, signal);
    if (problem !== null) return { problem };
    const startedAt = performance.now();
    const limit = new AbortController();
    const timer = setTimeout(() => limit.abort(), limitMs);
    const until = AbortSignal.any([signal, limit.signal]);
    try {
      const failure = await freeze(targets, until);
      if (failure === undefined)
        return { problem: `The processes did not stop within ${formatDuration(limitMs)}.`, isLate: true };
      if (failure !== null) return { problem: failure };
      const working = work();
      const isInTime = await Promise.race([
        Promise.allSettled([working]).then(() => true),
        sleep(limitMs, until).then(() => false),
      ]);
      const late = `The snapshots took longer than the freeze limit of ${formatDuration(limitMs)}.`;
      // A stalled peer has missed its timer, and the watchdog may have thawed the containers.
      const isLate = !isInTime || performance.now() - startedAt > FREEZE_LIMIT_MS;
      return { working, problem: isLate ? late : null, isLate };
    } finally {
      clearTimeout(timer);
      limit.abort();
      const frozenMs = Math.round(performance.now() - startedAt);
      await thaw(targets);
      onThawed?.(frozenMs);
    }
  }

  if (frozen.value().length > 0) {
    logger.warn('Thawing the containers that were frozen when the peer stopped');
    await thaw(frozen.value()).catch((thrown: unknown) => logger.error(asCoveyError(thrown).message));
  }

  return {
    async whileFrozen(containers, work, signal, options = {}) {
      const { working, problem, isLate = false } = await startFrozen(containers, work, signal, options);
      if (working === undefined) signal.throwIfAborted();
      return { result: await (working ?? work()), problem, isLate };
    },
  };
}
