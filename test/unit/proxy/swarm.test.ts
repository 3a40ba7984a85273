import { describe, expect, it } from 'vitest';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { type PartOrError, partsOrLastGood } from '../../../src/proxy/quarantine.ts';
import {
  assertNoPartConflicts,
  type HaproxyConfigPart,
  resolveSwarmKeys,
  withoutConflictingKeys,
} from '../../../src/proxy/swarm.ts';
import { readHaproxy } from '../../../src/render/haproxy/checks.ts';
import type { HaproxyApp } from '../../../src/render/haproxy/config.ts';

const tcp = (name: string, port: number, backend = name) => ({
  [name]: {
    frontend: { mode: 'tcp', bind: [`*:${port}`] },
    backends: [{ name: backend, port: 22, peer_port: 22, ct: 'c' }],
  },
});
const app = (
  name: string,
  more: { domains?: string[]; haproxy?: object } = {},
): [string, PartOrError<HaproxyApp>] => [
  name,
  {
    value: {
      name,
      master: 'n1',
      ip: '10.0.0.1',
      maintenance: false,
      domains: more.domains ?? [],
      haproxy: readHaproxy(more.haproxy),
    },
  },
];
/** Returns a view in which the keys were written in the given order. */
const view = (keys: Record<string, unknown>, maintenance: string[] = []): ClusterView =>
  viewOf({
    apps: [],
    maintenance: maintenance.map((name) => `maintenance/${name}`),
    members: [],
    swarm: Object.entries(keys).map(([key, value], index) => ({
      key: `swarm/${key}`,
      value: typeof value === 'string' ? value : JSON.stringify(value),
      modifyIndex: index + 1,
    })),
  });
const resolve = (
  input: ClusterView,
  apps: [string, PartOrError<HaproxyApp>][] = [],
  good = new Map<string, HaproxyConfigPart>(),
) => resolveSwarmKeys(input, new Map(apps), good);
const faults = (...input: Parameters<typeof resolve>) => Object.fromEntries(resolve(...input).faults);

