import { expect, it, vi } from 'vitest';
import { createIdleCollector, MAX_CHECKS_BETWEEN_COLLECTIONS } from '../../../src/peer/idle-gc.ts';

it.each([
  ['collects garbage if the peer is idle and its heap has grown', { cpuMs: 100, heapBytes: 140 }, 100],
  ['does not collect garbage while the peer is busy', { cpuMs: 2_000, heapBytes: 300 }, 300],
  ['does not collect garbage if the heap has hardly grown', { cpuMs: 100, heapBytes: 105 }, 105],
  ['does not collect garbage while requests are held', { heapBytes: 300, isHolding: true }, 300],
])('%s', (_, later, expectedBytes) => {
  const state = { cpuMs: 0, heapBytes: 200, isHolding: false };
  const check = createIdleCollector(
    {
      cpuMs: () => state.cpuMs,
      heapBytes: () => state.heapBytes,
      collect: () => Object.assign(state, { heapBytes: 100 }),
    },
    () => state.isHolding,
  );
  check();
  Object.assign(state, later);
  check();
  expect(state.heapBytes).toBe(expectedBytes);
});

it('an idle peer collects garbage at intervals, even if its heap does not grow', () => {
  const collect = vi.fn();
  const check = createIdleCollector({ cpuMs: () => 0, heapBytes: () => 100, collect }, () => false);
  for (let index = 0; index <= 2 * MAX_CHECKS_BETWEEN_COLLECTIONS; index++) check();
  expect(collect).toHaveBeenCalledTimes(3);
});
