/** A value that others follow: what none of them misses is the newest. */
export interface Watched<T> {
  get(): T;
  /** A change, also where the value is the same. */
  set(value: T): void;
  /**
   * The value at once, then after each change; of those that come while somebody works on the last
   * one the newest alone. Ends with the signal.
   */
  changes(signal: AbortSignal): AsyncGenerator<T, void, undefined>;
  /**
   * Resolves with what `look` finds in the value, now or as soon as it finds something.
   * @throws the signal's reason
   */
  until<Found>(look: (value: T) => Found | undefined, signal: AbortSignal): Promise<Found>;
}

export function createWatched<T>(first: T): Watched<T> {
  let value = first;
  let count = 0;
  const waiting = new Set<() => void>();

  const until: Watched<T>['until'] = (look, signal) =>
    new Promise((resolve, reject) => {
      const see = () => {
        const found = signal.aborted ? undefined : look(value);
        if (signal.aborted) reject(signal.reason);
        else if (found !== undefined) resolve(found);
        else return;
        waiting.delete(see);
        signal.removeEventListener('abort', see);
      };
      waiting.add(see);
      signal.addEventListener('abort', see);
      see();
    });

  return {
    get: () => value,
    set: (next) => {
      value = next;
      count += 1;
      for (const see of [...waiting]) see();
    },
    changes: async function* (signal) {
      for (let seen = -1; !signal.aborted; ) {
        if (seen === count)
          await until(() => seen !== count || undefined, signal).catch(() => undefined); // an abort ends the loop
        else {
          seen = count;
          yield value;
        }
      }
    },
    until,
  };
}
