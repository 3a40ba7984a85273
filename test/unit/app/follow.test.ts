import { expect, it } from 'vitest';
import { parseFollow, parseGitApiUrl, withSkippedCommit } from '../../../src/app/follow.ts';

it('accepts api.github.com only for a repository on GitHub', () => {
  const api = 'https://api.github.com';
  expect(parseGitApiUrl(api, 'git@github.com:house/shop.git')).toBe(api);
  expect(() => parseGitApiUrl(api, 'https://git.example.com/house/shop')).toThrow(
    '"https://api.github.com" is not a valid API URL for git.example.com.',
  );
});

it('parses a follow state with unknown fields, and rejects one without a user', () => {
  const first = parseFollow('shop', '{"by": "alice", "role": "admin", "more": 1}');
  expect(first).toMatchObject({ by: 'alice', asked: 0, passed: [], more: 1 });
  expect(() => parseFollow('shop', '{"role": "admin"}')).toThrow(
    'The Consul key covey/follow/shop has an invalid value.',
  );
});

it('stores the last 20 skipped commits without duplicates', () => {
  let follow = parseFollow('shop', '{"by": "alice", "role": "admin"}');
  for (const commit of ['a', 'b', 'a']) follow = withSkippedCommit(follow, commit);
  expect(follow.passed).toEqual(['b', 'a']);
  for (let at = 0; at < 40; at++) follow = withSkippedCommit(follow, `c${at}`);
  expect(follow.passed).toHaveLength(20);
  expect(follow.passed.at(-1)).toBe('c39');
});

it.each([
  ['https://api.github.com', 'ssh://git@ssh.github.com:443/team/shop.git'],
  ['https://gitlab.com/api/v4', 'ssh://git@altssh.gitlab.com:443/team/shop.git'],
  ['https://gitlab.example.com/api/v4', 'git@ssh.gitlab.example.com:team/shop.git'],
])('accepts the API %s for the SSH host of %s', (api, repo) => {
  expect(parseGitApiUrl(api, repo)).toBe(api);
});

it.each([
  ['https://example.com/api/v4', 'https://ssh.example.com/team/shop.git'],
  ['https://git.example.com/admin#', 'https://git.example.com/team/shop.git'],
  ['https://git.example.com/admin?', 'https://git.example.com/team/shop.git'],
  ['https://:password@git.example.com/api/v4', 'https://git.example.com/team/shop.git'],
])('rejects the API %s for %s', (api, repo) => {
  expect(() => parseGitApiUrl(api, repo)).toThrow('is not a valid API URL for');
});
