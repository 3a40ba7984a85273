import { expect, test } from 'vitest';
import { addDrillSample, type DrillLoadSeries } from '../../../src/workflows/drill.ts';

const empty: DrillLoadSeries = { span: 1_000, requests: [], failed: [], longest: [] };

test('requests are counted in the second in which they started, whatever order they finish in', () => {
  const samples = [
    { at: 2_100, wait: 30 },
    { at: 0, wait: 2_500.4, problem: 'no answer' },
    { at: 999, wait: 4 },
  ];
  expect(samples.reduce(addDrillSample, empty)).toEqual({
    span: 1_000,
    requests: [2, 0, 1],
    failed: [1, 0, 0],
    longest: [2_500, 0, 30],
  });
});

test('a drill of several hours has at most 240 buckets and loses no request', () => {
  let load = empty;
  for (let at = 0; at < 3 * 3_600_000; at += 1_000)
    load = addDrillSample(load, { at, wait: at / 1_000, ...(at % 5_000 === 0 && { problem: 'no' }) });
  expect(load.span).toBe(64_000);
  expect(load.requests.length).toBeLessThanOrEqual(240);
  const sum = (numbers: number[]) => numbers.reduce((all, each) => all + each, 0);
  expect([sum(load.requests), sum(load.failed)]).toEqual([10_800, 2_160]);
  expect(load.longest.at(-1)).toBe(10_799);
});
