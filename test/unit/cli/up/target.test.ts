import { expect, it } from 'vitest';
import { candidateApps, placementRequestOf } from '../../../../src/cli/up/target.ts';

const pushed = (repo: string, branch: string) => ({
  name: `${repo}_${branch}.ddb14`,
  repo: `covey:${repo}`,
  branch,
  trial: null,
});
const named = { name: 'blog', repo: 'covey://apps/blog', branch: 'covey-up', trial: null };
const apps = [
  named,
  pushed('blog', 'main'),
  pushed('my_wiki', 'main'),
  pushed('shop', 'main'),
  pushed('shop', 'dev'),
];

it.each([
  ['blog', {}, ['blog']],
  ['my-wiki', {}, ['my_wiki_main.ddb14']],
  ['renamed', { repo: 'covey:my_wiki' }, ['my_wiki_main.ddb14']],
  ['shop', { branch: 'dev' }, ['shop_dev.ddb14']],
  ['shop', {}, ['shop_main.ddb14', 'shop_dev.ddb14']],
  ['shop-staging', {}, []],
  ['my', {}, []],
])('the name %s with the history %j may refer to %j', (name, history, expected) => {
  expect(candidateApps(name, history, apps).map((app) => app.name)).toEqual(expected);
});

it.each([
  [{}, { master: 'n1', slave: 'n2', noSlave: false }],
  [{ master: 'n2' }, { master: 'n2', slave: '', noSlave: false }],
  [{ slave: false as const }, { master: 'n1', slave: '', noSlave: true }],
])('the flags %j take precedence over the nodes in x-covey', (flags, expected) => {
  expect(placementRequestOf(flags, { master: 'n1', slave: 'n2' })).toEqual(expected);
});
