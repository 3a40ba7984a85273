import { type Clock, systemClock } from './clock.ts';
import { asCoveyError, type CoveyError } from './errors.ts';
import { createLogFilter } from './log-filter.ts';
import { sleep, sleepOrThrow, sleepUntilTick } from './sleep.ts';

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
  /** Whether the first run also waits for `intervalMs`. Default: false. */
  waitsFirst?: boolean;
  clock?: Pick<Clock, 'sleep'>;
  /** Whether `onError` also gets an error that repeats the previous one. Default: false. */
  reportRepeats?: boolean;
  /** Is not called after the signal has aborted. Without it, an error stops the loop and is thrown. */
  onError?(error: CoveyError): void;
}

/**
 * Runs a task immediately and then repeatedly, until the signal aborts. A task that returns false
 * has not finished its work, and runs again after `retryMs`.
 */
export async function poll(task: () => unknown, options: PollOptions, signal: AbortSignal): Promise<void> {
  const { intervalMs, retryMs = intervalMs, clock = systemClock, reportRepeats, onError } = options;
  const wait = (ms: number) => (options.isAligned ? sleepUntilTick(ms, signal) : clock.sleep(ms, signal));
  const errors = createLogFilter();
  let failures = 0;
  if (options.waitsFirst) await wait(intervalMs);
  while (!signal.aborted) {
    let delayMs: number;
    try {
      delayMs = (await task()) === false ? retryMs : intervalMs;
      failures = 0;
      errors.clear();
    } catch (thrown) {
      if (!onError) throw thrown;
      const error = asCoveyError(thrown);
      if (!signal.aborted && (reportRepeats || errors.isNew(error.message))) onError(error);
      delayMs = backoffDelay(++failures, { first: retryMs, longest: intervalMs });
    }
    await wait(delayMs);
  }
}

/**
 * Checks a condition immediately and then repeatedly. Returns false if it is still not met after
 * `timeoutMs`. Rejects with an `AbortError` if the signal aborts.
 */
export async function pollUntil(
  isMet: () => boolean | Promise<boolean>,
  { intervalMs, timeoutMs }: { intervalMs: number; timeoutMs: number },
  signal: AbortSignal,
): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (!(await isMet())) {
    if (performance.now() >= deadline) return false;
    await sleepOrThrow(intervalMs, signal);
  }
  return true;
}

interface RetryOptions {
  intervalMs: number;
  /** Default: no limit. */
  timeoutMs?: number;
  /** Is called before each retry. Default: every error is retried. */
  shouldRetry?(error: CoveyError): boolean;
}

/**
 * Repeats an attempt until it succeeds. Throws its last error once the time is over or the signal has
 * aborted, or the signal's reason if it aborts between two attempts.
 */
export async function retry<T>(
  attempt: () => Promise<T>,
  { intervalMs, timeoutMs = Number.POSITIVE_INFINITY, shouldRetry = () => true }: RetryOptions,
  signal?: AbortSignal,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (thrown) {
      if (signal?.aborted || performance.now() >= deadline || !shouldRetry(asCoveyError(thrown)))
        throw thrown;
    }
    await sleep(intervalMs, signal);
    signal?.throwIfAborted();
  }
}
