import { type BackoffRange, backoffDelay } from '../lib/retry.ts';

const DEFAULT_RANGE: BackoffRange = { first: 5_000, longest: 10 * 60_000 };

/**
 * Tracks when failed work may be retried. The delay starts short, because most causes are
 * transient, and doubles with each failure. Work whose version has changed is due immediately.
 */
export interface BackoffTracker {
  /** @param version the version of the work's input. Failures of other versions are ignored. */
  isDue(key: string, version: number): boolean;
  remainingMs(key: string, version: number): number;
  /** Records a failure and returns the delay until the next attempt, in milliseconds. */
  failed(key: string, version: number, range?: Partial<BackoffRange>): number;
  /**
   * Records a success.
   * @param cooldownMs how long the work is not due. If it is needed again that soon, it did not
   * help, and repeating it would not either.
   */
  succeeded(key: string, version: number, cooldownMs?: number): void;
}

/** @param now a monotonic clock in milliseconds, which tests replace */
export function createBackoffTracker(now: () => number = () => performance.now()): BackoffTracker {
  /** `last` is the delay after the last failure, or 0 after a success. */
  const attempts = new Map<string, { version: number; last: number; until: number }>();
  const attemptOf = (key: string, version: number) => {
    const attempt = attempts.get(key);
    return attempt?.version === version ? attempt : undefined;
  };
  const remainingMs: BackoffTracker['remainingMs'] = (key, version) =>
    Math.max(0, (attemptOf(key, version)?.until ?? 0) - now());
  return {
    remainingMs,
    isDue: (key, version) => remainingMs(key, version) === 0,
    failed: (key, version, { first = DEFAULT_RANGE.first, longest = DEFAULT_RANGE.longest } = {}) => {
      // The range may differ between calls, so the backoff continues from the previous delay.
      const last = attemptOf(key, version)?.last;
      const next = backoffDelay(last ? 2 : 1, { first: last || first, longest });
      attempts.set(key, { version, last: next, until: now() + next });
      return next;
    },
    succeeded: (key, version, cooldownMs = 0) => {
      if (cooldownMs === 0) attempts.delete(key);
      else attempts.set(key, { version, last: 0, until: now() + cooldownMs });
    },
  };
}
