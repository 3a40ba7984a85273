import { expect, test } from 'vitest';
import {
  changeSettings,
  type SettingsChange,
  withDefaultDomain,
} from '../../../../src/app/settings/change.ts';

const upload = 'a'.repeat(40);
const current = changeSettings(undefined, {
  source: { upload },
  project: { path: 'deploy', files: ['compose.yaml'], profiles: ['full'] },
  addDomains: ['shop.example.com'],
  paths: [{ path: './data', use: 'data' }],
  unpublish: [5432],
});

test('an empty change keeps all settings, including unknown ones', () => {
  const settings = { ...current, variables: { version: 'v1', names: [] }, future: 1 };
  expect(changeSettings(settings, { source: null, project: null })).toEqual(settings);
});

test.each<[string, SettingsChange, object]>([
  [
    'a git source replaces an upload',
    { source: { repo: 'https://git.example.com/shop.git', branch: 'main' } },
    { source: { kind: 'git', repo: 'https://git.example.com/shop', branch: 'main' } },
  ],
  ['an empty project selects the root', { project: {} }, { path: '', files: [], profiles: [] }],
  [
    'project paths are normalized',
    { project: { path: './a//b/', files: ['./c.yml', '../base.yml'] } },
    { path: 'a/b', files: ['c.yml', '../base.yml'], profiles: [] },
  ],
  [
    'a domain replaces the one with the same address',
    { addDomains: ['SHOP.example.com=web:80'] },
    { domains: [{ host: 'shop.example.com', path: '', service: 'web', port: 80 }] },
  ],
  ['a domain is removed', { removeDomains: ['https://shop.example.com/'] }, { domains: [] }],
  [
    'a path choice replaces the earlier one',
    { paths: [{ path: './data/', use: 'cache' }] },
    { paths: [{ path: './data', use: 'cache' }] },
  ],
  ['ports are closed and opened', { unpublish: [6379, 25], publish: [5432] }, { unpublished: [25, 6379] }],
])('%s', (_, change, expected) => {
  expect(changeSettings(current, change)).toEqual({ ...current, ...expected });
});

test.each(['../files', '/srv/media', '~/media', 'db', 'web:/var/cache', '.'])(
  'the mount %s keeps its spelling',
  (path) => {
    expect(changeSettings(undefined, { paths: [{ path, use: 'data' }] }).paths).toEqual([
      { path, use: 'data' },
    ]);
  },
);

test.each<[SettingsChange, string]>([
  [{ source: { upload: 'main' } }, 'not a full commit hash'],
  [{ source: { repo: 'https://git.example.com/shop' } }, 'needs a repository URL and a branch'],
  [{ source: { repo: 'covey://apps/bank', branch: 'covey-up' } }, 'not on a git server'],
  [{ source: { repo: 'covey://apps/bank.git', branch: 'covey-up' } }, 'not on a git server'],
  [{ source: { repo: 'covey:bank', branch: 'main' } }, 'not on a git server'],
  [{ project: { path: 'a/../..' } }, 'outside the source'],
  [{ project: { path: '/etc' } }, 'outside the source'],
  [{ project: { path: 'a', files: ['../../c.yml'] } }, 'outside the source'],
  [{ project: { files: ['.git/config'] } }, 'inside .git'],
  [{ project: { files: ['./--help'] } }, 'is not valid'],
  [{ project: { files: ['a\nb'] } }, 'is not valid'],
  [{ project: { profiles: ['--all'] } }, 'not a valid profile name'],
  [{ removeDomains: ['blog.example.com'] }, 'They have shop.example.com'],
  [{ addDomains: ['a.example.com=web', 'a.example.com=api'] }, 'specified twice'],
  [{ addDomains: Array.from({ length: 100 }, (_, at) => `a${at}.example.com`) }, 'at most 100 domains'],
  [{ paths: [{ path: './data', use: 'keep' }] }, 'not a valid use'],
  [{ paths: [{ path: '', use: 'data' }] }, 'is not valid'],
  [{ unpublish: [0] }, 'not a valid port'],
  [{ unpublish: [80], publish: [80] }, 'both opened and closed'],
])('invalid change %# is rejected', (change, message) => {
  expect(() => changeSettings(current, change)).toThrow(message);
});

test('the default domain is added only to settings without a domain, and is no longer optional once it is requested', () => {
  expect(withDefaultDomain(current, 'shop.apps.example.com')).toBe(current);
  const settings = withDefaultDomain(changeSettings(undefined, {}), 'shop.apps.example.com');
  expect(settings.domains).toEqual([{ host: 'shop.apps.example.com', path: '', optional: true }]);
  expect(changeSettings(settings, { addDomains: ['shop.apps.example.com'] }).domains).toEqual([
    { host: 'shop.apps.example.com', path: '' },
  ]);
});

test('an inferred data path is stored as such, and replaces no choice', () => {
  const inferred = ['./a', './b', './c'].map((path) => ({ path, use: 'data', inferred: true }));
  const before = changeSettings(undefined, { paths: [{ path: './a', use: 'cache' }] });
  expect(changeSettings(before, { paths: [{ path: './b', use: 'release' }, ...inferred] }).paths).toEqual([
    { path: './a', use: 'cache' },
    { path: './b', use: 'release' },
    { path: './c', use: 'data', inferred: true },
  ]);
});

test('only the use "data" can be inferred', () => {
  const paths = [{ path: './a', use: 'cache', inferred: true }];
  expect(() => changeSettings(undefined, { paths })).toThrow('cannot be inferred');
});
