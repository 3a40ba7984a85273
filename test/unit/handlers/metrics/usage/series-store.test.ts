import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { bucketAt, USAGE_RANGES } from '../../../../../src/handlers/metrics/usage/ranges.ts';
import { createSeriesStore } from '../../../../../src/handlers/metrics/usage/series-store.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../src/lib/durations.ts';

const START = Date.UTC(2026, 2, 1);

test('each range has the peak of each bucket, whatever the pauses between samples', async () => {
  const pause = fc.oneof(fc.nat(MINUTE_MS), fc.nat(2 * HOUR_MS), fc.nat(8 * DAY_MS));
  const property = fc.property(fc.array(fc.tuple(fc.nat(1_000), pause)), (steps) => {
    let now = START;
    const store = createSeriesStore(['other', 'cpu'], 1, () => now);
    const samples = steps.map(([cpu, pauseMs]) => {
      store.recordPeaks('n1', { other: 5_000, cpu });
      now += pauseMs;
      return { cpu, at: now - pauseMs };
    });
    for (const range of Object.values(USAGE_RANGES)) {
      const byAge = Map.groupBy(samples, ({ at }) => bucketAt(range, now) - bucketAt(range, at));
      const peaks = Array.from({ length: range.count }, (_, age) =>
        Math.max(-1, ...(byAge.get(age) ?? []).map(({ cpu }) => cpu)),
      );
      expect(store.series('n1', 'cpu', range, now)).toEqual(peaks.toReversed());
    }
  });
  await fc.assert(property);
});

test('a clock that is set back discards only the values that are now in the future', () => {
  let now = START;
  const store = createSeriesStore(['cpu'], 1, () => now);
  for (const hour of [1, 5, 2]) {
    now = START + hour * HOUR_MS;
    store.recordPeaks('n1', { cpu: hour });
  }
  expect(store.series('n1', 'cpu', USAGE_RANGES.week, now).filter((cpu) => cpu >= 0)).toEqual([1, 2]);
});
