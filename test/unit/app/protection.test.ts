import { expect, test } from 'vitest';
import { assertServesSite, describeProtection, parseProtectedSite } from '../../../src/app/protection.ts';

test.each([
  ['*', '*'],
  ['Shop.Example.com', 'shop.example.com'],
  ['https://shop.example.com:8443/', 'shop.example.com'],
  ['*.example.com', '*.example.com'],
  ['/Admin/', '*/admin'],
  ['*/admin', '*/admin'],
  ['shop.example.com/Admin/*', 'shop.example.com/admin'],
  ['shop.example.com/.git', 'shop.example.com/.git'],
])('the input %s names the site %s', (text, site) => {
  expect(parseProtectedSite(text)).toBe(site);
});

test.each(['a b', 'a.com/{x}', 'a.com/../b', 'a.com//b', 'a.com/%61', 'a.*.com', '**', '//a.com', 'a.com\n'])(
  'the input %j is not a valid site',
  (text) => {
    expect(() => parseProtectedSite(text)).toThrow('is not a valid site');
  },
);

test('a site must be on a host that the app serves, exactly or by a wildcard', () => {
  const domains = ['shop.com:8443', '*.shop.com'];
  for (const site of ['*', '*/a', 'shop.com/a', 'a.shop.com', '*.shop.com'])
    expect(() => assertServesSite('shop', domains, site)).not.toThrow();
  expect(() => assertServesSite('shop', domains, 'a.b.shop.com')).toThrow('no site on the host a.b.shop.com');
});

test('a public path retains its case', () => {
  expect(parseProtectedSite('Shop.com/Hook', { isPublic: true })).toBe('shop.com/Hook');
});

test('a rule of 0.5.0 is described as an exception only if it replaces another rule', () => {
  const protection = ['a.x.com', '*.x.com/admin', 'b.com/admin'].map((site) => ({ site, id: site }));
  expect(describeProtection({ protection }).map(({ exception }) => exception)).toEqual([
    undefined,
    true,
    undefined,
  ]);
});

test('the description of a rule contains neither its hash nor its ID', () => {
  expect(describeProtection({ protection: [{ site: '*', id: 'id', password_hash: 'hash' }] })).toEqual([
    { site: '*', method: 'password' },
  ]);
});
