import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { poll } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import { createWatched } from '../lib/watched.ts';
import { applyUiProgress, type UiOperation } from './operations.ts';
import type { UiSession } from './session.ts';

/** The delay before watching the cluster again after an error. */
const WATCH_RETRY_MS = 1_000;

/** Changes within this interval are sent together, because a build produces many. */
const BATCH_INTERVAL_MS = 150;

/** The page of one operation shows as much output as peers retain. */
const FOLLOWED_OUTPUT_LINES = 1_000;

/**
 * Yields the session's operations and a counter of cluster changes. The web UI reloads its data
 * when the counter increases. A slow browser receives only the latest state.
 */
export async function* streamLiveUpdates({ call, operations: { all } }: UiSession, signal: AbortSignal) {
  const finished = new AbortController();
  const until = AbortSignal.any([signal, finished.signal]);
  const state = createWatched({ changes: 0, operations: all.get() });
  const watch = async () => {
    for await (const _ of call('Watch', {}, until))
      state.set({ ...state.get(), changes: state.get().changes + 1 });
  };
  const follow = async () => {
    for await (const operations of all.changes(until)) state.set({ ...state.get(), operations });
  };
  // The web UI's next call reports the cause of an error.
  void poll(watch, { intervalMs: WATCH_RETRY_MS, onError: () => undefined }, until);
  void follow();
  try {
    for await (const current of state.changes(until)) {
      yield current;
      await sleep(BATCH_INTERVAL_MS, until);
    }
    // Send the final state, so that the browser sees how the awaited operations finished.
    yield { ...state.get(), operations: all.get() };
  } finally {
    finished.abort();
  }
}

/**
 * Yields the progress of an operation that any user may have started. The last state has the
 * operation's error.
 */
export async function* followUiOperation(
  call: UiSession['call'],
  { app, id }: { app: string; id: string },
  signal: AbortSignal,
): AsyncGenerator<UiOperation> {
  const initial: UiOperation = { id, app, method: '', begun: 0, steps: {}, output: [], warnings: [] };
  const state = createWatched(initial);
  const finished = new AbortController();
  const read = async () => {
    for await (const progress of call('Steps', { app, id, inlineFailure: true }, signal))
      state.set(applyUiProgress(state.get(), progress as Progress, FOLLOWED_OUTPUT_LINES));
  };
  const reading = read().finally(() => finished.abort());
  reading.catch(() => undefined); // It is rethrown below, after the last state.
  for await (const current of state.changes(finished.signal)) {
    if (current !== initial) yield current;
    await sleep(BATCH_INTERVAL_MS, finished.signal);
  }
  if (state.get() !== initial) yield state.get();
  await reading;
}
