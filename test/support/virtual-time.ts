import type { Clock } from '../../src/lib/clock.ts';

interface Timer {
  at: number;
  fire: () => void;
}

/** A clock that advances only through `runTo`. */
export interface VirtualTime extends Clock {
  /**
   * Schedules `work` for the time `moment`. If that time has passed, `work` runs before the clock
   * advances again.
   */
  at(moment: number, work: () => void): void;
  /** Advances the clock to `moment` and fires all timers that are due until then, in order. */
  runTo(moment: number): Promise<void>;
}

export function createVirtualTime(): VirtualTime {
  let now = 0;
  let timers: Timer[] = [];

  function add(at: number, fire: () => void): Timer {
    const timer = { at, fire };
    const index = timers.findLastIndex((other) => other.at <= at) + 1;
    timers.splice(index, 0, timer);
    return timer;
  }

  return {
    now: () => now,
    sleep: (ms, signal) => {
      if (signal.aborted) return Promise.resolve();
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = add(now + ms, done);
      const aborted = () => {
        timers = timers.filter((other) => other !== timer);
        done();
      };
      signal.addEventListener('abort', aborted, { once: true });
      function done() {
        signal.removeEventListener('abort', aborted);
        resolve();
      }
      return promise;
    },
    at: (moment, work) => {
      add(moment, work);
    },
    runTo: async (moment) => {
      for (;;) {
        // Let all pending promise callbacks run before the clock advances.
        await new Promise((resolve) => setImmediate(resolve));
        const next = timers[0];
        if (next === undefined || next.at > moment) break;
        timers.shift();
        now = Math.max(now, next.at);
        next.fire();
      }
      now = moment;
    },
  };
}
