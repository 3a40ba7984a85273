import { readFile } from 'node:fs/promises';
import { uptime } from 'node:os';
import { sleep } from './sleep.ts';

/** A monotonic clock. Code takes one as a parameter if its tests need to control time. */
export interface Clock {
  /** Milliseconds since an arbitrary origin. */
  now(): number;
  /** Resolves early if the signal aborts. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
}

/** The default clock. A pending sleep keeps the process alive. */
export const systemClock: Clock = { now: () => performance.now(), sleep };

/** The lease's background loops must not keep a peer alive that has failed to start. */
const sleepInBackground: Clock['sleep'] = (ms, signal) => sleep(ms, signal, { ref: false });

/** Advances while the machine is suspended, so that a lease holder notices its expiry. */
export const sinceBootClock: Clock = { now: () => uptime() * 1000, sleep: sleepInBackground };

/** Stops while the machine is suspended, because an observer cannot see renewals in that time. */
export const whileAwakeClock: Clock = { now: systemClock.now, sleep: sleepInBackground };

/**
 * Identifies the current boot. Readings of `sinceBootClock` are comparable only within one boot.
 */
export const bootId = async (): Promise<string> =>
  (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();

/** Returns a signal that aborts with `signal`, or after `ms` on the clock. `done` stops the timer. */
export function startDeadline(
  clock: Clock,
  ms: number,
  signal: AbortSignal,
): { signal: AbortSignal; done(): void } {
  const expired = new AbortController();
  const finished = new AbortController();
  void clock.sleep(ms, AbortSignal.any([signal, finished.signal])).then(() => {
    if (!finished.signal.aborted) expired.abort(new Error(`No response within ${ms / 1000} s.`));
  });
  return { signal: AbortSignal.any([signal, expired.signal]), done: () => finished.abort() };
}
