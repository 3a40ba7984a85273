import { abortError } from '../lib/command.ts';

/**
 * Runs `work` after all that was asked for before under the same key. An abort of `signal` ends the
 * waiting, not what has begun, with its reason as a CoveyError.
 */
export type KeyedLock = <T>(key: string, work: () => Promise<T>, signal?: AbortSignal) => Promise<T>;

export function keyedLock(): KeyedLock {
  const tails = new Map<string, Promise<unknown>>();
  return async (key, work, signal) => {
    const before = tails.get(key) ?? Promise.resolve();
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const onAbort = () => signal && reject(abortError(signal, `Waiting for ${key}`));
    const mine = before.then(() => {
      signal?.removeEventListener('abort', onAbort);
      if (signal?.aborted) throw abortError(signal, `Waiting for ${key}`);
      return work();
    });
    // The next in line waits for the end of this one, not for its success.
    const tail = mine.then(
      () => undefined,
      () => undefined,
    );
    tails.set(key, tail);
    void tail.then(() => tails.get(key) === tail && tails.delete(key));
    if (signal?.aborted) onAbort();
    else signal?.addEventListener('abort', onAbort, { once: true });
    return Promise.race([mine, aborted]);
  };
}
