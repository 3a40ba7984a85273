// A frozen app does not even serve from its caches, so a slow disk must not keep it frozen for long.

import { FREEZE_LIMIT_MS } from '../../../docker/freezer.ts';

/** A usual freeze takes less than 100 ms. */
const BRIEF_FREEZE_MS = 2_000;

/** Replication keeps an app on a slow disk frozen for at most this share of the time. */
const MAX_FROZEN_SHARE = 0.1;

/** The timing of one attempt to create a set, in milliseconds. */
interface FreezeAttempt {
  limitMs: number;
  frozenMs: number;
  /** How long the snapshots took, including the time after a thaw. */
  snapshotMs: number;
  /** The containers were thawed at the limit. */
  isLate: boolean;
}

/** Decides from an app's last freeze how long the next may last, and when it may start. */
export interface FreezeBudget {
  /** Returns the limit of each attempt. A set that exceeds its limit is discarded, except the last. */
  limitsOf(app: string, isForReplication: boolean): number[];
  record(app: string, attempt: FreezeAttempt): void;
  /** Returns the milliseconds until replication may freeze the app again. */
  restMs(app: string): number;
  /** Like `restMs`, for a round that is neither scheduled nor awaited. It also rests after a brief freeze. */
  earlyRestMs(app: string): number;
}

export function createFreezeBudget(now: () => number = () => performance.now()): FreezeBudget {
  /** The apps whose last attempt was not brief. */
  const slow = new Map<string, { neededMs: number }>();
  const restsUntil = new Map<string, number>();
  const earlyRestMs = (app: string) => Math.max(0, (restsUntil.get(app) ?? 0) - now());
  return {
    limitsOf(app, isForReplication) {
      const neededMs = slow.get(app)?.neededMs;
      // The first attempt ends only after a stall, so the second one is usually brief.
      if (neededMs === undefined) return [BRIEF_FREEZE_MS, FREEZE_LIMIT_MS];
      // A long freeze that ends before its snapshots stops the app for nothing.
      return [neededMs > FREEZE_LIMIT_MS && isForReplication ? BRIEF_FREEZE_MS : FREEZE_LIMIT_MS];
    },

    record(app, { limitMs, frozenMs, snapshotMs, isLate }) {
      for (const [other, until] of restsUntil) if (until < now()) restsUntil.delete(other);
      restsUntil.set(app, now() + Math.min(frozenMs, limitMs) * (1 / MAX_FROZEN_SHARE - 1));
      if (!isLate && frozenMs <= BRIEF_FREEZE_MS) return void slow.delete(app);
      const neededMs = Math.max(isLate ? limitMs + 1 : frozenMs, snapshotMs);
      slow.set(app, { neededMs });
    },

    restMs: (app) => (slow.has(app) ? earlyRestMs(app) : 0),
    earlyRestMs,
  };
}
