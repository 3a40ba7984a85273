import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { sleep } from '../lib/sleep.ts';
import { createWatched } from '../lib/watched.ts';
import type { Desk } from './desk.ts';
import { type Operation, told } from './operations.ts';

/** Until the cluster is watched again after an error, in milliseconds. */
const AGAIN = 1_000;

/** What changes within so many milliseconds is told together: a build says a lot. */
const TOGETHER = 150;

/**
 * The operations of these pages, and how often something has happened in the cluster: then pages
 * ask anew. Of both only the newest waits for a page that is slow.
 */
export async function* live({ ask, operations: { all } }: Desk, signal: AbortSignal) {
  const ended = new AbortController();
  const until = AbortSignal.any([signal, ended.signal]);
  const news = createWatched({ changes: 0, operations: all.get() });
  const watch = async () => {
    while (!until.aborted) {
      try {
        for await (const _ of ask('Watch', {}, until))
          news.set({ ...news.get(), changes: news.get().changes + 1 });
      } catch {} // what a page asks next says why
      await sleep(AGAIN, until);
    }
  };
  const follow = async () => {
    for await (const operations of all.changes(until)) news.set({ ...news.get(), operations });
  };
  void watch();
  void follow();
  try {
    for await (const now of news.changes(until)) {
      yield now;
      await sleep(TOGETHER, until);
    }
    // The last word: how what was waited for has ended.
    yield { ...news.get(), operations: all.get() };
  } finally {
    ended.abort();
  }
}

/**
 * An operation that somebody else may have asked for, as it gets on. Ends as the operation does,
 * also with its error.
 */
export async function* followed(
  ask: Desk['ask'],
  { app, id }: { app: string; id: string },
  signal: AbortSignal,
): AsyncGenerator<Operation> {
  let now: Operation = { id, method: '', request: {}, begun: 0, steps: {}, output: [], warnings: [] };
  for await (const progress of ask('Steps', { app, id }, signal)) {
    now = told(now, progress as Progress);
    yield now;
  }
}
