import { expect, it } from 'vitest';
import { createLogFilter } from '../../../src/lib/log-filter.ts';

it('treats a text as new only if it differs from the previous one', () => {
  const filter = createLogFilter();
  expect(['a', 'a', 'b', 'a'].map((text) => filter.isNew(text))).toEqual([true, false, true, true]);
});

it('tracks and clears each key separately', () => {
  const filter = createLogFilter();
  expect([filter.isNew('down', 'shop'), filter.isNew('down', 'blog')]).toEqual([true, true]);
  expect([filter.clear('shop'), filter.clear('shop')]).toEqual([true, false]);
  expect([filter.isNew('down', 'shop'), filter.isNew('down', 'blog')]).toEqual([true, false]);
});
