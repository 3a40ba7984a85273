import { expect, test } from 'vitest';
import type { App__Output as App } from '../../../src/generated/covey/v1/App.ts';
import { drillSitesOf } from '../../../src/workflows/drill-plan.ts';

function sitesWith(site: string, path: string | undefined) {
  const urls = ['http://plain.example.com', 'https://shop.example.com', 'https://staging.example.com'];
  return drillSitesOf({ name: 'shop', urls, protections: [{ site, method: 'password' }] } as App, path);
}

test.each([
  ['*', undefined],
  ['*.example.com', '/up'],
  ['plain.example.com', undefined],
  ['shop.example.com', undefined],
  ['shop.example.com/admin', '/Admin/users?page=2'],
  ['shop.example.com/admin', '/up/../admin'],
])('rejects a drill if %s is protected and the path is %s', (site, path) => {
  expect(() => sitesWith(site, path)).toThrow(/the site is protected, so the requests would not reach shop/);
});

test.each([
  ['staging.example.com', undefined],
  ['shop.example.com/admin', undefined],
  ['shop.example.com/admin', '/up?next=/../admin'],
])('allows a drill if only %s is protected and the path is %s', (site, path) => {
  expect(sitesWith(site, path).map(({ host }) => host)).toEqual(['plain.example.com', 'shop.example.com']);
});
