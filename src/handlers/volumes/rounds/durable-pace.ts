// Limits what the rounds for durable writes cost, because a site's visitors decide how many writes there are.

import { GIB } from '../../../lib/bytes.ts';
import { DAY_MS } from '../../../lib/durations.ts';
import type { RoundDemand } from './demand.ts';
import { roundCostOf } from './write-rounds.ts';

/** The rounds may cost `reserveBytes` at once, and `bytesPerDay` in the long run. */
const BUDGET = { reserveBytes: 2 * GIB, bytesPerDay: 80 * GIB };

/** A response never waits longer than this for the budget, so a large write does not suspend the promise. */
const MAX_PAUSE_MS = 4_000;

const accrualMs = (bytes: number): number => (bytes * DAY_MS) / BUDGET.bytesPerDay;

/** Returns a demand whose rounds are delayed while they exceed the budget. More writes then share each one. */
export function withinBudget(demand: RoundDemand, now: () => number = () => performance.now()): RoundDemand {
  /** For each app, when the budget will have paid for its rounds, and when the last one started. */
  const accounts = new Map<string, { paidUntil: number; startedAt: number }>();
  return {
    dueAt(group) {
      const dueAt = demand.dueAt(group);
      const account = accounts.get(group.app);
      if (account === undefined) return dueAt;
      const affordableAt = account.paidUntil - accrualMs(BUDGET.reserveBytes);
      const waitMs = Math.min(affordableAt, account.startedAt + MAX_PAUSE_MS) - now();
      return waitMs > 0 ? Math.max(dueAt, Date.now() + waitMs) : dueAt;
    },
    begin(group) {
      const [startedAt, isRequested] = [now(), demand.dueAt(group) === 0];
      const end = demand.begin(group);
      return (round) => {
        for (const [app, { paidUntil }] of accounts) if (paidUntil < startedAt) accounts.delete(app);
        const owed =
          (accounts.get(group.app)?.paidUntil ?? startedAt) +
          accrualMs(round ? roundCostOf(round, group) : 0);
        // The debt for large writes must not outlast them.
        const paidUntil = Math.min(owed, startedAt + accrualMs(BUDGET.reserveBytes) + MAX_PAUSE_MS);
        if (isRequested) accounts.set(group.app, { paidUntil, startedAt });
        return end(round);
      };
    },
  };
}
