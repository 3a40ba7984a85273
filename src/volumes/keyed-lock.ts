import { abortError } from '../lib/errors.ts';

/**
 * Runs `work` after all earlier calls with the same key have finished. Aborting `signal` stops the
 * wait and rejects with the reason as a CoveyError. It does not affect work that has started.
 */
export type KeyedLock = <T>(key: string, work: () => Promise<T>, signal?: AbortSignal) => Promise<T>;

export function createKeyedLock(): KeyedLock {
  const tails = new Map<string, Promise<unknown>>();
  return async (key, work, signal) => {
    const previous = tails.get(key) ?? Promise.resolve();
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const onAbort = () => signal && reject(abortError(signal, `Waiting for ${key}`));
    const result = previous.then(() => {
      signal?.removeEventListener('abort', onAbort);
      if (signal?.aborted) throw abortError(signal, `Waiting for ${key}`);
      return work();
    });
    // The next call waits until this one has finished, whether or not it succeeded.
    const tail = result.then(
      () => undefined,
      () => undefined,
    );
    tails.set(key, tail);
    void tail.then(() => tails.get(key) === tail && tails.delete(key));
    if (signal?.aborted) onAbort();
    else signal?.addEventListener('abort', onAbort, { once: true });
    return Promise.race([result, aborted]);
  };
}
