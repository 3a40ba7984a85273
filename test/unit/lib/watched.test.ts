import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createWatched, type Watched } from '../../../src/lib/watched.ts';

const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

/**
 * Subscribes to the value, and spends `effort` event loop turns on each one. Returns the values
 * received so far and a function that unsubscribes.
 */
function subscribe(value: Watched<number>, effort = 0) {
  const controller = new AbortController();
  const seen: number[] = [];
  const finished = (async () => {
    for await (const now of value.changes(controller.signal)) {
      seen.push(now);
      for (let left = effort; left > 0; left--) await turn();
    }
  })();
  const end = async () => {
    controller.abort();
    await finished;
  };
  return { seen, end };
}

it.each<[string, { sets: (number | 'turn')[]; effort?: number; seen: number[] }]>([
  ['receives the current value immediately', { sets: [], seen: [0] }],
  ['receives the value after each change', { sets: ['turn', 1, 'turn', 2], seen: [0, 1, 2] }],
  ['is notified if the same value is set again', { sets: ['turn', 0], seen: [0, 0] }],
  ['receives only the last of several synchronous changes', { sets: ['turn', 1, 2, 3], seen: [0, 3] }],
  [
    'receives the latest change that happened while it was busy',
    { sets: ['turn', 1, 2], effort: 3, seen: [0, 2] },
  ],
])('a subscriber %s', async (_, { sets, effort = 0, seen }) => {
  const value = createWatched(0);
  const both = [subscribe(value, effort), subscribe(value, effort)];
  for (const each of sets) {
    if (each === 'turn') await turn();
    else value.set(each);
  }
  for (let turns = 0; turns < 8; turns++) await turn();
  expect(value.get()).toBe(seen.at(-1));
  for (const one of both) {
    await one.end();
    expect(one.seen).toEqual(seen);
  }
});

it('a subscriber receives values in order and always the last one, however slow it is', async () => {
  const gaps = fc.array(fc.nat({ max: 3 }), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(gaps, fc.nat({ max: 3 }), async (each, effort) => {
      const value = createWatched(0);
      const { seen, end } = subscribe(value, effort);
      for (const [index, gap] of each.entries()) {
        value.set(index + 1);
        for (let left = gap; left > 0; left--) await turn();
      }
      await value.until((now) => now === each.length || undefined, AbortSignal.timeout(5_000));
      for (let left = 2 * effort + 2; left > 0; left--) await turn();
      await end();
      expect(seen.at(-1)).toBe(each.length);
      expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    }),
    { numRuns: 60 },
  );
});

it('until resolves for each waiter, even if the matching value is replaced immediately', async () => {
  const value = createWatched('');
  const { signal } = new AbortController();
  const found = ['a', 'b'].map((letter) =>
    value.until((now) => (now.includes(letter) ? `${letter} of ${now}` : undefined), signal),
  );
  for (const next of ['xb', 'xa', '']) value.set(next);
  expect(await Promise.all(found)).toEqual(['a of xa', 'b of xb']);
  expect(await value.until((now) => now === '' || undefined, signal)).toBe(true);
});

it('an abort rejects until and finishes changes', async () => {
  const value = createWatched(0);
  const controller = new AbortController();
  const waiting = value.until(() => undefined, controller.signal);
  const following = value.changes(controller.signal);
  await following.next();
  const next = following.next();
  controller.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
  expect(await next).toEqual({ done: true, value: undefined });
  await expect(value.until(() => true, controller.signal)).rejects.toThrow('enough');
  expect(await value.changes(controller.signal).next()).toMatchObject({ done: true });
});

it('a subscriber receives the last value that was set, and then every value synchronously', () => {
  const watched = createWatched('initial');
  const [early, late]: [string[], string[]] = [[], []];
  watched.subscribe((value) => early.push(value));
  watched.set('a');
  watched.set('b');
  watched.subscribe((value) => late.push(value));
  watched.set('c');
  expect([early, late]).toEqual([
    ['a', 'b', 'c'],
    ['b', 'c'],
  ]);
});
