import { expect, test } from 'vitest';
import { findIdentity, namedAppSource } from '../../../../src/app/identity.ts';
import { appNameFrom, assertNewAppName } from '../../../../src/app/settings/name.ts';

test.each(['shop', 'a', '2048', 'my-shop', 'covey-demo', 'a'.repeat(40)])(
  '%s is a valid app name',
  (name) => {
    expect(() => assertNewAppName(name)).not.toThrow();
  },
);

test.each(['', 'Shop', '-shop', 'shop-', 'my_shop', 'a.b', 'a/b', 'shop\n', 'a'.repeat(41)])(
  '%j is not a valid app name',
  (name) => {
    expect(() => assertNewAppName(name)).toThrow('is not a valid app name');
  },
);

test.each(['covey', 'co-vey', 'cluster', 'covey-proof', 'consul'])('the app name %s is reserved', (name) => {
  expect(() => assertNewAppName(name)).toThrow('is reserved');
});

test.each([
  ['/home/anna/shop', 'shop'],
  ['/home/anna/My_Shop (copy)/', 'my-shop-copy'],
  ['/srv/.café', 'cafe'],
  ['https://git.example.com/team/my-shop.git', 'my-shop'],
  ['git@git.example.com:shop.git', 'shop'],
  [`/srv/${'a'.repeat(39)} b`, 'a'.repeat(39)],
])('the default app name for %s is %s', (source, name) => {
  expect(appNameFrom(source)).toBe(name);
});

test.each(['/', '/srv/магазин', '/srv/covey'])('%s has no default app name', (source) => {
  expect(() => appNameFrom(source)).toThrow(
    expect.objectContaining({ code: 'invalid', hint: expect.stringContaining('--name') }),
  );
});

const existing = [
  { name: 'my-shop', repoUrl: 'covey://apps/my-shop', branch: 'covey-up' },
  { name: 'blog_main.12345', repoUrl: 'https://git.example.com/blog.git', branch: 'main' },
];
const identityOf = (name: string, branch = namedAppSource(name).branch) =>
  findIdentity(namedAppSource(name).repo, branch, existing);

test.each([
  ['wiki', { name: 'wiki', project: 'wiki', repoUrl: 'covey://apps/wiki', branch: 'covey-up' }],
  ['my-shop', { name: 'my-shop', project: 'myshop', repoUrl: 'covey://apps/my-shop' }],
  ['blog_main.12345', { name: 'blog_main.12345', repoUrl: 'https://git.example.com/blog', branch: 'main' }],
])('the address of %s resolves to the app of that name', (name, identity) => {
  expect(identityOf(name)).toMatchObject(identity);
});

test.each([
  ['myshop', undefined, 'too similar to my-shop'],
  ['New_App', undefined, 'not a valid app name'],
  ['cluster', undefined, 'reserved'],
  ['wiki', 'feature', 'There is no app'],
])('the address of %s with the branch %s is rejected', (name, branch, message) => {
  expect(() => identityOf(name, branch)).toThrow(message);
});

test('another branch of a named app is a separate app', () => {
  expect(identityOf('my-shop', 'cart').name).toMatch(/^my-shop_cart\.[0-9a-f]{5}$/);
});
