import { expect, it } from 'vitest';
import { chooseSourceSnapshots } from '../../../../src/handlers/volumes/restore-into.ts';
import { formatSnapshotName } from '../../../../src/volumes/snapshot-name.ts';

const START = Date.UTC(2026, 2, 1) * 1_000;
/** `a10` is a snapshot that replication created after 10 s, and `a10!` one of an operation. */
const nameOf = (text: string) =>
  formatSnapshotName(
    text[0] ?? '',
    START + Number.parseInt(text.slice(1), 10) * 1e6 + (text.endsWith('!') ? 7 : 0),
  );
const namesOf = (texts: string) => texts.split(' ').map(nameOf);

function choose(held: string[], overrides: object = {}) {
  const nodes = held.map((texts, index) => ({
    node: `n${index + 1}`,
    snapshots: namesOf(texts),
    unfinished: [],
  }));
  const selection = { volumes: ['a', 'b'], names: [], until: null, setVolumes: undefined, ...overrides };
  const { node, choices } = chooseSourceSnapshots(nodes, selection);
  return [node, choices.map(({ snapshot }) => snapshot.name)];
}

it.each([
  ['the state that a destroy left', ['a10 b10', 'a10 b10 a20! b21!'], {}, 'n2', 'a20! b21!'],
  ['a final state with an unchanged volume', ['a10! b10! a20!'], {}, 'n1', 'a20! b10!'],
  ['the last complete set of a replica', ['a10 b10 a20'], {}, 'n1', 'a10 b10'],
  ['the last complete set of a running app', ['a10 b10 a20!'], { setVolumes: ['a', 'b'] }, 'n1', 'a10 b10'],
  ['the newest snapshots of an app without sets', ['a10 b10 a20'], { setVolumes: [] }, 'n1', 'a20 b10'],
  ['a set before the time limit', ['a10 b10 a15 a20! b21!'], { until: START + 16e6 }, 'n1', 'a10 b10'],
  ['the first of two equal nodes', ['a10 b10', 'a10 b10'], {}, 'n1', 'a10 b10'],
  [
    'the node with the named snapshots',
    ['a20 b20', 'a10 b10'],
    { names: namesOf('a10 b10') },
    'n2',
    'a10 b10',
  ],
])('chooses %s', (_, held, overrides, node, expected) => {
  expect(choose(held, overrides)).toEqual([node, namesOf(expected)]);
});

it('does not combine the snapshots of two nodes', () => {
  expect(() => choose(['a10', 'b10'])).toThrow('No single live node has a snapshot of each of a, b.');
});
