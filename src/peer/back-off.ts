import { type BackoffRange, backoffDelay } from '../lib/retry.ts';

const BOUNDS: BackoffRange = { first: 5_000, longest: 10 * 60_000 };

/**
 * When what has failed is tried again: after twice as long each time, since most of what is in the
 * way is gone in a moment. What has changed since is tried at once.
 */
export interface BackOff {
  /** @param version of what is tried: what failed before counts only as long as that stays */
  isDue(key: string, version: number): boolean;
  wait(key: string, version: number): number;
  /** Gives how long it is let be, in milliseconds. */
  failed(key: string, version: number, bounds?: Partial<BackoffRange>): number;
  /** @param rest in milliseconds: where it is needed again before, it does not help */
  succeeded(key: string, version: number, rest?: number): void;
}

/** @param now a clock in milliseconds that is never set back; changed by tests */
export function createBackOff(now: () => number = () => performance.now()): BackOff {
  /** `last` is how long it was let be after the last failure; 0: it succeeded. */
  const tries = new Map<string, { version: number; last: number; until: number }>();
  const of = (key: string, version: number) => {
    const one = tries.get(key);
    return one?.version === version ? one : undefined;
  };
  const wait: BackOff['wait'] = (key, version) => Math.max(0, (of(key, version)?.until ?? 0) - now());
  return {
    wait,
    isDue: (key, version) => wait(key, version) === 0,
    failed: (key, version, { first = BOUNDS.first, longest = BOUNDS.longest } = {}) => {
      // The range may differ between calls, so the backoff continues from the previous delay.
      const last = of(key, version)?.last;
      const next = backoffDelay(last ? 2 : 1, { first: last || first, longest });
      tries.set(key, { version, last: next, until: now() + next });
      return next;
    },
    succeeded: (key, version, rest = 0) => {
      if (rest === 0) tries.delete(key);
      else tries.set(key, { version, last: 0, until: now() + rest });
    },
  };
}
