import { expect, it } from 'vitest';
import { changeProtectionGoal } from '../../../src/app/protection-goal.ts';

const durable = { strict: true, paths: ['/a'], except: [] };
const change = (changes: object) =>
  changeProtectionGoal(
    { protection_goal: { replica: true, failover: true, durable } },
    { failover: '', ...changes },
    false,
  );

it('durable writes stay if the failover changes, and a new mode replaces the paths', () => {
  expect(change({ failover: 'off' }).durable).toEqual(durable);
  expect(change({ durable: 'on', durableExcept: ['/search/', '/'] })).toMatchObject({
    failover: true,
    durable: { strict: false, paths: [], except: ['/search', '/'] },
  });
  expect(change({ durable: 'off' })).not.toHaveProperty('durable');
});

it.each([
  { durable: 'yes' },
  { durable: 'off', durablePaths: ['/a'] },
  ...['a', '', '/a?b', '/a/*', '/a b', '/{path}', '/a\n', `/${'a'.repeat(200)}`].map((path) => ({
    durable: 'on',
    durablePaths: [path],
  })),
  { durable: 'on', durableExcept: Array(21).fill('/a') },
])('%j is rejected', (changes) => {
  expect(() => change(changes)).toThrow(expect.objectContaining({ code: 'invalid' }));
});
