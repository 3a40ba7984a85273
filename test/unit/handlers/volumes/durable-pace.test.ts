import { expect, it, onTestFinished, vi } from 'vitest';
import { withinBudget } from '../../../../src/handlers/volumes/rounds/durable-pace.ts';
import { roundCostOf } from '../../../../src/handlers/volumes/rounds/write-rounds.ts';
import { GIB } from '../../../../src/lib/bytes.ts';
import { DAY_MS } from '../../../../src/lib/durations.ts';

it('keeps a day of constant writes within the budget, and delays none of the first ones', () => {
  vi.useFakeTimers({ now: DAY_MS });
  onTestFinished(() => void vi.useRealTimers());
  const [group, round] = [{ app: 'shop', volumes: ['data'] } as never, { bytes: 10_000 }];
  const demand = withinBudget({ dueAt: () => 0, begin: () => () => undefined }, Date.now);
  const waits: number[] = [];
  while (Date.now() < 2 * DAY_MS) {
    waits.push(Math.max(0, demand.dueAt(group) - Date.now()));
    vi.advanceTimersByTime(Math.ceil(waits.at(-1) ?? 0));
    const end = demand.begin(group);
    vi.advanceTimersByTime(300);
    end(round);
  }
  expect(waits.length * roundCostOf(round, group)).toBeLessThan(83 * GIB);
  expect(waits.slice(0, 200)).toEqual(Array(200).fill(0));
  expect(waits.filter((ms) => ms > 4_000)).toEqual([]);
});
