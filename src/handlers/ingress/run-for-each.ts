import type { Watched } from '../../lib/watched.ts';

/**
 * Runs a task for each stored setting, until the signal aborts. If a setting changes or disappears,
 * its task is aborted, and finishes before a new one starts.
 * @param run must not throw
 */
export async function runForEachSetting<Setting extends { index: number }>(
  settings: Pick<Watched<readonly Setting[]>, 'changes'>,
  run: (setting: Setting, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const running = new Map<number, { stop: AbortController; finished: Promise<void> }>();
  for await (const current of settings.changes(signal)) {
    for (const [index, { stop, finished }] of running) {
      if (current.some((each) => each.index === index)) continue;
      stop.abort();
      await finished;
      running.delete(index);
    }
    for (const setting of current.filter(({ index }) => !running.has(index))) {
      const stop = new AbortController();
      running.set(setting.index, { stop, finished: run(setting, AbortSignal.any([signal, stop.signal])) });
    }
  }
  await Promise.all([...running.values()].map(({ finished }) => finished));
}
