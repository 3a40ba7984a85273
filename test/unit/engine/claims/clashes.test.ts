import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import { refuseClashes } from '../../../../src/engine/claims/clashes.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const app = (name: string, more: Partial<AppRecord> = {}) => ({
  name,
  record: parseRecord(
    name,
    JSON.stringify({ repo_url: `https://git.example.com/x/${name}`, branch: 'm', master: 'n1', ...more }),
  ),
});
const tcp = (frontend: string, bind: string, backend = `${frontend}-ct`) => ({
  [frontend]: {
    frontend: { mode: 'tcp', bind: [bind] },
    backends: [{ port: 22, peer_port: 23, ct: backend }],
  },
});
const refusal = (work: () => void): string => {
  try {
    work();
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'conflict') return thrown.message;
    throw thrown;
  }
  return '';
};

describe('refuseClashes', () => {
  it.each<[string, Partial<AppRecord>, Partial<AppRecord>, RegExp]>([
    [
      'an address',
      { urls: 'http://a' },
      { urls: 'http://b, http://a' },
      /address http:\/\/a belongs to other/,
    ],
    ['a frontend', { haproxy: tcp('git', '*:1') }, { haproxy: tcp('git', '*:2', 'x') }, /frontend front-git/],
    ['a backend', { haproxy: tcp('g', '*:1', 'x') }, { haproxy: tcp('h', '*:2', 'x') }, /backend backend-x/],
    ['a volume', { volumes: ['shop-data'] }, { volumes: ['shop-data'] }, /volume shop-data belongs to other/],
    ['a port', { haproxy: tcp('g', '*:7') }, { haproxy: tcp('h', '127.0.0.1:7') }, /bind 7 belongs to other/],
  ])('refuses %s that another app has', (_, mine, theirs, message) => {
    expect(refusal(() => refuseClashes(app('mine', mine), [app('other', theirs)]))).toMatch(message);
  });

  it.each<[string, Partial<AppRecord>, Partial<AppRecord>]>([
    ['nothing at all', {}, {}],
    ['different addresses', { urls: 'http://a' }, { urls: 'http://b' }],
    ['the same host by another scheme', { urls: 'http://a' }, { urls: 'https://a' }],
    ['different ports', { haproxy: tcp('g', '*:7') }, { haproxy: tcp('h', '*:8') }],
  ])('lets pass %s', (_, mine, theirs) => {
    expect(refusal(() => refuseClashes(app('mine', mine), [app('other', theirs)]))).toBe('');
  });

  it('names everything that is taken at once, each with its owner', () => {
    const message = refusal(() =>
      refuseClashes(app('mine', { urls: 'http://a,http://b' }), [
        app('one', { urls: 'http://a' }),
        app('two', { urls: 'http://b' }),
      ]),
    );
    expect(message).toMatch(/^mine conflicts with another app: /);
    expect(message).toMatch(/http:\/\/a belongs to one; address http:\/\/b belongs to two/);
  });

  it('is not concerned with what others claim from each other', () => {
    const others = [app('one', { urls: 'http://a' }), app('two', { urls: 'http://a' })];
    expect(refusal(() => refuseClashes(app('mine', { urls: 'http://b' }), others))).toBe('');
  });

  it('takes no notice of another app’s broken record, only of one’s own', () => {
    const broken = { haproxy: { g: 'nonsense' } };
    expect(refusal(() => refuseClashes(app('mine'), [app('other', broken)]))).toBe('');
    expect(() => refuseClashes(app('mine', broken), [])).toThrow(/HAPROXY/);
  });
});

it('refuses names that containers of others have on the node, where no record tells of them', () => {
  const seen = (kind: 'volume' | 'container', project: string) =>
    refusal(() => refuseClashes(app('mine'), [app('other')], [{ kind, value: 'shop', project }]));
  expect(seen('volume', 'other')).toMatch(/volume shop belongs to other/);
  expect(seen('container', 'other')).toMatch(/container shop belongs to other/);
  expect(seen('container', 'byhand')).toMatch(/container shop belongs to the compose project byhand/);
  expect(seen('container', '')).toMatch(/container shop belongs to a container that was created manually/);
  // It may be a backup that somebody makes.
  expect(seen('volume', '')).toBe('');
  // What its record says goes before: it may say that the volume is shared.
  const external = [{ name: 'shop', use: 'shared' as const }];
  const other = app('other', { outside: { volumes: [], networks: [], folders: [], external } });
  const found = [{ kind: 'volume' as const, value: 'shop', project: 'other' }];
  expect(refusal(() => refuseClashes(app('mine'), [other], found))).toBe('');
});

it.each([
  ['network', { networks: ['office'] }, {}],
  [
    'volume',
    { external: [{ name: 'office', use: 'alone' as const }] },
    { external: [{ name: 'office', use: 'read' as const }] },
  ],
])('lets apps go on that share a %s already, and no new one', (kind, its, other) => {
  const none = { volumes: [], external: [], networks: [], folders: [] };
  const outside = { ...none, ...its };
  const mine = app('mine', { outside });
  const clash = (before?: AppRecord) =>
    refusal(() => refuseClashes(mine, [app('other', { outside })], [], { before, isTakeover: false }));
  expect(clash()).toContain(`${kind} office belongs to other`);
  expect(clash(app('mine', { outside: { ...none, ...other } }).record)).toContain(`${kind} office belongs`);
  expect(clash(mine.record)).toBe('');
  // A record of an older version does not tell.
  expect(clash(app('mine').record)).toBe('');
});

it('lets an app go on that writes to an external volume with one whose record is older', () => {
  const external = [{ name: 'office', use: 'alone' as const }];
  const mine = app('mine', { outside: { volumes: [], external, networks: [], folders: [] } });
  const clash = (theirs: Partial<AppRecord>, before?: AppRecord) => {
    const seen = [{ kind: 'volume' as const, value: 'office', project: 'other' }];
    return refusal(() => refuseClashes(mine, [app('other', theirs)], seen, { before, isTakeover: false }));
  };
  expect(clash({}, mine.record)).toBe('');
  expect(clash({})).toContain('volume office belongs to other');
  expect(clash({ volumes: ['office'] }, mine.record)).toBe('');
  expect(clash({ volumes: ['office'] })).toContain('volume office belongs to other');
});
