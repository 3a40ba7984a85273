import { expect, it } from 'vitest';
import { identify } from '../../../src/app/identity.ts';
import { dueOf, formatPushed, isPushed, parsePushed } from '../../../src/app/pushed.ts';

it.each([
  ['covey:shop', true],
  ['covey:shop-2.example_x.git', true],
  ['covey:Shop', false],
  ['covey:', false],
  ['covey:.git', false],
  ['covey:../shop', false],
  ['covey:group/shop', false], // SSH, on a host that is named so
  ['git@covey:shop', false],
  [`covey:${'a'.repeat(101)}`, false],
  ['https://covey/shop', false],
])('what was pushed has an address of its own: %s is one: %s', (repo, is) => {
  expect(isPushed(repo)).toBe(is);
});

it('an app of it is named like any other', () => {
  expect(identify('covey:shop.git', 'master')).toMatchObject({ repoUrl: 'covey:shop', branch: 'master' });
  expect(identify('covey:shop', 'master').name).toMatch(/^shop_master\.[0-9a-f]{5}$/);
});

const DAY = 24 * 3_600_000;
const pushed = { commit: 'a'.repeat(40), at: 1_000, by: 'alice', nodes: ['n3', 'n1'], wanted: ['n1', 'n2'] };

it('is read as it was written, and what is not is named', () => {
  expect(parsePushed('shop', formatPushed(pushed))).toEqual(pushed);
  expect(() => parsePushed('shop', '{"commit": "--all"}')).toThrow(
    'The Consul key covey/pushed/shop has an invalid value.',
  );
});

it.each([
  ['n1', 'has it as master', { master: 'n1', slave: 'n2' }, 0, undefined],
  ['n2', 'lacks it as slave', { master: 'n1', slave: 'n2' }, 0, { what: 'take', due: 1_000 }],
  ['n3', 'has one too many, which the slave still needs', { master: 'n1', slave: 'n2' }, 2 * DAY, undefined],
  ['n3', 'has one too many', { master: 'n1', slave: null }, 0, { what: 'drop', due: 1_000 + DAY }],
  ['n1', 'has it, and the new master does not yet', { master: 'n4', slave: null }, 2 * DAY, undefined],
  ['n2', 'is to be slave', undefined, 0, { what: 'take', due: 1_000 }],
  ['n1', 'has what was not deployed', undefined, 0, { what: 'drop', due: 1_000 + DAY }],
  ['n1', 'has what was never deployed', undefined, 2 * DAY, { what: 'drop', due: 1_000 + DAY }],
  ['n2', 'has no part in what was never deployed', undefined, 2 * DAY, undefined],
])('%s, which %s', (node, _what, record, now, due) => {
  expect(dueOf(pushed, record, node, now)).toEqual(due);
});
