// Decides when the writing requests of an app start a round. docs/design/data.md explains the rules.
import { DEFAULT_SET_INTERVAL_MS } from '../../../app/definition/schedules.ts';
import { DAY_MS } from '../../../lib/durations.ts';
import type { ReplicationGroup } from '../sets/members.ts';
import type { CompletedRound, RoundDemand } from './demand.ts';
import { createRoundStatistics, type RoundStatistics } from './round-statistics.ts';

export interface WriteRounds extends RoundDemand {
  /**
   * Reports that the app has finished a writing request.
   * @param options `wasAwaited`: its response has waited for a round, so only later writes can be missing
   */
  noteWrite(app: string, options?: { wasAwaited: boolean }): void;
  statisticsOf(app: string): RoundStatistics;
  /** Forgets all other apps. */
  retain(apps: ReadonlySet<string>): void;
}

interface WriteRoundDeps {
  /** The bytes per day that the rounds after writes may cost for each app. With 0, there are no such rounds. */
  budget: number;
  /** Returns the milliseconds until the app may be frozen for such a round. */
  restMs(app: string): number;
  /** Is called when a round may have become due. */
  onDue(): void;
  /** Is called after a round has changed the statistics. */
  onRound(): void;
  /** A monotonic clock, in milliseconds. */
  now?: () => number;
}

/** The metadata that BTRFS writes for each member of a set, on both nodes together, as `bench:rounds` measures it. */
export const BYTES_PER_SNAPSHOT = 2_000_000;

/** Returns the bytes that a round has written to the disks. */
export const roundCostOf = ({ bytes }: CompletedRound, { volumes }: ReplicationGroup): number =>
  bytes === 0 ? 0 : bytes + volumes.length * BYTES_PER_SNAPSHOT;

/** Writes that are closer than this belong to one burst. */
const PAUSE_MS = 1_000;

/** This share of the budget can be spent at once. The rest accrues evenly over the day. */
const RESERVE_SHARE = 0.1;

/** The times are those of `now`. */
interface AppWrites {
  /** The oldest write that no round covers, and whether it has started a burst. */
  waiting: { since: number; startsBurst: boolean; wasAwaited: boolean } | undefined;
  lastWriteAt: number;
  lastRound: { startedAt: number; cost: number };
  /** The time by which the budget has paid for the rounds so far. */
  paidUntil: number;
  statistics: RoundStatistics;
}

export function createWriteRounds(deps: WriteRoundDeps): WriteRounds {
  const { budget, now = () => performance.now() } = deps;
  const apps = new Map<string, AppWrites>();
  const accrualMs = (bytes: number) => (bytes * DAY_MS) / (budget * (1 - RESERVE_SHARE));

  function stateOf(app: string): AppWrites {
    const never = Number.NEGATIVE_INFINITY;
    const state = apps.get(app) ?? {
      waiting: undefined,
      lastWriteAt: never,
      lastRound: { startedAt: never, cost: 0 },
      paidUntil: never,
      statistics: createRoundStatistics(now),
    };
    apps.set(app, state);
    return state;
  }

  const followsWrites = ({ every }: ReplicationGroup) => budget > 0 && every === DEFAULT_SET_INTERVAL_MS;

  return {
    noteWrite(app, { wasAwaited } = { wasAwaited: false }) {
      const state = stateOf(app);
      const isFirst = state.waiting === undefined;
      const startsBurst = !wasAwaited && now() - state.lastWriteAt >= PAUSE_MS;
      state.waiting ??= { since: now(), startsBurst, wasAwaited };
      state.lastWriteAt = now();
      if (isFirst) deps.onDue();
    },

    dueAt(group) {
      const { waiting, lastWriteAt, lastRound, paidUntil } = stateOf(group.app);
      if (waiting === undefined || !followsWrites(group)) return Number.POSITIVE_INFINITY;
      const afterBurst = waiting.startsBurst ? waiting.since : lastWriteAt + PAUSE_MS;
      // A round that finds no change writes nothing, but must not repeat without a rest either.
      const atEvenPace = lastRound.startedAt + accrualMs(Math.max(lastRound.cost, BYTES_PER_SNAPSHOT));
      const affordable = paidUntil - accrualMs(budget * RESERVE_SHARE);
      const waitMs = Math.max(Math.min(afterBurst, atEvenPace), affordable) - now();
      return Date.now() + Math.max(waitMs, deps.restMs(group.app));
    },

    begin(group) {
      const state = stateOf(group.app);
      const { waiting } = state;
      const startedAt = now();
      state.waiting = undefined;
      return (round) => {
        if (round === null) {
          state.waiting = waiting ?? state.waiting;
          return;
        }
        const cost = roundCostOf(round, group);
        state.lastRound = { startedAt, cost };
        state.statistics.recordBytes(cost);
        const isEarly = waiting !== undefined && followsWrites(group);
        if (isEarly && cost > 0 && !waiting.wasAwaited) state.statistics.recordLag(now() - waiting.since);
        if (cost > 0) deps.onRound();
        if (!isEarly) return;
        // Scheduled rounds run regardless, so the debt for large ones must not outlast the load.
        const limit = startedAt + accrualMs(budget * RESERVE_SHARE) + group.every;
        state.paidUntil = Math.min(limit, Math.max(state.paidUntil, startedAt) + accrualMs(cost));
      };
    },

    statisticsOf: (app) => stateOf(app).statistics,

    retain(names) {
      for (const app of apps.keys()) if (!names.has(app)) apps.delete(app);
    },
  };
}
