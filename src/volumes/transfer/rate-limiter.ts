import { type Clock, systemClock } from '../../lib/clock.ts';

/**
 * Waits until `bytes` may be sent, and returns whether the limit has delayed them. Rejects with an
 * `AbortError` if the signal aborts the wait.
 */
export type RateLimiter = (bytes: number, signal: AbortSignal) => Promise<boolean>;

/** Shorter timers are inaccurate, so a shorter wait is carried over to the next call. */
const MIN_WAIT_MS = 5;

/** How much time lost to a late timer or an idle source may be made up by sending faster. */
const MAX_CATCH_UP_MS = 50;

/** Limits all callers together to `bytesPerSecond`. A rate of 0 means no limit. */
export function createRateLimiter(bytesPerSecond: number, clock: Clock = systemClock): RateLimiter {
  /** The time at which the bytes sent so far are within the rate. */
  let nextSendAt: number | undefined;
  return async (bytes, signal) => {
    if (bytesPerSecond === 0) return false;
    const now = clock.now();
    nextSendAt ??= now;
    const waitMs = nextSendAt - now;
    nextSendAt = Math.max(nextSendAt, now - MAX_CATCH_UP_MS) + (bytes * 1000) / bytesPerSecond;
    if (waitMs <= MIN_WAIT_MS) return false;
    await clock.sleep(waitMs, signal);
    // The reason alone would change the error code, which is `cancelled` for any reason.
    if (signal.aborted)
      throw new DOMException('The operation was aborted', { name: 'AbortError', cause: signal.reason });
    return true;
  };
}
