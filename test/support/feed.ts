/** A queue whose `watch` yields the values passed to `put` until the signal aborts. */
export interface Feed<T> {
  put(value: T): void;
  watch(signal: AbortSignal): AsyncGenerator<T>;
}

export function createFeed<T>(): Feed<T> {
  const queue: T[] = [];
  let wake = () => {};
  return {
    put: (value) => {
      queue.push(value);
      wake();
    },
    async *watch(signal) {
      signal.addEventListener('abort', () => wake());
      for (;;) {
        const [value] = queue.splice(0, 1);
        if (value !== undefined) yield value;
        else if (signal.aborted) return;
        else
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
      }
    },
  };
}
