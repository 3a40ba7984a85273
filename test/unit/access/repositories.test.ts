import { describe, expect, test } from 'vitest';
import { assertRepositoryPattern, isRepositoryAllowed } from '../../../src/access/repositories.ts';

const patterns = ['https://git.example.com/agency/*'];

describe('a repository pattern with a scheme', () => {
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
  ])('allows %s', (url) => expect(isRepositoryAllowed(url, patterns)).toBe(true));

  test.each([
    ['another owner', 'https://git.example.com/other/shop'],
    ['a ".." segment', 'https://git.example.com/agency/../other/shop'],
    ['a ".." segment that leads back into the pattern', 'https://git.example.com/other/../agency/shop'],
    ['an escaped ".." segment', 'https://git.example.com/agency/%2e%2e/other'],
    ['".." in place of the star', 'https://git.example.com/agency/..'],
    ['an escaped slash', 'https://git.example.com/agency/x%2F..%2F..%2Fother'],
    ['a double-escaped segment', 'https://git.example.com/agency/%252e%252e'],
    ['an escape that is not valid UTF-8', 'https://git.example.com/agency/%ff'],
    ['a deeper path', 'https://git.example.com/agency/shop/more'],
    ['an empty path segment', 'https://git.example.com//agency/shop'],
    ['another port', 'https://git.example.com:8443/agency/shop'],
    ['the allowed host as the user name', 'https://git.example.com@evil.example/agency/shop'],
    ['the allowed URL followed by "@" and another host', 'https://git.example.com/agency/x@evil.example/'],
    ['two "@" signs', 'https://git.example.com@evil.example@git.example.com/agency/shop'],
    ['a backslash', 'https://evil.example\\@git.example.com/agency/shop'],
    ['the allowed host as a prefix of another host', 'https://git.example.com.evil.example/agency/shop'],
    ['the allowed host as a suffix of another host', 'https://evilgit.example.com/agency/shop'],
    ['the allowed URL in a query', 'https://evil.example/?https://git.example.com/agency/shop'],
    ['a query', 'https://git.example.com/agency/shop?x=1'],
    ['a fragment', 'https://git.example.com/agency/shop#x'],
    ['a line break', 'https://git.example.com/agency/shop\n--upload-pack=x'],
    ['a path in another case, which many servers treat as different', 'https://git.example.com/AGENCY/shop'],
    ['another scheme', 'http://git.example.com/agency/shop'],
    ['an SSH address', 'git@git.example.com:agency/shop'],
    ['a file URL', 'file:///srv/git/agency/shop'],
    ['a local path', '/srv/git/agency/shop'],
    ['a git remote helper', 'ext::sh -c id'],
    ['an overlong URL', `https://git.example.com/agency/${'x'.repeat(1000)}`],
    ['an empty string', ''],
  ])('rejects %s', (_, url) => expect(isRepositoryAllowed(url, patterns)).toBe(false));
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
])('pattern %s matches %s: %s', (pattern, url, allowed) => {
  assertRepositoryPattern(pattern);
  expect(isRepositoryAllowed(url, [pattern])).toBe(allowed);
});

test('allows nothing without patterns, and matches many stars quickly', () => {
  expect(isRepositoryAllowed('https://git.example.com/agency/shop', [])).toBe(false);
  const stars = `git.example.com/${'*a'.repeat(100)}`;
  expect(isRepositoryAllowed(`https://git.example.com/${'a'.repeat(400)}b`, [stars])).toBe(false);
}, 2_000);

test.each(['', 'git.example.com', 'https://git.example.com/../x', 'a b/c', 'file:///x', 'x/%'])(
  'rejects "%s" as an invalid pattern',
  (pattern) => expect(() => assertRepositoryPattern(pattern)).toThrow('is not a valid repository pattern'),
);
