import { expect, test } from 'vitest';
import { emptyStamp } from '../../../../../src/gossip/node-state.ts';
import { createLoadHistory } from '../../../../../src/handlers/metrics/usage/usage.ts';

const MINUTE = 60_000;
const GIB = 1024 ** 3;

/** Creates the load history of node1. `now.load` applies to both nodes, `now.reached` to node2. */
function setUp() {
  const now = { time: 0, load: 1, reached: true };
  const state = (name: string) => ({
    stamp: emptyStamp(name),
    entries: [
      {
        key: 'load',
        value: JSON.stringify({
          load: now.load,
          cpus: 4,
          memoryBytes: 8 * GIB,
          memoryAvailableBytes: 2 * GIB,
          storeBytes: 100 * GIB,
          storeFreeBytes: 90 * GIB,
          networkBytes: 2_000_000,
        }),
        version: 1,
      },
    ],
  });
  const gossip = {
    states: () => new Map(['node1', 'node2'].map((name) => [name, state(name)])),
    contacts: () => new Map([['node2', { reached: now.reached, since: 0 }]]),
  };
  const loads = createLoadHistory({ node: 'node1', ...gossip } as never, () => now.time);
  const of = (name: string) => {
    const found = loads.reply().nodes?.find((each) => each.name === name);
    return found?.cpu?.map(Number);
  };
  return { now, loads, of };
}

test('stores the peak percentage of each ten minutes', () => {
  const { now, loads, of } = setUp();
  loads.reply();
  now.load = 3;
  now.time = 9 * MINUTE;
  loads.reply();
  now.load = 1;
  now.time = 10 * MINUTE;
  expect(of('node1')?.slice(-3)).toEqual([-1, 75, 25]);
  expect(loads.reply()).toMatchObject({ since: 10 * MINUTE, nodes: [{ name: 'node1' }, { name: 'node2' }] });
  expect(loads.reply().nodes?.[0]).toMatchObject({
    memory: expect.arrayContaining([75]),
    store: expect.arrayContaining([10]),
    networkKb: expect.arrayContaining([2_000]),
  });
});

test('records nothing for an unreachable node, and drops it after a day', () => {
  const { now, of } = setUp();
  expect(of('node2')?.at(-1)).toBe(25);
  now.reached = false;
  now.time = 10 * MINUTE;
  expect(of('node2')?.slice(-2)).toEqual([25, -1]);
  now.time = 25 * 60 * MINUTE;
  expect(of('node2')).toBeUndefined();
  expect(of('node1')).toHaveLength(144);
});
