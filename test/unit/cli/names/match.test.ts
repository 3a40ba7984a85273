import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { identify } from '../../../../src/app/identity.ts';
import { matchName, matchPrefix, type NamedApp, shortestNames } from '../../../../src/cli/names/match.ts';

const shop = { name: 'shop_master.ddb14', repo: 'https://h/shop' };
const staging = { name: 'shop_staging.ddb14', repo: 'https://h/shop' };
const preview = { name: 'shop_cart.ddb14', repo: 'https://h/shop', trial: { of: shop.name } };
const admin = { name: 'shop_admin_main.11111', repo: 'https://h/Shop_Admin.git' };
const site = { name: 'example.com_v1.2.22222', repo: 'covey:example.com' };
const removed = { name: admin.name };

it.each<[string, NamedApp[], NamedApp[]]>([
  ['shop', [shop, admin], [shop]],
  ['shop_admin', [shop, admin], [admin]],
  ['shop_master', [shop, staging], [shop]],
  [shop.name, [shop, staging], [shop]],
  ['shop', [shop, staging], [shop, staging]],
  ['shop', [preview, shop], [shop]],
  ['shop', [preview], []],
  ['shop_cart', [preview, shop], [preview]],
  ['shop', [admin], []],
  ['sho', [shop], []],
  ['example.com', [site], [site]],
  ['example', [site], []],
  ['example.com_v1', [site], []],
  ['shop_admin', [removed], [removed]],
])('matchName finds the apps with the short name %s: case %#', (typed, apps, expected) => {
  expect(matchName(typed, apps)).toEqual(expected.map(({ name }) => name));
});

it.each([
  ['sho', 'any', [shop.name]],
  ['shop_c', 'any', [preview.name]],
  ['sho', 'word', []],
  ['example', 'word', [site.name]],
  ['example', 'none', []],
] as const)('the prefix %s with the rule "%s" matches %j', (typed, rule, expected) => {
  expect(matchPrefix(typed, [preview, shop, site], rule)).toEqual(expected);
});

it.each<[NamedApp[], string[]]>([
  [
    [shop, preview, admin],
    ['shop', 'shop_cart', 'shop_admin'],
  ],
  [
    [shop, staging],
    ['shop_master', 'shop_staging'],
  ],
  [
    [shop, { name: 'shop_master.99999' }],
    [shop.name, 'shop_master.99999'],
  ],
  [
    [shop, { name: 'shop' }],
    ['shop_master', 'shop'],
  ],
  [[removed], ['shop_admin_main']],
])('shortestNames returns the shortest unique names: case %#', (apps, expected) => {
  expect([...shortestNames(apps).values()]).toEqual(expected);
});

it('the shortest name of an app always resolves to that app alone', async () => {
  const word = fc.constantFrom('a', 'b', 'a_b', 'a.b', 'b_a', 'a.12345');
  const app = fc
    .tuple(fc.constantFrom('x', 'y'), word, word, fc.boolean())
    .map(([group, name, branch, isPreview]) => {
      const repo = `https://h/${group}/${name}`;
      return { name: identify(repo, branch).name, repo, trial: isPreview ? { of: 'other' } : null };
    });
  await fc.assert(
    fc.property(fc.uniqueArray(app, { selector: ({ name }) => name }), (apps) => {
      for (const [name, short] of shortestNames(apps)) expect(matchName(short, apps)).toEqual([name]);
    }),
  );
});

it('prefers the exact name of an app to the short names and prefixes of other apps', () => {
  const apps = [{ name: 'shop' }, { name: 'shop-staging' }, { name: 'shop_master.ddb14' }];
  expect(matchName('shop', apps)).toEqual(['shop']);
  expect(shortestNames(apps).get('shop_master.ddb14')).toBe('shop_master');
  expect(matchPrefix('shop', [{ name: 'shop-staging' }], 'word')).toEqual([]);
});
