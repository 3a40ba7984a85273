import { expect, test } from 'vitest';
import { findSharedHosts, siteHosts } from '../../../src/app/shared-hosts.ts';

const app = (name: string, ...domains: string[]) => ({ name, record: { master: 'node1', domains } });

test('siteHosts normalizes the domains of a record once, and those of its next version again', () => {
  const shop = app('shop', 'Shop.example:8443', 'shop.example', '');
  expect(siteHosts(shop)).toEqual(['shop.example']);
  expect(siteHosts(shop)).toBe(siteHosts(shop));
  expect(siteHosts(app('shop', 'new.example'))).toEqual(['new.example']);
});

test('findSharedHosts returns only the hosts of several apps, in the order of their first app', () => {
  const [one, two, three] = [app('one', 'b', 'a', 'own'), app('two', 'A:80'), app('three', 'a', 'b')];
  expect(findSharedHosts([one, two, three])).toEqual([
    ['b', [one, three]],
    ['a', [one, two, three]],
  ]);
});
