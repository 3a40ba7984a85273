import { asCoveyError, type CoveyError } from './errors.ts';
import { poll } from './retry.ts';
import { createWatched } from './watched.ts';

/** The result of one poll: its value, or the reason why it failed. */
type PollResult<T> = { value: T } | { error: CoveyError };

/** A poll that runs only while it has subscribers, and only once for all of them. */
export interface SharedPoll<T> {
  /** Yields the last result, if there is one, and then each new one, until the signal aborts. */
  results(signal: AbortSignal): AsyncIterable<PollResult<T>>;
  /** Returns undefined if the last poll has failed, is overdue or has no subscribers. */
  recent(): T | undefined;
}

/** @param read receives the previous value, or undefined if the previous poll has failed */
export function createSharedPoll<T>(
  read: (previous: T | undefined, signal: AbortSignal) => Promise<T>,
  intervalMs: number,
): SharedPoll<T> {
  const last = createWatched<PollResult<T> | undefined>(undefined);
  let startedAt = 0;
  let subscribers = 0;
  let stopping = new AbortController();

  function lastValue(): T | undefined {
    const result = last.get();
    return result && 'value' in result ? result.value : undefined;
  }

  async function run(signal: AbortSignal): Promise<void> {
    const refresh = async () => {
      const now = performance.now();
      const result = await read(lastValue(), signal).then(
        (value) => ({ value }),
        (thrown) => ({ error: asCoveyError(thrown) }),
      );
      if (signal.aborted) return;
      startedAt = now;
      last.set(result);
    };
    await poll(refresh, { intervalMs, isAligned: true }, signal);
  }

  function subscribe(): () => void {
    if (subscribers++ === 0) {
      stopping = new AbortController();
      void run(stopping.signal);
    }
    let isSubscribed = true;
    return () => {
      if (!isSubscribed) return;
      isSubscribed = false;
      if (--subscribers > 0) return;
      stopping.abort();
      last.set(undefined);
    };
  }

  return {
    recent: () => (performance.now() - startedAt < 2 * intervalMs ? lastValue() : undefined),
    async *results(signal) {
      const unsubscribe = subscribe();
      // A subscriber that no longer reads would never reach the `finally`.
      signal.addEventListener('abort', unsubscribe);
      try {
        for await (const result of last.changes(signal)) if (result) yield result;
      } finally {
        signal.removeEventListener('abort', unsubscribe);
        unsubscribe();
      }
    },
  };
}
