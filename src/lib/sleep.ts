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

/** Like `sleep`, but rejects with an `AbortError` if the signal aborts. */
export const sleepOrThrow = (ms: number, signal: AbortSignal | undefined): Promise<void> =>
  setTimeout(ms, undefined, { signal });

/** Lets pending I/O callbacks run. Call it between the parts of a long computation. */
export const yieldToEventLoop = (): Promise<void> => setImmediate();
