import { expect, it, vi } from 'vitest';
import { changedRange, incrementalFlatMap } from '../../../src/lib/incremental.ts';

it.each([
  ['abc', 'abc', 3, '', ''],
  ['abc', 'axc', 1, 'b', 'x'],
  ['abc', 'abxc', 2, '', 'x'],
  ['abc', 'bc', 0, 'a', ''],
  ['aa', 'aaa', 2, '', 'a'],
  ['', 'ab', 0, '', 'ab'],
  ['abc', 'xbz', 0, 'abc', 'xbz'],
])(
  'changedRange of "%s" and "%s" starts at %i and replaces "%s" with "%s"',
  (before, after, start, removed, added) => {
    expect(changedRange([...before], [...after])).toEqual({
      start,
      removed: [...removed],
      added: [...added],
    });
  },
);

it('incrementalFlatMap equals flatMap for any two successive lists of up to four items', () => {
  const compute = (item: number) => Array.from({ length: item }, (_, at) => `${item}.${at}`);
  const listsOf = (length: number): number[][] =>
    length === 0 ? [[]] : listsOf(length - 1).flatMap((list) => [0, 1, 2].map((item) => [...list, item]));
  const lists = [0, 1, 2, 3, 4].flatMap(listsOf);
  const flatMap = incrementalFlatMap(compute);
  const wrong = lists
    .flatMap((before) => lists.flatMap((after) => [before, after]))
    .filter((list) => flatMap(list).join() !== list.flatMap(compute).join());
  expect(wrong).toEqual([]);
});

it('incrementalFlatMap computes only new items, even between two distant changes', () => {
  const compute = vi.fn((item: string) => [item]);
  const flatMap = incrementalFlatMap(compute);
  flatMap([...'abcde']);
  compute.mockClear();
  flatMap([...'xbcdy']);
  expect(compute.mock.calls).toEqual([['x'], ['y']]);
});

it('incrementalFlatMap returns the same array if a change does not affect the results', () => {
  const namesOf = incrementalFlatMap(({ name }: { name?: string }) => (name ? [name] : []));
  const first = namesOf([{ name: 'a' }, {}]);
  expect(namesOf([{}, {}, { name: 'a' }])).toBe(first);
  expect(first).toEqual(['a']);
});

it('incrementalFlatMap is still correct after its function has thrown', () => {
  const flatMap = incrementalFlatMap((item: string) => {
    if (item === '!') throw new Error('Invalid item.');
    return [item];
  });
  flatMap([...'abc']);
  expect(() => flatMap([...'ax!c'])).toThrow('Invalid item.');
  expect(flatMap([...'abcd'])).toEqual([...'abcd']);
});
