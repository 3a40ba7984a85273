import { createWatched } from '../lib/watched.ts';
import { type Occurrence, occurred } from './occurrence.ts';

/**
 * A queue of cluster events for one consumer. Above `maxSize`, it drops the oldest events and
 * reports their number as `watch.missed`.
 */
export interface Backlog {
  /** Adds an event without blocking. */
  push(event: Occurrence): void;
  /**
   * Closes the queue. `items` still yields the queued events, and then throws `error` if there is
   * one.
   */
  end(error?: unknown): void;
  items(): AsyncGenerator<Occurrence, void, undefined>;
}

export function createBacklog({ maxSize, now }: { maxSize: number; now: () => number }): Backlog {
  const queue: Occurrence[] = [];
  const pushed = createWatched<void>(undefined);
  const closed = new AbortController();
  let failure: unknown;
  let missed = 0;

  function* drain(): Generator<Occurrence> {
    while (queue.length > 0) {
      const count = missed;
      missed = 0;
      if (count > 0) yield missedEvent(count, now());
      yield* queue.splice(0, 1);
    }
  }

  return {
    push: (event) => {
      if (closed.signal.aborted) return;
      queue.push(event);
      if (queue.length > maxSize) {
        queue.shift();
        missed += 1;
      }
      pushed.set();
    },
    end: (error) => {
      if (!closed.signal.aborted) failure = error;
      closed.abort();
    },
    async *items() {
      for await (const _ of pushed.changes(closed.signal)) yield* drain();
      yield* drain();
      if (failure !== undefined) throw failure;
    },
  };
}

function missedEvent(count: number, at: number): Occurrence {
  const text = `Dropped ${count} ${count === 1 ? 'event' : 'events'} because the client read too slowly.`;
  return occurred('watch.missed', { at }, text, { count: `${count}` });
}
