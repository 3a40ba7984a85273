import { sleep } from '../../lib/sleep.ts';

export interface Measurement<T> {
  /** Returns undefined before the first result and after a failure. */
  latest(): T | undefined;
  /** Measures again. If that is slow, it returns or throws the previous outcome in the meantime. */
  refresh(): Promise<T | undefined>;
}

/**
 * Caches a measurement for a check. `btrfs` can block for seconds on a busy disk, and a check that
 * times out would report a healthy node as failed.
 */
export function createMeasurement<T>(measure: () => Promise<T>, waitMs = 3_000): Measurement<T> {
  let outcome: PromiseSettledResult<T> | undefined;
  let running: Promise<void> | undefined;
  return {
    latest: () => (outcome?.status === 'fulfilled' ? outcome.value : undefined),
    async refresh() {
      running ??= Promise.allSettled([measure()]).then(([settled]) => {
        outcome = settled;
        running = undefined;
      });
      await Promise.race([running, sleep(waitMs, undefined, { ref: false })]);
      if (outcome?.status === 'rejected') throw outcome.reason;
      return outcome?.value;
    },
  };
}
