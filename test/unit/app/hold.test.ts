import { expect, it } from 'vitest';
import { formatHold, holdKey, parseHold } from '../../../src/app/hold.ts';

it('a hold survives formatting and parsing, and is stored under covey/hold/APP', () => {
  const hold = { node: 'n2', from: 'n1', operation: 'r', state: 'held' as const };
  expect(parseHold(formatHold(hold))).toEqual(hold);
  expect(holdKey('shop')).toBe('covey/hold/shop');
});

it.each([
  '',
  '{',
  '{"node":"n1"}',
  JSON.stringify({ node: 'n1', from: 'n1', operation: 'r', state: 'ajar' }),
])('parses an unreadable value as no hold: %s', (text) => {
  expect(parseHold(text)).toBeUndefined();
});
