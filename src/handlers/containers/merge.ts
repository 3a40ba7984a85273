import { unlessAborted } from '../../lib/unless-aborted.ts';

/** Merges sorted sources into one sorted sequence. Buffers only one item per source. */
export async function* mergeSorted<T>(
  sources: readonly AsyncGenerator<T, void>[],
  keyOf: (item: T) => string,
): AsyncGenerator<T, void> {
  const heads: { item: T; source: AsyncGenerator<T, void> }[] = [];
  const advance = async (source: AsyncGenerator<T, void>): Promise<void> => {
    const { value, done } = await source.next();
    if (!done) heads.push({ item: value, source });
  };
  try {
    await Promise.all(sources.map(advance));
    while (heads.length > 0) {
      const first = heads.reduce((one, other) => (keyOf(other.item) < keyOf(one.item) ? other : one));
      heads.splice(heads.indexOf(first), 1);
      yield first.item;
      await advance(first.source);
    }
  } finally {
    await Promise.allSettled(sources.map((source) => source.return()));
  }
}

/**
 * A channel from several producers to one consumer. A producer waits until its item is consumed.
 */
export interface Funnel<T> {
  /**
   * Resolves when the item has been consumed. Rejects with the reason of `signal` if that aborts.
   */
  put(item: T, signal: AbortSignal): Promise<void>;
  /**
   * Closes `items` after the queued items have been consumed. It then throws `error`, if one is
   * set.
   */
  end(error?: unknown): void;
  items(): AsyncGenerator<T, void>;
}

export function createFunnel<T>(): Funnel<T> {
  const waiting: { item: T; taken: () => void }[] = [];
  let closed: { error: unknown } | undefined;
  let wake = () => {};
  return {
    put: (item, signal) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      waiting.push({ item, taken: resolve });
      wake();
      return unlessAborted(promise, signal);
    },
    end: (error) => {
      closed ??= { error };
      wake();
    },
    async *items() {
      for (;;) {
        const next = waiting.shift();
        if (next) {
          yield next.item;
          next.taken();
        } else if (closed) {
          if (closed.error !== undefined) throw closed.error;
          return;
        } else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    },
  };
}
