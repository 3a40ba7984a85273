import { expect, it } from 'vitest';
import { readApp } from '../../../../../src/cluster/view.ts';
import { createAppUsageHistory } from '../../../../../src/handlers/metrics/usage/app-usage-history.ts';
import { USAGE_RANGES } from '../../../../../src/handlers/metrics/usage/ranges.ts';
import type { Fact } from '../../../../../src/observed/facts.ts';

const MINUTE = 60_000;

it("stores an app's peak usage, size and replica age for each ten minutes", () => {
  let [now, cpuPercent] = [0, 0];
  const history = createAppUsageHistory(
    {
      node: 'n1',
      usage: () =>
        new Map(['shop_main', 'blog'].map((app) => [app, { cpuPercent, memoryBytes: 4e6, tasks: 1 }])),
      data: () => [{ app: 'shop_main', bytes: 7e6 + now, limit: undefined }],
      view: () => ({
        apps: [readApp('shop_main', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' }), 1)],
        maintenance: new Set(),
        members: [],
      }),
      volumes: () => [
        { app: 'shop_main', replicatedTo: 'n2', replicatedAt: now - 90_000 } as Fact<'volume'>,
        { app: 'shop_main', replicatedTo: '', replicatedAt: 0 } as Fact<'volume'>,
      ],
    },
    () => now,
  );
  for ([now, cpuPercent] of [
    [0, 20],
    [5 * MINUTE, 180],
    [10 * MINUTE, 0],
  ] as const)
    history.sample();
  const [own] = history.of({ app: 'shop_main', owner: '' }, USAGE_RANGES.day, now);
  expect(own).toMatchObject({ node: 'n1' });
  expect(own?.cpu.slice(-3)).toEqual([-1, 180, 0]);
  expect(own?.memoryMb.slice(-3)).toEqual([-1, 4, 4]);
  expect(own?.diskMb.slice(-3)).toEqual([-1, 7, 8]);
  expect(own?.lagS.slice(-2)).toEqual([90, 90]);
  expect(history.of({ app: 'blog', owner: '' }, USAGE_RANGES.day, now)).toEqual([]);
});
