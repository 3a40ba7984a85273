import { setTimeout } from 'node:timers/promises';

/**
 * Waits until so many bytes may go. Rejects when `signal` aborts.
 * @param lasted milliseconds, for bytes that have gone already: how long they took
 */
export type Pace = (bytes: number, signal: AbortSignal, lasted?: number) => Promise<void>;

/**
 * Shorter than this a timer is not exact, in milliseconds; what is owed then is waited for with the
 * next bytes.
 */
const LEAST = 5;

/** So far a late timer, or a source that paused, is made up for, in milliseconds. */
const MADE_UP = 50;

/** In milliseconds. */
interface Clock {
  now(): number;
  pause(time: number, signal: AbortSignal): Promise<void>;
}

const clock: Clock = {
  now: () => performance.now(),
  pause: (time, signal) => setTimeout(time, undefined, { signal }),
};

/**
 * Lets all that ask it have so many bytes a second together; 0: as many as they like.
 * @param time changed by tests
 */
export function createPace(bytesPerSecond: number, time: Clock = clock): Pace {
  /** When all that went is paid for. */
  let paid: number | undefined;
  return async (bytes, signal, lasted = 0) => {
    if (bytesPerSecond === 0) return;
    const now = time.now();
    paid ??= now - lasted;
    const wait = paid - now;
    paid = Math.max(paid, now - Math.max(lasted, MADE_UP)) + (bytes * 1000) / bytesPerSecond;
    if (wait > LEAST) await time.pause(wait, signal);
  };
}
