import { expect, it } from 'vitest';
import { createRequestAppFinder } from '../../../../src/handlers/logs/request-apps.ts';
import { HOUR_MS } from '../../../../src/lib/durations.ts';

const renamed = (name: string, from: string, hour: number) => ({
  name,
  record: { created_at: HOUR_MS, former_names: [{ name: from, until: hour * HOUR_MS }] },
});

// `store` was `shop` until hour 2, and `blog` has become `shop` at hour 4.
const findApp = createRequestAppFinder([renamed('store', 'shop', 2), renamed('shop', 'blog', 4)] as never);

it.each([
  [0.5, undefined],
  [1.5, 'store'],
  [2.01, undefined],
  [3, undefined],
  [5, 'shop'],
])('a request that was logged under shop at hour %s belongs to %s', (hour, expected) => {
  expect(findApp({ app: 'shop', time: new Date(hour * HOUR_MS).toISOString() })?.name).toBe(expected);
});
