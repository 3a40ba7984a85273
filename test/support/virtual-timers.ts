import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { onTestFinished, vi } from 'vitest';
import { createVirtualTime, type VirtualTime } from './virtual-time.ts';

/**
 * Runs the `setTimeout` of `node:timers/promises`, `AbortSignal.timeout` and `performance.now` on a
 * virtual clock until the current test ends. Real timers fire late on a busy machine and up to 1 ms
 * early on an idle one, so a test cannot count or time them exactly.
 */
export function useVirtualTimers(): VirtualTime {
  const time = createVirtualTime();
  const spies = [
    vi.spyOn(performance, 'now').mockImplementation(time.now),
    vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 1, value, options) => {
      const signal = options?.signal ?? new AbortController().signal;
      await time.sleep(ms, signal);
      signal.throwIfAborted();
      return value;
    }),
    vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => {
      const timeout = new AbortController();
      time.at(time.now() + ms, () => timeout.abort(new DOMException('Timed out', 'TimeoutError')));
      return timeout.signal;
    }),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  return time;
}

/** Advances the clock by a minute, and returns the virtual time at which `work` finished. */
export async function finishTimeOf(time: VirtualTime, work: Promise<unknown>): Promise<number> {
  const [finishedAt] = await Promise.all([work.then(time.now), time.runTo(time.now() + 60_000)]);
  return finishedAt;
}
