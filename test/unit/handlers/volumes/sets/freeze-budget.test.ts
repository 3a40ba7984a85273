import { expect, it } from 'vitest';
import { createFreezeBudget } from '../../../../../src/handlers/volumes/sets/freeze-budget.ts';

/** Creates a set for each entry, whose attempts take the listed times. Returns the freezes of each. */
function freezesOf(sets: number[][], budget = createFreezeBudget(() => 0)): number[][] {
  return sets.map((durations) => {
    const freezes: number[] = [];
    for (const [attempt, limitMs] of budget.limitsOf('shop', true).entries()) {
      const snapshotMs = durations[attempt] ?? durations[0];
      const frozenMs = Math.min(snapshotMs, limitMs);
      budget.record('shop', { limitMs, frozenMs, snapshotMs, isLate: snapshotMs > limitMs });
      freezes.push(frozenMs);
      if (snapshotMs <= limitMs) break;
    }
    return freezes;
  });
}

it.each([
  [
    'each stall costs one brief freeze',
    [
      [9_000, 50],
      [9_000, 50],
    ],
    [
      [2_000, 50],
      [2_000, 50],
    ],
  ],
  ['a slow disk wastes only one attempt', [[5_000], [5_000], [50]], [[2_000, 5_000], [5_000], [50]]],
  [
    'a disk that is too slow for any freeze causes only one long freeze until it recovers',
    [[20_000], [20_000], [5_000], [5_000]],
    [[2_000, 10_000], [2_000], [2_000], [5_000]],
  ],
])('%s', (_, sets, freezes) => {
  expect(freezesOf(sets)).toEqual(freezes);
});

it("an operation's set gets the full limit on a disk that was too slow", () => {
  const budget = createFreezeBudget(() => 0);
  freezesOf([[20_000]], budget);
  expect(budget.limitsOf('shop', false)).toEqual([10_000]);
});

it.each([
  [[50], 0],
  [[9_000, 50], 0],
  [[5_000], 45_000],
])('after attempts of %j ms, replication rests for %i ms', (attempts, restMs) => {
  const budget = createFreezeBudget(() => 0);
  freezesOf([attempts], budget);
  expect(budget.restMs('shop')).toBe(restMs);
});
