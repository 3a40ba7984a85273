import { createWatched } from '../../../lib/watched.ts';
import { type ClusterEvent, createClusterEvent } from './cluster-event.ts';

/**
 * A queue of cluster events for one consumer. Above `maxSize`, it drops the oldest events and
 * reports their number as `watch.missed`.
 */
export interface EventBacklog {
  /** Adds an event without blocking. */
  push(event: ClusterEvent): void;
  /**
   * Closes the queue. `items` still yields the queued events, and then throws `error` if there is
   * one.
   */
  end(error?: unknown): void;
  items(): AsyncGenerator<ClusterEvent, void, undefined>;
}

export function createEventBacklog({ maxSize, now }: { maxSize: number; now: () => number }): EventBacklog {
  const queue: ClusterEvent[] = [];
  const pushed = createWatched<void>(undefined);
  const closed = new AbortController();
  let failure: unknown;
  let missed = 0;

  function* drain(): Generator<ClusterEvent> {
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

function missedEvent(count: number, at: number): ClusterEvent {
  const text = `Dropped ${count} ${count === 1 ? 'event' : 'events'} because the client read too slowly.`;
  return createClusterEvent('watch.missed', { at }, text, { count: `${count}` });
}
