import { asCoveyError, type CoveyError } from './errors.ts';
import { createLogFilter } from './log-filter.ts';
import { sleep, sleepUntilTick } from './sleep.ts';

/** The range of an exponential backoff, in milliseconds. */
export interface BackoffRange {
  first: number;
  longest: number;
}

/** Returns the delay after `failures` consecutive failures: `first` after one, then doubling. */
export const backoffDelay = (failures: number, { first, longest }: BackoffRange): number =>
  Math.min(longest, first * 2 ** (failures - 1));

interface PollOptions {
  intervalMs: number;
  /** The delay after the first failure. It doubles up to `intervalMs`, which is the default. */
  retryMs?: number;
  /** Runs the task together with other frequent checks. See `sleepUntilTick`. Default: false. */
  isAligned?: boolean;
  /** Whether `onError` also gets an error that repeats the previous one. Default: false. */
  reportRepeats?: boolean;
  /** Is not called after the signal has aborted. */
  onError(error: CoveyError): void;
}

/**
 * Runs a task immediately and then repeatedly, until the signal aborts. A task that returns false
 * has not finished its work, and runs again after `retryMs`.
 */
export async function poll(
  task: () => Promise<unknown>,
  { intervalMs, retryMs = intervalMs, isAligned = false, reportRepeats = false, onError }: PollOptions,
  signal: AbortSignal,
): Promise<void> {
  const errors = createLogFilter();
  let failures = 0;
  while (!signal.aborted) {
    let delayMs: number;
    try {
      delayMs = (await task()) === false ? retryMs : intervalMs;
      failures = 0;
      errors.clear();
    } catch (thrown) {
      const error = asCoveyError(thrown);
      if (!signal.aborted && (reportRepeats || errors.isNew(error.message))) onError(error);
      delayMs = backoffDelay(++failures, { first: retryMs, longest: intervalMs });
    }
    await (isAligned ? sleepUntilTick : sleep)(delayMs, signal);
  }
}
