import { expect, it } from 'vitest';
import { createIdleCollector } from '../../../src/peer/idle-gc.ts';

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
