import { expect, test } from 'vitest';
import { createReceiveSpace } from '../../../src/volumes/transfer/receive-space.ts';

const MIB = 1024 ** 2;

function storeWith(freeMib: number) {
  const store = { free: freeMib * MIB, size: 50_000 * MIB };
  const start = createReceiveSpace('/store', { readSpace: async () => ({ ...store }), sync: async () => {} });
  /** Receives a stream that uses `mib` while others use `otherMib`, and then frees both. */
  async function fits(volume: string, mib: number, { streamMib = mib, otherMib = 0 } = {}) {
    const check = await start(volume);
    store.free -= (mib + otherMib) * MIB;
    const [{ status }] = await Promise.allSettled([check(streamMib * MIB)]);
    store.free += (mib + otherMib) * MIB;
    return status === 'fulfilled';
  }
  return { store, fits };
}

test('a stream may use the space above the reserve', async () => {
  const { fits } = storeWith(3_000);
  expect([await fits('a', 1_900), await fits('a', 2_100)]).toEqual([true, false]);
});

test('within the reserve, only small changes and deletions are received', async () => {
  const { fits } = storeWith(900);
  expect(await fits('small', 0.5, { otherMib: 50 })).toBe(true);
  expect(await fits('deleted', 0, { streamMib: 30 })).toBe(true);
  expect(await fits('large', 5)).toBe(false);
  expect(await fits('not yet written out', 0, { streamMib: 100 })).toBe(false);
});

test('a refused volume is refused early until space is freed, and others are not', async () => {
  const { store, fits } = storeWith(3_000);
  await fits('hog', 2_100);
  expect([await fits('hog', 10), await fits('hog', 1), await fits('other', 10)]).toEqual([false, true, true]);
  store.free += 2_000 * MIB;
  expect(await fits('hog', 2_100)).toBe(true);
});
