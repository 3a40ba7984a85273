import { expect, test } from 'vitest';
import { groupSnapshots } from '../../../web/data/snapshot-sets.ts';

const snapshot = (volume: string, second: number, overrides = {}) => ({
  node: 'n1',
  volume,
  name: `${volume}@${second}`,
  at: second * 1000,
  kind: 'plain',
  mark: '',
  newest: false,
  ...overrides,
});

test.each([
  ['joins volumes within a minute', [snapshot('a', 1), snapshot('b', 2)], ['a@1 b@2']],
  ['separates volumes after a minute', [snapshot('a', 1), snapshot('b', 61)], ['b@61', 'a@1']],
  ['lists a volume once per set', [snapshot('a', 1), snapshot('a', 9), snapshot('b', 9)], ['a@9 b@9', 'a@1']],
  ['prefers the nearer snapshot', [snapshot('a', 1), snapshot('b', 1), snapshot('a', 9)], ['a@9', 'a@1 b@1']],
  [
    'separates safety snapshots',
    [snapshot('a', 1), snapshot('b', 2, { kind: 'aside', mark: 'undone' })],
    ['b@2', 'a@1'],
  ],
  ['omits unfinished snapshots', [snapshot('a', 2, { kind: 'unfinished' })], []],
  ['separates removed volumes', [snapshot('a', 1), snapshot('removed', 2)], ['removed@2', 'a@1']],
  [
    'joins the copies on several nodes',
    [snapshot('a', 1), snapshot('a', 1, { node: 'n2' }), snapshot('b', 1, { node: 'n2' })],
    ['a@1 b@1'],
  ],
])('grouping snapshots %s', (_, snapshots, expected) => {
  const sets = groupSnapshots(snapshots, ['a', 'b']);
  expect(sets.map((set) => set.snapshots.map(({ name }) => name).join(' '))).toEqual(expected);
});
