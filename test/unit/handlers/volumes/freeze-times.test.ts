import { Registry } from 'prom-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createFreezeTimes } from '../../../../src/handlers/volumes/sets/freeze-times.ts';

const { signal } = new AbortController();

function freezes(durationsMs: readonly number[], runsHere = true) {
  const registry = new Registry();
  const times = createFreezeTimes(registry, () => runsHere);
  for (const ms of durationsMs) times.record('shop', ms);
  return { registry, reported: async () => (await times.check.run(signal)).apps ?? [] };
}

it.each([
  ['short freezes', [80, 900, 1_000], false],
  ['a single long freeze', [80, 9_000, 80], false],
  ['two long freezes', [9_000, 9_000], true],
  ['long freezes that alternate with short ones', [3_000, 80, 3_000, 80], true],
  ['long freezes followed by three short ones', [9_000, 9_000, 80, 80, 80], false],
])('%s: %j is a problem: %s', async (_, durations, isProblem) => {
  const expected = isProblem ? [{ app: 'shop', reason: 'freeze-long', state: 'error' }] : [];
  expect(await freezes(durations).reported()).toMatchObject(expected);
});

it('the problem ends if the app is not frozen again for 15 minutes', async () => {
  const { reported } = freezes([9_000, 9_000]);
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 15 * 60_000 + 1);
  onTestFinished(() => clock.mockRestore());
  expect(await reported()).toEqual([]);
});

it('the metric has the frozen seconds of an app until the app has left the node', async () => {
  const { registry, reported } = freezes([2_000, 2_500], false);
  expect(await registry.metrics()).toContain('covey_freeze_duration_seconds_sum{app="shop"} 4.5');
  expect(await reported()).toEqual([]);
  expect(await registry.metrics()).not.toContain('shop');
});
