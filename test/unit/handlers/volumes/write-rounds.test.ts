import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  BYTES_PER_SNAPSHOT,
  createWriteRounds,
} from '../../../../src/handlers/volumes/rounds/write-rounds.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/lib/durations.ts';

const BUDGET = 20e9;
const TICK_MS = 100;

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/** Runs the rounds as the scheduler would. Each takes no time. */
function simulate(
  isWriteAt: (time: number) => boolean,
  durationMs: number,
  { budget = BUDGET, every = 30_000, bytes = 100_000, restMs = 0 } = {},
) {
  const group = { app: 'shop', index: 1, volumes: ['db', 'files'], to: 'node2', every, isSet: true };
  const starts: number[] = [];
  const lastStart = () => starts.at(-1) ?? 0;
  const rounds = createWriteRounds({
    budget,
    restMs: () => Math.max(0, lastStart() + restMs - Date.now()),
    onDue: () => undefined,
    onRound: () => undefined,
    now: () => Date.now(),
  });
  const lags: number[] = [];
  let waitingSince: number | undefined;
  for (let time = TICK_MS; time <= durationMs; time += TICK_MS) {
    vi.setSystemTime(time);
    if (isWriteAt(time)) {
      rounds.noteWrite('shop');
      waitingSince ??= time;
    }
    if (Math.min(rounds.dueAt(group), lastStart() + every) > time) continue;
    rounds.begin(group)({ bytes: waitingSince === undefined ? 0 : bytes });
    starts.push(time);
    if (waitingSince !== undefined) lags.push(time - waitingSince);
    waitingSince = undefined;
  }
  return { rounds, group, starts, lags, spent: lags.length * (bytes + 2 * BYTES_PER_SNAPSHOT) };
}

describe('a write', () => {
  it('starts a round at once during a working day of occasional writes', () => {
    const { lags } = simulate((time) => time % 20_000 === 0, 10 * HOUR_MS);
    expect([lags.length, Math.max(...lags)]).toEqual([1_800, 0]);
  });

  it('in a burst waits until the burst has ended for a second', () => {
    expect(simulate((time) => [5_000, 5_200, 5_700].includes(time), 20_000).starts).toEqual([5_000, 6_700]);
  });

  it('waits for the rest after a freeze', () => {
    expect(simulate((time) => [9_000, 11_000].includes(time), 20_000, { restMs: 4_000 }).starts).toEqual([
      9_000, 13_000,
    ]);
  });

  it.each([[{ budget: 0 }], [{ every: 60_000 }]])('starts no round with %o', (options) => {
    expect(simulate((time) => time === 1_000, 29_000, options).starts).toEqual([]);
  });

  it('stays due after a failed round', () => {
    const { rounds, group } = simulate(() => false, 5_000);
    rounds.noteWrite('shop');
    const end = rounds.begin(group);
    expect(rounds.dueAt(group)).toBe(Number.POSITIVE_INFINITY);
    end(null);
    expect(rounds.dueAt(group)).toBe(Date.now());
  });
});

describe('an app that always writes', () => {
  it.each([200, 1_500, 4_000])('every %i ms stays within the budget, with even rounds', (intervalMs) => {
    const { spent, starts, rounds } = simulate((time) => time % intervalMs === 0, DAY_MS);
    expect(spent).toBeLessThan(BUDGET * 1.001);
    expect(spent).toBeGreaterThan(BUDGET * 0.85);
    expect(rounds.statisticsOf('shop').read().bytesPerDay / spent).toBeCloseTo(1, 1);
    const gaps = starts
      .slice(-100)
      .map((time, index, all) => time - (all[index - 1] ?? Number.NaN))
      .slice(1);
    expect(Math.max(...gaps) - Math.min(...gaps)).toBeLessThanOrEqual(2 * TICK_MS);
  });

  it('gets the scheduled rounds if they alone exceed the budget, and is fresh again soon after it stops', () => {
    const isWriteAt = (time: number) => time < HOUR_MS || time === HOUR_MS + 2 * MINUTE_MS + 700;
    const { lags } = simulate(isWriteAt, HOUR_MS + 3 * MINUTE_MS, { bytes: 500e6 });
    expect([Math.max(...lags), lags.at(-1)]).toEqual([30_000 - TICK_MS, 0]);
  });
});
