import fc from 'fast-check';
import { expect, it } from 'vitest';
import { createWatched, type Watched } from '../../../src/lib/watched.ts';

const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

/** Follows the value, with so many turns of work on each; what it has seen so far, and its end. */
function follow(value: Watched<number>, effort = 0) {
  const over = new AbortController();
  const seen: number[] = [];
  const ended = (async () => {
    for await (const now of value.changes(over.signal)) {
      seen.push(now);
      for (let left = effort; left > 0; left--) await turn();
    }
  })();
  const end = async () => {
    over.abort();
    await ended;
  };
  return { seen, end };
}

it.each<[string, { sets: (number | 'turn')[]; effort?: number; seen: number[] }]>([
  ['is given at once', { sets: [], seen: [0] }],
  ['is given after each change', { sets: ['turn', 1, 'turn', 2], seen: [0, 1, 2] }],
  ['counts as changed where it is set to the same', { sets: ['turn', 0], seen: [0, 0] }],
  ['is the newest alone of changes that come at once', { sets: ['turn', 1, 2, 3], seen: [0, 3] }],
  ['is not missed by who works on the last one', { sets: ['turn', 1, 2], effort: 3, seen: [0, 2] }],
])('a value %s', async (_, { sets, effort = 0, seen }) => {
  const value = createWatched(0);
  const both = [follow(value, effort), follow(value, effort)];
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

it('whoever follows a value ends with the newest, in order, however long he works on each', async () => {
  const gaps = fc.array(fc.nat({ max: 3 }), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.asyncProperty(gaps, fc.nat({ max: 3 }), async (each, effort) => {
      const value = createWatched(0);
      const { seen, end } = follow(value, effort);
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

it('several wait until something is found in a value, also where it is gone again at once', async () => {
  const value = createWatched('');
  const { signal } = new AbortController();
  const found = ['a', 'b'].map((wanted) =>
    value.until((now) => (now.includes(wanted) ? `${wanted} of ${now}` : undefined), signal),
  );
  for (const next of ['xb', 'xa', '']) value.set(next);
  expect(await Promise.all(found)).toEqual(['a of xa', 'b of xb']);
  expect(await value.until((now) => now === '' || undefined, signal)).toBe(true);
});

it('is waited for and followed no longer than the signal says', async () => {
  const value = createWatched(0);
  const over = new AbortController();
  const waiting = value.until(() => undefined, over.signal);
  const following = value.changes(over.signal);
  await following.next();
  const next = following.next();
  over.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
  expect(await next).toEqual({ done: true, value: undefined });
  await expect(value.until(() => true, over.signal)).rejects.toThrow('enough');
  expect(await value.changes(over.signal).next()).toMatchObject({ done: true });
});