describe('swarm keys', () => {
  it('become parts named swarm/<key>', () => {
    const resolved = resolve(
      view({ k: { domains: ['a.example.com'] }, 'team/l': { haproxy: tcp('x', 1) } }, ['team/l']),
    );
    expect([...resolved.parts]).toMatchObject([
      ['swarm/k', { value: { key: 'k', domains: ['a.example.com'], maintenance: false } }],
      ['swarm/team/l', { value: { key: 'team/l', maintenance: true } }],
    ]);
    expect(resolved.faults.size).toBe(0);
  });

  it.each<[string, { domains?: string[]; haproxy?: object }, object, string]>([
    [
      'a domain',
      { domains: ['A.example.com:8443'] },
      { domains: ['b.example.com', 'a.example.com'] },
      'domain a.example.com, which is already used by foo',
    ],
    [
      'a port',
      { haproxy: tcp('x', 2222) },
      { haproxy: tcp('y', 2222) },
      'port 2222, which is already used by foo',
    ],
    [
      'a backend',
      {
        haproxy: tcp('x', 1, 'same').x && {
          'http-in': {
            backends: [
              { name: 'swarm-same', use_backend_option: 'if { path /x }', port: 80, peer_port: 80, ct: 'c' },
            ],
          },
        },
      },
      {
        haproxy: {
          'http-in': {
            backends: [{ name: 'same', use_backend_option: 'if { path /y }', port: 80, ct: 'c' }],
          },
        },
      },
      'backend http-swarm-same, which is already used by foo',
    ],
  ])('lose to an app that has claimed %s', (_, mine, key, why) => {
    const input = view({ k: key, other: { domains: ['other.example.com'] } });
    expect(faults(input, [app('foo', mine)])).toEqual({ 'swarm/k': `swarm/k claims ${why}.` });
  });

  it('lose a conflict to an older key, without affecting other keys', () => {
    const input = view({
      z: { domains: ['a.example.com'], haproxy: tcp('x', 1) },
      a: { domains: ['a.example.com'], haproxy: tcp('x', 2) },
      m: {},
    });
    expect(faults(input)).toEqual({
      'swarm/a':
        'swarm/a claims backend swarm-backend-x, which is already used by swarm/z; domain a.example.com, which is already used by swarm/z; frontend swarm-front-x, which is already used by swarm/z.',
    });
  });

  it('can use the same frontend name as an app', () => {
    expect(faults(view({ k: { haproxy: tcp('x', 1) } }), [app('foo', { haproxy: tcp('x', 2) })])).toEqual({});
  });

  it('keep their last good part if they are unreadable, unless an app now claims it', () => {
    const original = resolve(view({ k: { haproxy: tcp('x', 2222) } })).parts.get('swarm/k');
    if (!original || !('value' in original)) throw new Error('the key is good');
    const good = new Map<string, HaproxyConfigPart>([['swarm/k', original.value]]);
    const broken = view({ k: '{' });
    expect(resolve(broken, [], good).good.has('swarm/k')).toBe(true);
    expect(resolve(broken, [], good).faults.get('swarm/k')).toMatch(
      /^The Consul key swarm\/k is not valid JSON/,
    );
    const taken = resolve(broken, [app('foo', { haproxy: tcp('y', 2222) })], good);
    expect(taken.good.has('swarm/k')).toBe(false);
    // The last good part keeps its claims against newer keys.
    const later = view({ k: '{', l: { haproxy: tcp('y', 2222) } });
    expect(resolve(later, [], good).faults.get('swarm/l')).toBe(
      'swarm/l claims port 2222, which is already used by swarm/k.',
    );
  });

  it('lose a last good part that conflicts with an app, even if the key no longer has that claim', () => {
    const before = resolve(view({ k: { haproxy: tcp('x', 2222) } })).parts.get('swarm/k');
    if (!before || !('value' in before)) throw new Error('the key is good');
    const good = new Map<string, HaproxyConfigPart>([['swarm/k', before.value]]);
    const moved = view({ k: { haproxy: tcp('x', 3333) } });
    expect(resolve(moved, [], good).good.has('swarm/k')).toBe(true);
    const taken = resolve(moved, [app('foo', { haproxy: tcp('y', 2222) })], good);
    expect([taken.good.has('swarm/k'), taken.faults.size]).toEqual([false, 0]);
    // The same applies to the parts that an app is validated with.
    const foo = app('foo', { haproxy: tcp('y', 2222) })[1];
    if (!('value' in foo)) throw new Error('the part is good');
    expect([...withoutConflictingKeys(new Map(good).set('foo', foo.value)).keys()]).toEqual(['foo']);
    expect([...withoutConflictingKeys(good).keys()]).toEqual(['swarm/k']);
  });

  it('lose to the last good part of an app whose record is unreadable', () => {
    const [name, part] = app('foo', { domains: ['a.example.com'] });
    if (!('value' in part)) throw new Error('the part is good');
    const input = view({ k: { domains: ['a.example.com'] } });
    expect(faults(input, [[name, { error: 'broken' }]], new Map([[name, part.value]]))).toEqual({
      'swarm/k': 'swarm/k claims domain a.example.com, which is already used by foo.',
    });
    expect(faults(input, [[name, { error: 'broken' }]])).toEqual({});
  });
});

describe('assertNoPartConflicts', () => {
  const partsOf = (...apps: ReturnType<typeof app>[]) =>
    partsOrLastGood<HaproxyConfigPart>(new Map(apps), new Map());
  const site = (name: string) => app(name, { domains: ['shared.example'] });

  it('accepts apps that share a host', () => {
    expect(() => assertNoPartConflicts(partsOf(site('a'), site('b')))).not.toThrow();
  });

  it('rejects apps that bind the same port', () => {
    const parts = partsOf(
      site('a'),
      app('b', { haproxy: tcp('b', 2222) }),
      app('c', { haproxy: tcp('c', 2222) }),
    );
    expect(() => assertNoPartConflicts(parts)).toThrow('port 2222 is claimed by b and c');
  });

  it('rejects a swarm key with the host of an app that has no HAPROXY', () => {
    const parts = partsOf(site('a')).set('swarm/k', { key: 'k', domains: ['shared.example'] });
    expect(() => assertNoPartConflicts(parts)).toThrow('shared.example is claimed by a and swarm/k');
  });
});
