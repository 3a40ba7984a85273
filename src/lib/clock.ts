import { readFile } from 'node:fs/promises';
import { uptime } from 'node:os';
import { sleep as sleepFor } from './sleep.ts';

/** A clock that only goes forward, and waiting by it. In milliseconds since whenever. */
export interface Time {
  now(): number;
  /** Ends early, without an error, with the signal. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
}

/** It keeps no process alive: a peer that can't start ends. */
const sleep: Time['sleep'] = (ms, signal) => sleepFor(ms, signal, { ref: false });

/** Runs on while the machine sleeps: for who holds something for a time. */
export const sinceBoot: Time = { now: () => uptime() * 1000, sleep };

/** Stands still meanwhile: for who waits for a silence, and could not hear. */
export const whileAwake: Time = { now: () => performance.now(), sleep };

/** Differs from one boot of the machine to the next: the clock begins anew then. */
export const bootId = async (): Promise<string> =>
  (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();

/** A signal that aborts with `signal`, or after some time. `done` ends the waiting. */
export function within(time: Time, ms: number, signal: AbortSignal): { signal: AbortSignal; done(): void } {
  const late = new AbortController();
  const over = new AbortController();
  void time.sleep(ms, AbortSignal.any([signal, over.signal])).then(() => {
    if (!over.signal.aborted) late.abort(new Error(`No response within ${ms / 1000} s.`));
  });
  return { signal: AbortSignal.any([signal, late.signal]), done: () => over.abort() };
}
