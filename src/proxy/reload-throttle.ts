import { type Clock, systemClock } from '../lib/clock.ts';
import { CoveyError } from '../lib/errors.ts';

/** Enforces a pause between proxy reloads, which are expensive. Supports one caller at a time. */
export interface ReloadThrottle {
  /**
   * Resolves when the next reload may start. If the pause is over, it ignores the signal, so that
   * reloads still happen while configurations replace each other faster than the pause.
   * @throws CoveyError `cancelled` if the signal aborts the wait
   */
  waitForTurn(outdated: AbortSignal): Promise<void>;
  /** Starts a pause of `ms` milliseconds. */
  pause(ms: number): void;
}

export function createReloadThrottle(clock: Clock = systemClock): ReloadThrottle {
  let pausedUntil = Number.NEGATIVE_INFINITY;
  return {
    waitForTurn: async (outdated) => {
      // A timer may fire slightly early.
      for (
        let remainingMs = pausedUntil - clock.now();
        remainingMs > 0;
        remainingMs = pausedUntil - clock.now()
      ) {
        await clock.sleep(Math.ceil(remainingMs), outdated);
        if (outdated.aborted)
          throw new CoveyError(
            'cancelled',
            'A newer proxy configuration replaced this one before it was loaded.',
            { cause: outdated.reason },
          );
      }
    },
    pause: (ms) => {
      pausedUntil = clock.now() + ms;
    },
  };
}
