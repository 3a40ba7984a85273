import { setTimeout as pause } from 'node:timers/promises';

/**
 * Waits so many milliseconds. The signal ends it early, without an error: who waits looks at it.
 * @param ref false: it keeps no process alive
 */
export async function sleep(ms: number, signal: AbortSignal, { ref = true } = {}): Promise<void> {
  await pause(ms, undefined, { signal, ref }).catch((thrown: unknown) => {
    if (!signal.aborted) throw thrown;
  });
}
