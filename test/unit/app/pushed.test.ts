import { expect, it } from 'vitest';
import { identify } from '../../../src/app/identity.ts';
import { formatPushed, isPushedRepo, nextPushedCopyTask, parsePushed } from '../../../src/app/pushed.ts';

it.each([
  ['covey:shop', true],
  ['covey:shop-2.example_x.git', true],
  ['covey:Shop', false],
  ['covey:', false],
  ['covey:.git', false],
  ['covey:../shop', false],
  ['covey:group/shop', false], // an SSH address on a host named covey
  ['git@covey:shop', false],
  [`covey:${'a'.repeat(101)}`, false],
  ['https://covey/shop', false],
])('%s is the address of a pushed repository: %s', (repo, expected) => {
  expect(isPushedRepo(repo)).toBe(expected);
});

it('derives the name of a pushed app like any other', () => {
  expect(identify('covey:shop.git', 'master')).toMatchObject({ repoUrl: 'covey:shop', branch: 'master' });
  expect(identify('covey:shop', 'master').name).toMatch(/^shop_master\.[0-9a-f]{5}$/);
});

const DAY_MS = 24 * 3_600_000;
const pushed = { commit: 'a'.repeat(40), at: 1_000, by: 'alice', nodes: ['n3', 'n1'], wanted: ['n1', 'n2'] };

it('a pushed branch survives formatting and parsing, and an invalid value names its key', () => {
  expect(parsePushed('shop', formatPushed(pushed))).toEqual(pushed);
  expect(() => parsePushed('shop', '{"commit": "--all"}')).toThrow(
    'The Consul key covey/pushed/shop has an invalid value.',
  );
});

it.each([
  ['n1', 'keeps its copy as the master', { master: 'n1', slave: 'n2' }, 0, undefined],
  ['n2', 'fetches a copy as the replica', { master: 'n1', slave: 'n2' }, 0, { what: 'take', due: 1_000 }],
  [
    'n3',
    'keeps a spare copy until the replica has one',
    { master: 'n1', slave: 'n2' },
    2 * DAY_MS,
    undefined,
  ],
  [
    'n3',
    'deletes a spare copy after a day',
    { master: 'n1', slave: null },
    0,
    { what: 'drop', due: 1_000 + DAY_MS },
  ],
  ['n1', 'keeps its copy until the new master has one', { master: 'n4', slave: null }, 2 * DAY_MS, undefined],
  ['n2', 'fetches a copy as the intended replica', undefined, 0, { what: 'take', due: 1_000 }],
  [
    'n1',
    'schedules the deletion of a branch that is not deployed yet',
    undefined,
    0,
    { what: 'drop', due: 1_000 + DAY_MS },
  ],
  [
    'n1',
    'deletes a branch that was never deployed',
    undefined,
    2 * DAY_MS,
    { what: 'drop', due: 1_000 + DAY_MS },
  ],
  ['n2', 'does not fetch a branch that was never deployed', undefined, 2 * DAY_MS, undefined],
])('node %s %s', (node, _what, record, now, due) => {
  expect(nextPushedCopyTask(pushed, record, node, now)).toEqual(due);
});
