import { setTimeout } from 'node:timers/promises';

/**
 * Waits until the rate limit allows `bytes` to be sent. Rejects when `signal` aborts.
 * @param elapsedMs for bytes that have already been sent: how long sending them took
 */
export type Pace = (bytes: number, signal: AbortSignal, elapsedMs?: number) => Promise<void>;

/** Timers are inaccurate below this. A shorter wait is carried over to the next call. */
const MIN_WAIT_MS = 5;

/** How much of the time lost to a late timer or a paused source can be caught up. */
const MAX_CATCH_UP_MS = 50;

/** All times are in milliseconds. */
interface Clock {
  now(): number;
  pause(time: number, signal: AbortSignal): Promise<void>;
}

const clock: Clock = {
  now: () => performance.now(),
  pause: (time, signal) => setTimeout(time, undefined, { signal }),
};

/**
 * Creates a rate limit that all its callers share. A rate of 0 means no limit.
 * @param time overridden by tests
 */
export function createPace(bytesPerSecond: number, time: Clock = clock): Pace {
  /** The time at which the rate limit has covered all bytes sent so far. */
  let coveredAt: number | undefined;
  return async (bytes, signal, elapsedMs = 0) => {
    if (bytesPerSecond === 0) return;
    const now = time.now();
    coveredAt ??= now - elapsedMs;
    const wait = coveredAt - now;
    coveredAt =
      Math.max(coveredAt, now - Math.max(elapsedMs, MAX_CATCH_UP_MS)) + (bytes * 1000) / bytesPerSecond;
    if (wait > MIN_WAIT_MS) await time.pause(wait, signal);
  };
}
