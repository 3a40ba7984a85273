import { setImmediate, setTimeout } from 'node:timers/promises';

/**
 * Waits for `ms` milliseconds. Resolves early if the signal aborts, so the caller must check it.
 * @param ref false lets the process exit during the wait
 */
export async function sleep(ms: number, signal?: AbortSignal, { ref = true } = {}): Promise<void> {
  await setTimeout(ms, undefined, { signal, ref }).catch((thrown: unknown) => {
    if (!signal?.aborted) throw thrown;
  });
}

/** Node.js may run a timer this much earlier than requested. */
const TIMER_TOLERANCE_MS = 5;

/**
 * Like `sleep`, but waits only until the process's age is a multiple of `intervalMs`. Periodic checks
 * that use it run together, because waking an idle process costs more than most checks.
 */
export function sleepUntilTick(intervalMs: number, signal: AbortSignal): Promise<void> {
  const elapsedMs = (Math.floor(performance.now()) + TIMER_TOLERANCE_MS) % intervalMs;
  return sleep(intervalMs - elapsedMs + TIMER_TOLERANCE_MS, signal);
}

/** Like `sleep`, but rejects with an `AbortError` if the signal aborts. */
export const sleepOrThrow = (ms: number, signal: AbortSignal | undefined): Promise<void> =>
  setTimeout(ms, undefined, { signal });

/** Lets pending I/O callbacks run. Call it between the parts of a long computation. */
export const yieldToEventLoop = (): Promise<void> => setImmediate();
