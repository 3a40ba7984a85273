import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { checkClaimConflicts } from '../../../../src/engine/claims/conflicts.ts';
import { failoverClaimContext } from '../../../../src/handlers/apps/deploy/failover.ts';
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
const conflictMessage = (work: () => void): string => {
  try {
    work();
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'conflict') return thrown.message;
    throw thrown;
  }
  return '';
};

describe('checkClaimConflicts', () => {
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
  ])('rejects %s that another app has', (_, mine, theirs, message) => {
    expect(conflictMessage(() => checkClaimConflicts(app('mine', mine), [app('other', theirs)]))).toMatch(
      message,
    );
  });

  it.each<[string, Partial<AppRecord>, Partial<AppRecord>]>([
    ['apps without claims', {}, {}],
    ['different addresses', { urls: 'http://a' }, { urls: 'http://b' }],
    ['the same host with another scheme', { urls: 'http://a' }, { urls: 'https://a' }],
    ['different ports', { haproxy: tcp('g', '*:7') }, { haproxy: tcp('h', '*:8') }],
  ])('accepts %s', (_, mine, theirs) => {
    expect(conflictMessage(() => checkClaimConflicts(app('mine', mine), [app('other', theirs)]))).toBe('');
  });

  it('lists all conflicts in one error, each with its owner', () => {
    const message = conflictMessage(() =>
      checkClaimConflicts(app('mine', { urls: 'http://a,http://b' }), [
        app('one', { urls: 'http://a' }),
        app('two', { urls: 'http://b' }),
      ]),
    );
    expect(message).toMatch(/^mine conflicts with another app: /);
    expect(message).toMatch(/http:\/\/a belongs to one; address http:\/\/b belongs to two/);
  });

  it('ignores conflicts between other apps', () => {
    const others = [app('one', { urls: 'http://a' }), app('two', { urls: 'http://a' })];
    expect(conflictMessage(() => checkClaimConflicts(app('mine', { urls: 'http://b' }), others))).toBe('');
  });

  it("ignores a broken record of another app, but rejects the app's own", () => {
    const broken = { haproxy: { g: 'nonsense' } };
    expect(conflictMessage(() => checkClaimConflicts(app('mine'), [app('other', broken)]))).toBe('');
    expect(() => checkClaimConflicts(app('mine', broken), [])).toThrow(/HAPROXY/);
  });
});

it('rejects names that other containers on the node use, even if no record lists them', () => {
  const seen = (kind: 'volume' | 'container', project: string) =>
    conflictMessage(() =>
      checkClaimConflicts(app('mine'), [app('other')], [{ kind, value: 'shop', project }]),
    );
  expect(seen('volume', 'other')).toMatch(/volume shop belongs to other/);
  expect(seen('container', 'other')).toMatch(/container shop belongs to other/);
  expect(seen('container', 'byhand')).toMatch(/container shop belongs to the compose project byhand/);
  expect(seen('container', '')).toMatch(/container shop belongs to a container that was created manually/);
  // A user may be making a manual backup.
  expect(seen('volume', '')).toBe('');
  // The other app's record takes precedence, because it may declare the volume as shared.
  const external = [{ name: 'shop', use: 'shared' as const }];
  const other = app('other', { outside: { volumes: [], networks: [], folders: [], external } });
  const found = [{ kind: 'volume' as const, value: 'shop', project: 'other' }];
  expect(conflictMessage(() => checkClaimConflicts(app('mine'), [other], found))).toBe('');
});

it.each([
  ['network', { networks: ['office'] }, {}],
  [
    'volume',
    { external: [{ name: 'office', use: 'alone' as const }] },
    { external: [{ name: 'office', use: 'read' as const }] },
  ],
])('lets apps keep sharing a %s, but rejects a newly shared one', (kind, claims, other) => {
  const none = { volumes: [], external: [], networks: [], folders: [] };
  const outside = { ...none, ...claims };
  const mine = app('mine', { outside });
  const conflict = (before?: AppRecord) =>
    conflictMessage(() => checkClaimConflicts(mine, [app('other', { outside })], [], { before }));
  expect(conflict()).toContain(`${kind} office belongs to other`);
  expect(conflict(app('mine', { outside: { ...none, ...other } }).record)).toContain(
    `${kind} office belongs`,
  );
  expect(conflict(mine.record)).toBe('');
  // A record from an older version does not list these claims.
  expect(conflict(app('mine').record)).toBe('');
});

it('lets an app keep writing to an external volume that an app with an older record also uses', () => {
  const external = [{ name: 'office', use: 'alone' as const }];
  const mine = app('mine', { outside: { volumes: [], external, networks: [], folders: [] } });
  const conflict = (theirs: Partial<AppRecord>, before?: AppRecord) => {
    const seen = [{ kind: 'volume' as const, value: 'office', project: 'other' }];
    return conflictMessage(() => checkClaimConflicts(mine, [app('other', theirs)], seen, { before }));
  };
  expect(conflict({}, mine.record)).toBe('');
  expect(conflict({})).toContain('volume office belongs to other');
  expect(conflict({ volumes: ['office'] }, mine.record)).toBe('');
  expect(conflict({ volumes: ['office'] })).toContain('volume office belongs to other');
});

describe('the name of a new app', () => {
  const outside = { volumes: [], external: [], networks: [], folders: [] };
  const immich = app('immich', { settings: appSettingsSchema.parse({}), volumes: ['immich_db'] });
  const older = (fields: Partial<AppRecord>) => [app('photos_m.12345', { master: 'n2', ...fields })];
  const reading = (name: string) => older({ outside: { ...outside, external: [{ name, use: 'read' }] } });

  it.each([
    ['container immich_server', older({ ct: { server: 'immich_server' } })],
    ['volume immich_db', older({ volumes: ['immich_db'] })],
    ['volume immich-cache', older({ outside: { ...outside, volumes: ['immich-cache'] } })],
    ['volume immich_photos', reading('immich_photos')],
    ['network immich_net', older({ outside: { ...outside, networks: ['immich_net'] } })],
  ])('is rejected if an app on any node has the %s', (name, others) => {
    expect(() => checkClaimConflicts(immich, others)).toThrow(
      expect.objectContaining({
        message: expect.stringContaining(`${name} of photos_m.12345`),
        hint: expect.stringContaining('--name'),
      }),
    );
  });

  it('is accepted if other names only resemble it, or another app reads a volume that it restores', () => {
    expect(checkClaimConflicts(immich, older({ ct: { a: 'immich', b: 'immich2_server' } }))).toEqual([]);
    expect(checkClaimConflicts(immich, reading('immich_db'))).toEqual([]);
  });

  it('is not checked again when the app exists', () => {
    const context = failoverClaimContext(immich.record);
    expect(checkClaimConflicts(immich, older({ ct: { server: 'immich_server' } }), [], context)).toEqual([]);
  });
});
