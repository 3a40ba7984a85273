import { AsyncLocalStorage } from 'node:async_hooks';
import type { Container } from '../../docker/engine.ts';
import type { LeaseInterruption } from '../../lease/enforcer.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { pollUntil } from '../../lib/retry.ts';
import { STALL_LIMIT_MS } from '../../lib/stalls.ts';
import type { ActionOptions } from './action.ts';

const SAMPLE_INTERVAL_MS = 100;

/** A longer gap between two samples shows that this machine or this process was paused. */
const MAX_SAMPLE_GAP_MS = 1_500;

/** A time in which covey has frozen or stopped an app. */
export interface AppInterruption extends LeaseInterruption {
  /** Completes "because …". The default is a late lease. */
  reason?: string;
}

const LATE_LEASE_REASON = 'this node could not renew its failover lease in time';

/** Tracks the time in which an app could not run during one step. */
interface InterruptionWatch {
  lostMs(): number;
  /** Returns when the app last continued after a freeze or a pause, in Unix milliseconds, or 0. */
  resumedAt(): number;
  /** Errors: `unavailable` if the app stays frozen for `STALL_LIMIT_MS`. */
  waitWhileFrozen(signal: AbortSignal): Promise<void>;
}

const watches = new AsyncLocalStorage<InterruptionWatch>();

interface WatchedStep extends Pick<ActionOptions, 'signal' | 'report'> {
  interruption(): AppInterruption | undefined;
  /** An interruption that ended before this time, in Unix milliseconds, does not explain a failure. */
  relevantSince: number;
}

/**
 * Runs a step that works with an app's containers, once the app is not frozen. The other functions of
 * this file refer to that step. If it fails after an interruption, the error names that cause.
 */
export async function withInterruptionWatch<T>(step: WatchedStep, work: () => Promise<T>): Promise<T> {
  const { signal, interruption, relevantSince } = step;
  using watch = startWatch(step);
  try {
    await watch.waitWhileFrozen(signal);
    return await watches.run(watch, work);
  } catch (thrown) {
    const last = interruption();
    if (signal.aborted || last === undefined || (last.until ?? Date.now()) < relevantSince) throw thrown;
    throw interruptedError(last, asCoveyError(thrown));
  }
}

function startWatch({ interruption, report }: WatchedStep): InterruptionWatch & Disposable {
  let sampledAt = performance.now();
  let lostMs = 0;
  let pauseEndedAt = 0;
  function isFrozen(): boolean {
    const last = interruption();
    return last !== undefined && last.until === undefined && !last.isKilled;
  }
  function sample(): void {
    const gapMs = performance.now() - sampledAt;
    sampledAt += gapMs;
    if (gapMs > MAX_SAMPLE_GAP_MS) pauseEndedAt = Date.now();
    if (gapMs > MAX_SAMPLE_GAP_MS || isFrozen()) lostMs += gapMs;
  }
  const timer = setInterval(sample, SAMPLE_INTERVAL_MS);
  return {
    lostMs: () => {
      sample();
      return lostMs;
    },
    resumedAt: () => {
      sample();
      return Math.max(pauseEndedAt, interruption()?.until ?? 0);
    },
    waitWhileFrozen: async (signal) => {
      if (!isFrozen()) return;
      report('waiting, because the app is paused until this node has renewed its failover lease');
      // The wait is limited, because a failover needs the lock that the operation holds.
      const limits = { intervalMs: SAMPLE_INTERVAL_MS, maxChecks: STALL_LIMIT_MS / SAMPLE_INTERVAL_MS };
      if (!(await pollUntil(() => !isFrozen(), limits, signal)))
        throw new CoveyError('unavailable', `The app did not continue within ${STALL_LIMIT_MS / 1000} s.`);
      report('the app continues');
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

function interruptedError(
  { isKilled, reason = LATE_LEASE_REASON }: AppInterruption,
  cause: CoveyError,
): CoveyError {
  const explanation = `covey ${isKilled ? 'killed' : 'paused'} the app's containers, because ${reason}.`;
  return new CoveyError(cause.code, joinSentences([explanation, cause.message]), {
    cause,
    hint: 'The node was overloaded, paused or cut off from the cluster. Run `covey status`, then try again.',
  });
}

/** Returns how long the app has been frozen, or this machine paused, during the current step. */
export const interruptedMs = (): number => watches.getStore()?.lostMs() ?? 0;

/** Like `performance.now()`, but stands still while the app cannot run. Use it for limits on the app. */
export const appTime = (): number => performance.now() - interruptedMs();

/** Errors: `unavailable` if the app of the current step stays frozen for too long. */
export const waitWhileFrozen = async (signal: AbortSignal): Promise<void> =>
  watches.getStore()?.waitWhileFrozen(signal);

/**
 * Docker's health checks fail while a container cannot run. This treats such a container as starting,
 * until its checks have had their full time again.
 */
export function excuseInterruption(container: Container): Container {
  const resumedAt = watches.getStore()?.resumedAt() ?? 0;
  const { state, health, startedAt, healthTimeoutMs } = container;
  if (resumedAt === 0 || state !== 'running' || !['starting', 'unhealthy'].includes(health)) return container;
  const ageAtResumeMs = resumedAt - startedAt.getTime();
  if (ageAtResumeMs <= 0 || Date.now() >= resumedAt + healthTimeoutMs) return container;
  return { ...container, health: 'starting', healthTimeoutMs: ageAtResumeMs + healthTimeoutMs };
}
