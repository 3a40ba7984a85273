import { createWatched } from '../lib/watched.ts';
import { type Occurrence, occurred } from './occurrence.ts';

/** What waits until somebody takes it. More than `most` pushes out the oldest, and is told. */
export interface Backlog {
  /** Never waits. */
  push(occurrence: Occurrence): void;
  /** No more comes; what waits is still given. With an error that follows then. */
  end(error?: unknown): void;
  items(): AsyncGenerator<Occurrence, void, undefined>;
}

export function createBacklog({ most, now }: { most: number; now: () => number }): Backlog {
  const waiting: Occurrence[] = [];
  const pushed = createWatched<void>(undefined);
  const ended = new AbortController();
  let failure: unknown;
  let missed = 0;

  function* taken(): Generator<Occurrence> {
    while (waiting.length > 0) {
      const count = missed;
      missed = 0;
      if (count > 0) yield missedOf(count, now());
      yield* waiting.splice(0, 1);
    }
  }

  return {
    push: (occurrence) => {
      if (ended.signal.aborted) return;
      waiting.push(occurrence);
      if (waiting.length > most) {
        waiting.shift();
        missed += 1;
      }
      pushed.set();
    },
    end: (error) => {
      if (!ended.signal.aborted) failure = error;
      ended.abort();
    },
    async *items() {
      for await (const _ of pushed.changes(ended.signal)) yield* taken();
      yield* taken();
      if (failure !== undefined) throw failure;
    },
  };
}

function missedOf(count: number, at: number): Occurrence {
  const text = `Dropped ${count} ${count === 1 ? 'event' : 'events'} because the client read too slowly.`;
  return occurred('watch.missed', { at }, text, { count: `${count}` });
}
