import { expect, test } from 'vitest';
import { computeCpuPercent, toRequestRates } from '../../../web/charts/series.ts';

test('computes CPU usage between two samples, and omits new and restarted services', () => {
  const sample = (service: string, cpuMs: number, at: number) => ({
    node: 'n1',
    service,
    cpuMs,
    at,
    memoryBytes: 1,
  });
  const before = [sample('web', 1_000, 10_000), sample('db', 9_000, 10_000)];
  const after = [sample('web', 4_000, 25_000), sample('db', 20, 25_000), sample('new', 500, 25_000)];
  expect([...computeCpuPercent(before, after)]).toEqual([['n1 web', 20]]);
  expect([...computeCpuPercent(after, after)]).toEqual([]);
});

test('computes the rate of the current interval over its elapsed time, but at least one minute', () => {
  const rates = (elapsedMs: number) => toRequestRates([-1, 1_200, 600], 1e12, 1e12 + elapsedMs);
  expect(rates(300_000)).toEqual([-1, 2, 2]);
  expect(rates(1_000)).toEqual([-1, 2, 10]);
  expect(rates(9_000_000)).toEqual([-1, 2, 1]);
});
