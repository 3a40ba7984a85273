import { openLoopHealth } from './background-tasks.ts';
import { type Clock, systemClock } from './clock.ts';
import { asCoveyError, type CoveyError } from './errors.ts';
import { createLogFilter } from './log-filter.ts';
import { sleepUntilTick } from './sleep.ts';

/** The range of an exponential backoff, in milliseconds. */
export interface BackoffRange {
  first: number;
  longest: number;
}

/** Returns the delay after `failures` consecutive failures: `first` after one, then doubling. */
export const backoffDelay = (failures: number, { first, longest }: BackoffRange): number =>
  Math.min(longest, first * 2 ** (failures - 1));

/** Returns undefined to be called again. */
type Check<T> = () => T | undefined | Promise<T | undefined>;

interface LoopOptions {
  /** The delay between two checks. A function is called before each delay. */
  intervalMs: number | (() => number);
  /** Default: no limit. */
  timeoutMs?: number;
  /** Default: no limit. */
  maxChecks?: number;
  clock?: Clock;
}

/**
 * The polling loop. Runs a check immediately and then repeatedly, and returns its first result other
 * than undefined. Returns undefined once a limit is reached or the signal has aborted.
 */
export async function pollFor<T>(
  check: Check<T>,
  { intervalMs, timeoutMs = Number.POSITIVE_INFINITY, maxChecks, clock = systemClock }: LoopOptions,
  signal: AbortSignal = new AbortController().signal,
): Promise<T | undefined> {
  const deadline = clock.now() + timeoutMs;
  for (let checks = 1; ; checks++) {
    const result = await check();
    if (result !== undefined || signal.aborted) return result;
    if (checks === maxChecks || clock.now() >= deadline) return undefined;
    await clock.sleep(typeof intervalMs === 'number' ? intervalMs : intervalMs(), signal);
    if (signal.aborted) return undefined;
  }
}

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
  const loopClock: Clock = { ...systemClock, sleep: options.isAligned ? sleepUntilTick : clock.sleep };
  const errors = createLogFilter();
  using health = openLoopHealth();
  let failures = 0;
  let delayMs = intervalMs;
  async function run(): Promise<undefined> {
    try {
      delayMs = (await task()) === false ? retryMs : intervalMs;
      failures = 0;
      errors.clear();
      health?.succeeded();
    } catch (thrown) {
      if (!onError) throw thrown;
      const error = asCoveyError(thrown);
      health?.failed(error);
      if (!signal.aborted && (reportRepeats || errors.isNew(error.message))) onError(error);
      delayMs = backoffDelay(++failures, { first: retryMs, longest: intervalMs });
    }
  }
  if (options.waitsFirst) await loopClock.sleep(intervalMs, signal);
  if (!signal.aborted) await pollFor(run, { intervalMs: () => delayMs, clock: loopClock }, signal);
}

/** Like `pollFor`, but rejects with an `AbortError` if the signal aborts. */
async function pollOrThrow<T>(check: Check<T>, options: LoopOptions, signal: AbortSignal) {
  const result = await pollFor(check, options, signal);
  if (result === undefined && signal.aborted)
    throw new DOMException('The operation was aborted', { name: 'AbortError', cause: signal.reason });
  return result;
}

/** Polls until the check returns a result or throws. Rejects with an `AbortError` if the signal aborts. */
export const pollWithoutTimeout = async <T>(
  check: Check<T>,
  intervalMs: LoopOptions['intervalMs'],
  signal: AbortSignal,
): Promise<T> => (await pollOrThrow(check, { intervalMs }, signal)) as T;

/**
 * Checks a condition immediately and then repeatedly. Returns false if it is still not met when a
 * limit is reached. Rejects with an `AbortError` if the signal aborts.
 */
export const pollUntil = async (
  isMet: () => boolean | Promise<boolean>,
  options: LoopOptions,
  signal: AbortSignal,
): Promise<boolean> =>
  (await pollOrThrow(async () => (await isMet()) || undefined, options, signal)) ?? false;

interface RetryOptions extends Omit<LoopOptions, 'maxChecks'> {
  /** Is called before each retry. Default: every error is retried. */
  shouldRetry?(error: CoveyError): boolean;
}

/**
 * Repeats an attempt until it succeeds. Throws its last error once the time is over or the signal has
 * aborted, or the signal's reason if it aborts between two attempts.
 */
export async function retry<T>(
  attempt: () => Promise<T>,
  { timeoutMs = Number.POSITIVE_INFINITY, shouldRetry = () => true, ...options }: RetryOptions,
  signal?: AbortSignal,
): Promise<T> {
  const { clock = systemClock } = options;
  const deadline = clock.now() + timeoutMs;
  async function run(): Promise<{ value: T } | undefined> {
    try {
      return { value: await attempt() };
    } catch (thrown) {
      if (signal?.aborted || clock.now() >= deadline || !shouldRetry(asCoveyError(thrown))) throw thrown;
      return undefined;
    }
  }
  const result = await pollFor(run, options, signal);
  if (result === undefined) throw signal?.reason;
  return result.value;
}
