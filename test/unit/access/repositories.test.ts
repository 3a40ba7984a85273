import { describe, expect, test } from 'vitest';
import { assertRepositoryPattern, isRepositoryAllowed } from '../../../src/access/repositories.ts';

const own = ['https://git.example.com/agency/*'];

describe('a pattern with its scheme', () => {
  test.each([
    'https://git.example.com/agency/shop',
    'https://git.example.com/agency/shop.git',
    'https://git.example.com/agency/shop/',
    ' https://git.example.com/agency/shop ',
    'HTTPS://Git.Example.com/agency/shop',
    'https://git.example.com:443/agency/shop',
    'https://anna:secret@git.example.com/agency/shop',
    'https://git.example.com/%61gency/shop',
    'https://git.example.com/agency/B%C3%BCcher',
  ])('has %s', (url) => expect(isRepositoryAllowed(url, own)).toBe(true));

  test.each([
    ['another owner', 'https://git.example.com/other/shop'],
    ['a way up', 'https://git.example.com/agency/../other/shop'],
    ['a way up that ends in the pattern', 'https://git.example.com/other/../agency/shop'],
    ['an escaped way up', 'https://git.example.com/agency/%2e%2e/other'],
    ['a way up in the place of the star', 'https://git.example.com/agency/..'],
    ['an escaped slash', 'https://git.example.com/agency/x%2F..%2F..%2Fother'],
    ['what is escaped twice', 'https://git.example.com/agency/%252e%252e'],
    ['what is no UTF-8', 'https://git.example.com/agency/%ff'],
    ['a folder below', 'https://git.example.com/agency/shop/more'],
    ['an empty folder', 'https://git.example.com//agency/shop'],
    ['another port', 'https://git.example.com:8443/agency/shop'],
    ['the host as a user', 'https://git.example.com@evil.example/agency/shop'],
    ['the host and path as a user', 'https://git.example.com/agency/x@evil.example/'],
    ['two users', 'https://git.example.com@evil.example@git.example.com/agency/shop'],
    ['a backslash', 'https://evil.example\\@git.example.com/agency/shop'],
    ['the host as a part', 'https://git.example.com.evil.example/agency/shop'],
    ['the host as an end', 'https://evilgit.example.com/agency/shop'],
    ['the host in a query', 'https://evil.example/?https://git.example.com/agency/shop'],
    ['a query', 'https://git.example.com/agency/shop?x=1'],
    ['a fragment', 'https://git.example.com/agency/shop#x'],
    ['a line', 'https://git.example.com/agency/shop\n--upload-pack=x'],
    ['another case of the path, which to many servers is another one', 'https://git.example.com/AGENCY/shop'],
    ['another scheme', 'http://git.example.com/agency/shop'],
    ['ssh', 'git@git.example.com:agency/shop'],
    ['a file', 'file:///srv/git/agency/shop'],
    ['a path', '/srv/git/agency/shop'],
    ['a helper of git', 'ext::sh -c id'],
    ['a long one', `https://git.example.com/agency/${'x'.repeat(1000)}`],
    ['nothing', ''],
  ])('has not %s', (_, url) => expect(isRepositoryAllowed(url, own)).toBe(false));
});

test.each([
  ['git.example.com/agency/*', 'https://git.example.com/agency/shop', true],
  ['git.example.com/agency/*', 'git@git.example.com:agency/shop.git', true],
  ['git.example.com/agency/*', 'ssh://git@git.example.com:22/agency/shop', true],
  ['git.example.com/agency/*', 'ssh://git@git.example.com:2222/agency/shop', false],
  ['git@git.example.com:agency/*', 'ssh://git@git.example.com/agency/shop', true],
  ['covey:agency-*', 'covey:agency-shop', true],
  ['covey:agency-*', 'covey:shop', false],
  ['covey:agency-*', 'https://covey/agency-shop', false],
  ['git@git.example.com:agency/*', 'https://git.example.com/agency/shop', false],
  ['git@git.example.com:agency/*', 'git@git.example.com:2222/agency/shop', false],
  ['ssh://git.example.com/agency/*', 'ssh://-oProxyCommand=id/agency/shop', false],
  ['git.example.com/**', 'https://git.example.com/a/b/c/d', true],
  ['git.example.com/*-site', 'https://git.example.com/my-site', true],
  ['git.example.com/*-site', 'https://git.example.com/my-site-2', false],
  ['*.example.com/agency/*', 'https://git.example.com/agency/shop', true],
  ['*/agency/*', 'https://evil.example:99/agency/shop', false],
  ['**', 'https://anywhere.example:99/a', true],
  ['**', 'ext::sh -c id', false],
  ['git.example.com/agency/shop', 'https://git.example.com/agency/shop.git', true],
])('%s and %s: %s', (pattern, url, allowed) => {
  assertRepositoryPattern(pattern);
  expect(isRepositoryAllowed(url, [pattern])).toBe(allowed);
});

test('no pattern allows nothing, and many stars take no time', () => {
  expect(isRepositoryAllowed('https://git.example.com/agency/shop', [])).toBe(false);
  const stars = `git.example.com/${'*a'.repeat(100)}`;
  expect(isRepositoryAllowed(`https://git.example.com/${'a'.repeat(400)}b`, [stars])).toBe(false);
}, 2_000);

test.each(['', 'git.example.com', 'https://git.example.com/../x', 'a b/c', 'file:///x', 'x/%'])(
  '"%s" is no pattern',
  (pattern) => expect(() => assertRepositoryPattern(pattern)).toThrow('is not a valid repository pattern'),
);
