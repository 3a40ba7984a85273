/** An observable value. A subscriber may skip intermediate values, but never misses the latest. */
export interface Watched<T> {
  get(): T;
  /** Notifies subscribers, even if the value is the same as before. */
  set(value: T): void;
  /**
   * Yields the current value, and then the value after each change. If several changes happen while
   * the consumer is busy, it receives only the latest. Returns when the signal aborts.
   */
  changes(signal: AbortSignal): AsyncGenerator<T, void, undefined>;
  /**
   * Calls `listener` synchronously on every `set`, so that it misses no value. If a value has been
   * set already, it is also called at once.
   */
  subscribe(listener: (value: T) => void): void;
  /**
   * Calls `select` with the current value and after each change, and resolves with its first result
   * that is not undefined.
   * @throws the signal's reason
   */
  until<Found>(select: (value: T) => Found | undefined, signal: AbortSignal): Promise<Found>;
}

export function createWatched<T>(initial: T): Watched<T> {
  let value = initial;
  let version = 0;
  const waiting = new Set<() => void>();

  const until: Watched<T>['until'] = (select, signal) =>
    new Promise((resolve, reject) => {
      const check = () => {
        const found = signal.aborted ? undefined : select(value);
        if (signal.aborted) reject(signal.reason);
        else if (found !== undefined) resolve(found);
        else return;
        waiting.delete(check);
        signal.removeEventListener('abort', check);
      };
      waiting.add(check);
      signal.addEventListener('abort', check);
      check();
    });

  return {
    get: () => value,
    set: (next) => {
      value = next;
      version += 1;
      for (const check of [...waiting]) check();
    },
    changes: async function* (signal) {
      for (let seen = -1; !signal.aborted;) {
        if (seen === version)
          // The rejection is ignored, because an abort also stops the loop.
          await until(() => seen !== version || undefined, signal).catch(() => undefined);
        else {
          seen = version;
          yield value;
        }
      }
    },
    subscribe: (listener) => {
      waiting.add(() => listener(value));
      if (version > 0) listener(value);
    },
    until,
  };
}
