import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  addUnconfirmedRemovals,
  LATE_REMOVAL_WINDOW_MS,
  withSpareAddresses,
} from '../../../../../src/handlers/ingress/dns/late-removals.ts';
import { parseDnsZoneState } from '../../../../../src/handlers/ingress/dns/zones.ts';

const nodesAt = (...addresses: string[]) => addresses.map((address) => ({ node: address, address }));
const ADDRESSES = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'];

test('a spare address is added only to the endangered record type, and only for a limited time', () => {
  const state = parseDnsZoneState();
  const removal = { removed: ['0:0:0:0:0:0:0:1'], remaining: nodesAt('127.0.0.2', '::2') };
  state.unconfirmed = addUnconfirmedRemovals(state.unconfirmed, removal, 0);
  const serving = nodesAt('127.0.0.1', '::1');
  expect(withSpareAddresses(serving, state, 1)).toEqual(nodesAt('127.0.0.1', '::1', '::2'));
  expect(withSpareAddresses(serving, state, LATE_REMOVAL_WINDOW_MS)).toEqual(serving);
});

test('no sequence of updates leaves a set that its unconfirmed removals would empty', async () => {
  const update = fc.record({ serving: fc.subarray(ADDRESSES, { minLength: 1 }), isConfirmed: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(update), (updates) => {
      const state = parseDnsZoneState();
      const delayed = new Set<string>();
      let zone = new Set<string>();
      for (const { serving, isConfirmed } of updates) {
        const remaining = withSpareAddresses(nodesAt(...serving), state, 0);
        const desired = new Set(remaining.map(({ address }) => address));
        const removed = [...zone].filter((address) => !desired.has(address));
        if (isConfirmed) {
          zone = desired;
          state.published = remaining;
        } else {
          zone = new Set([...zone, ...desired]);
          for (const address of removed) delayed.add(address);
          state.unconfirmed = addUnconfirmedRemovals(state.unconfirmed, { removed, remaining }, 0);
        }
        expect([...zone].filter((address) => !delayed.has(address))).not.toEqual([]);
      }
    }),
    { numRuns: 1_000 },
  );
});
