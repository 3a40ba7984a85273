import { expect, test } from 'vitest';
import { ruleForOwnCalls, rulesForRequest } from '../../../src/render/protection.ts';
import { formatSiteMarkers, parseSiteMarkers } from '../../../src/render/site-markers.ts';

/** The rules are written as markers: `+` adds to the wider rules, and `!` is public. */
function requiredAt(rules: string, host: string, path: string): string {
  const required = rulesForRequest(parseSiteMarkers(rules), host, path);
  return required === 'ambiguous' ? required : required.map(({ site }) => site).join(' ');
}

test.each([
  ['other.com', '/', '*'],
  ['b.shop.com', '/', '*.shop.com'],
  ['a.shop.com', '/x', 'a.shop.com'],
  ['a.shop.com', '/admin/x', '*.shop.com/admin'],
  ['a.shop.com', '/%41dmin;v=1', '*.shop.com/admin'],
  ['a.shop.com', '/\\admin', 'a.shop.com *.shop.com/admin'],
  ['a.shop.com', '/;a%2fb/admin', 'a.shop.com *.shop.com/admin'],
  ['a.shop.com', '/x/..;/admin', 'ambiguous'],
  ['a.shop.com', '/x/../y', 'a.shop.com'],
])('with the rules of 0.5.0, a request for %s%s must satisfy %s', (host, path, expected) => {
  expect(requiredAt('* *.shop.com a.shop.com *.shop.com/admin', host, path)).toBe(expected);
});

test.each([
  ['a.com', '/admin/x', '*/admin a.com *'],
  ['www.a.com', '/administrator', '*/admin *'],
  ['a.com', '/status', 'a.com/status'],
  ['open.com', '/', ''],
  ['open.com', '/admin', '*/admin'],
])('a request for %s%s must satisfy "%s", up to the first exception', (host, path, expected) => {
  expect(requiredAt('+* +a.com +*/admin a.com/status !open.com', host, path)).toBe(expected);
});

test.each([
  '/hook',
  '/hook/',
  '/hook/a/b.c',
  '/hook/a..b',
  '/hook/./a',
  '/hook/caf%C3%A9',
  '/hook/a%2Fb;v=1',
  '/hook//a',
])('the path %s is public', (path) => {
  expect(requiredAt('+* !*/hook', 'a.com', path)).toBe('');
});

test.each([
  ...['/hooks', '/hook-admin', '/hook.php', '/HOOK', '/%68ook', '//hook', '/hook;x', '/hook%2Fx', '/hook\\x'],
  ...['/x/../hook', '/hook/..', '/hook/../x', '/hook/%2e%2E/x', '/hook/..%2fx', '/hook/a%5c..%5c..%5cx'],
  ...['/hook/..;/x', '/hook/%252e%252e/x', '/hook/%252525252e./x', '/hook/.%09./x', '/hook/..%3f'],
  ...['/hook/%c0%ae%c0%ae/x', '/hook/%u002e%u002e/x', '/hook/%ef%bc%8e%ef%bc%8e/x'],
])('the path %s is not public, because a server could read it as another one', (path) => {
  expect(requiredAt('+* !*/hook', 'a.com', path)).toBe('*');
});

test.each([
  ['*', '*'],
  ['+* +*/admin', '*'],
  ['+* a.com', undefined],
  ['+* !*/hook', undefined],
  ['+a.com', undefined],
])('with the rules "%s", the calls of the app satisfy %s', (rules, site) => {
  expect(ruleForOwnCalls(parseSiteMarkers(rules))?.site).toBe(site);
});

test.each(['* a.com/admin|only|10.0.0.0/8,::1 b.com|also|', '+*|both|10.0.0.1 !*/Hook'])(
  'the markers "%s" are parsed without loss',
  (text) => {
    expect(formatSiteMarkers(parseSiteMarkers(text))).toBe(text);
  },
);
