import { expect, test } from 'vitest';
import { appChartsOf } from '../../../web/charts/app-series.ts';
import { labelledMarkers, markersOf, placeMarkers } from '../../../web/charts/markers.ts';
import { bridgeShortGaps, computeCpuPercent, toRates } from '../../../web/charts/series.ts';
import { CHART_UNITS, ticksUpTo } from '../../../web/charts/units.ts';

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

test('computes the rate of the current interval over the samples that it has', () => {
  const rates = (now: number) => toRates([null, 1_200, 600], { since: 0, intervalMs: 600_000 }, now);
  expect(rates(290_000)).toEqual([null, 2, 2]);
  expect(rates(-1_000)).toEqual([null, 2, 30]);
  expect(rates(9_000_000)).toEqual([null, 2, 1]);
});

test('bridges gaps of up to two values, but not longer ones or the ends', () => {
  const _ = null;
  expect(bridgeShortGaps([_, 0, _, 2, _, _, 3, _, _, _, 4, _])).toEqual([_, 0, 0, 2, 2, 2, 3, _, _, _, 4, _]);
});

test.each([
  ['percent', 100, '0%|50%|100%'],
  ['perSecond', 0.05, '0/s|0.02/s|0.04/s|0.06/s'],
  ['bytes', 300e6, '0 B|128 MiB|256 MiB|384 MiB'],
  ['milliseconds', 3_500_000, '0 ms|20 min|40 min|60 min'],
  ['milliseconds', 0, '0 ms|1 ms|2 ms'],
] as const)('an axis in %s up to %d has round ticks', (name, peak, ticks) => {
  const unit = CHART_UNITS[name];
  expect(ticksUpTo(peak, unit).map(unit.format).join('|')).toBe(ticks);
});

test("an app's charts start with its first data, and add nodes only for a multi-node app", () => {
  const use = (cpu: number[]) => ({ cpu, cpuHundredths: [], memoryMb: cpu, lagS: [-1, -1, -1, -1] });
  const reply = {
    since: 1_800_000,
    intervalMs: 600_000,
    sites: [],
    past: [use([-1, 5, 6, -1]), use([-1, -1, 4, 7])],
  } as never;
  const { axis, charts } = appChartsOf(reply);
  expect(axis.times).toEqual([600_000, 1_200_000, 1_800_000]);
  expect(charts.map(({ title }) => title)).toEqual(['CPU', 'Memory']);
  expect(charts[0]?.lines[0]?.values).toEqual([5, 6, 7]);
  expect(appChartsOf(reply, { isMultiNode: true }).charts[0]?.lines[0]?.values).toEqual([5, 10, 7]);
});

test('marks successful deploys, moves and rollbacks, and labels the newer of two close ones', () => {
  const deploy = {
    operation: 'deploy',
    outcome: 'done',
    fromMaster: 'n1',
    toMaster: 'n1',
    commit: 'abcdef012',
  };
  const operations = [
    { ended: -500 },
    { ended: -10, fromMaster: '' },
    { ended: 50, outcome: 'failed' },
    { ended: 60, operation: 'snapshot' },
    { ended: 90, toMaster: 'n2' },
    { ended: 100, toMaster: 'n2', takeover: true },
    { ended: 250, operation: 'rollback' },
  ].map((each) => ({ ...deploy, ...each }) as never);
  const placed = placeMarkers(markersOf(operations), [0, 100, 200]);
  expect(placed.map(({ description, position }) => [description, position])).toEqual([
    ['Deployed abcdef0', 0],
    ['Moved n1 → n2', 0.45],
    ['Failed over n1 → n2', 0.5],
    ['Rolled back abcdef0', 1],
  ]);
  expect(labelledMarkers(placed).map(({ at }) => at)).toEqual([250, 100, -10]);
});
