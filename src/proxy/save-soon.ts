import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { sleep } from '../lib/sleep.ts';

/** Saves values in the background. */
export interface BackgroundSaver<T> {
  /** Queues the value without waiting for the disk. Only the newest queued value is written. */
  save(value: T): Promise<void>;
  /** Writes the queued value immediately. */
  flush(): Promise<void>;
}

/** The delay before the first write, the interval between writes, and the delay before a retry. */
const DEFAULT_TIMES_MS = { delay: 200, interval: 1_000, retry: 10_000 };

/**
 * Calls `save` in the background, because with thousands of apps a write takes longer than a route
 * change. A failed write is reported to `onError` and retried.
 */
export function saveSoon<T>(
  save: (value: T) => Promise<void>,
  onError: (error: CoveyError) => void,
  times = DEFAULT_TIMES_MS,
): BackgroundSaver<T> {
  let next: { value: T } | undefined;
  let running: Promise<void> | undefined;
  let flushing = new AbortController();

  const write = async (): Promise<void> => {
    const { signal } = flushing;
    await sleep(times.delay, signal);
    while (next !== undefined) {
      const { value } = next;
      next = undefined;
      let wait = times.interval;
      try {
        await save(value);
      } catch (thrown) {
        onError(asCoveyError(thrown));
        // Do not retry during a flush, so that a failing disk cannot block the peer's shutdown.
        if (!signal.aborted) next ??= { value };
        wait = times.retry;
      }
      await sleep(wait, signal);
    }
    running = undefined;
  };

  return {
    save: async (value) => {
      next = { value };
      running ??= write();
    },
    flush: async () => {
      flushing.abort();
      await running;
      flushing = new AbortController();
    },
  };
}
