import { describe, expect, it } from 'vitest';
import { parseSwarm, swarmKeyOf } from '../../../src/app/swarm.ts';

const tcp = (backend: object) => ({
  ssh: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [backend] },
});

describe('a swarm key', () => {
  it.each<[string, object, object]>([
    [
      'domains',
      { domains: ['a.example.com', 'b.example.com'] },
      { domains: ['a.example.com', 'b.example.com'], haproxy: {} },
    ],
    [
      'haproxy',
      { haproxy: tcp({ port: '22', ct: 'test' }) },
      { domains: [], haproxy: tcp({ port: 22, ct: 'test' }) },
    ],
    [
      'an IP address as a backend',
      { haproxy: tcp({ port: 22, ct: '127.0.0.1' }) },
      { haproxy: tcp({ port: 22, ct: '127.0.0.1' }) },
    ],
    ['null for both fields', { domains: null, haproxy: null }, { domains: [], haproxy: {} }],
    ['unknown fields', { team: 'x' }, { domains: [], haproxy: {} }],
  ])('may have %s', (_, value, expected) => {
    expect(parseSwarm('k', JSON.stringify(value))).toEqual({ key: 'k', domains: [], ...expected });
  });

  it.each<[string, string, string]>([
    ['invalid JSON', '{', 'swarm/k is not valid JSON'],
    ['an empty value', '', 'swarm/k is not valid JSON'],
    ['a list as its value', '[]', 'swarm/k is invalid: value'],
    ['`domains` as a string', '{"domains": "a.example.com"}', 'swarm/k is invalid: domains'],
    [
      'an invalid domain',
      '{"domains": ["http://a.example.com"]}',
      'The domain "http://a.example.com" of swarm/k is not a valid hostname.',
    ],
    [
      'a backend without `ct`',
      JSON.stringify({ haproxy: tcp({ port: 22 }) }),
      'swarm/k: HAPROXY ssh.backends.0.ct: is required',
    ],
    [
      'an http-in backend without a condition',
      JSON.stringify({ haproxy: { 'http-in': { backends: [{ port: 80, ct: 'x' }] } } }),
      'swarm/k: HAPROXY http-in.backends.0.use_backend_option',
    ],
  ])('with %s is rejected, naming the key', (_, value, message) => {
    expect(() => parseSwarm('k', value)).toThrow(message);
  });

  it.each([
    ['swarm/k', 'k'],
    ['swarm/team/k', 'team/k'],
    ['swarm/', undefined],
    ['swarm/team/', undefined],
  ])('%s is named %s', (path, key) => {
    expect(swarmKeyOf(path)).toBe(key);
  });
});
