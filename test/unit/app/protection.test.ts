import { expect, test } from 'vitest';
import {
  assertServesSite,
  describeProtection,
  findProtectionRule,
  parseProtectedSite,
  withoutProtectedSite,
} from '../../../src/app/protection.ts';

const rulesFor = (...sites: string[]) => sites.map((site) => ({ site, id: site }));

test.each([
  ['*', '*'],
  ['Shop.Example.com', 'shop.example.com'],
  ['https://shop.example.com:8443/', 'shop.example.com'],
  ['*.example.com', '*.example.com'],
  ['shop.example.com/Admin/*', 'shop.example.com/admin'],
  ['shop.example.com/.git', 'shop.example.com/.git'],
])('the input %s names the site %s', (text, site) => {
  expect(parseProtectedSite(text)).toBe(site);
});

test.each(['a b', 'a.com/{x}', 'a.com/../b', 'a.com//b', 'a.com/%61', 'a.*.com', '/admin', 'a.com\n'])(
  'the input %j is not a valid site',
  (text) => {
    expect(() => parseProtectedSite(text)).toThrow('is not a valid site');
  },
);

test('a site must be on a host that the app serves, exactly or by a wildcard', () => {
  const domains = ['shop.com:8443', '*.shop.com'];
  for (const site of ['*', 'shop.com/a', 'a.shop.com', '*.shop.com'])
    expect(() => assertServesSite('shop', domains, site)).not.toThrow();
  expect(() => assertServesSite('shop', domains, 'a.b.shop.com')).toThrow('no site on the host a.b.shop.com');
});

test.each([
  ['other.com', '/', '*'],
  ['b.shop.com', '/', '*.shop.com'],
  ['a.shop.com', '/x', 'a.shop.com'],
  ['a.shop.com', '/admin/x', '*.shop.com/admin'],
  ['a.shop.com', '/\\%41dmin;v=1', '*.shop.com/admin'],
  ['a.shop.com', '/x/..;/admin', 'ambiguous'],
  ['a.shop.com', '/x/../y', 'a.shop.com'],
])('a request for %s%s gets the rule %s', (host, path, expected) => {
  const rule = findProtectionRule(rulesFor('*', '*.shop.com', 'a.shop.com', '*.shop.com/admin'), host, path);
  expect(typeof rule === 'object' ? rule.site : rule).toBe(expected);
});

test('removing a rule leaves the others, and a site without its own rule cannot be exempted', () => {
  const rules = rulesFor('*', 'a.com');
  expect(withoutProtectedSite('shop', rules, '*')).toEqual(rulesFor('a.com'));
  expect(withoutProtectedSite('shop', rules, 'a.com')).toEqual(rulesFor('*'));
  expect(() => withoutProtectedSite('shop', rules, 'b.com')).toThrow('all sites of shop are protected');
});

test('the description of a rule contains neither its hash nor its ID', () => {
  expect(describeProtection({ protection: [{ site: '*', id: 'id', password_hash: 'hash' }] })).toEqual([
    { site: '*', method: 'password' },
  ]);
});
