import { expect, it } from 'vitest';
import {
  backupIntervalMs,
  excludedBackupPaths,
  parseBackupSettings,
  volumesBackedUp,
} from '../../../../src/app/definition/backup.ts';
import { parseCoveyExtension } from '../../../../src/app/settings/extension.ts';

const declaredBackup = (xCovey: unknown) => parseCoveyExtension(xCovey).extension.backup ?? undefined;

const volumes = [
  { short: 'db', full: 'shop_db', replicated: true },
  { short: 'cache', full: 'shop_cache', replicated: true },
  { short: 'tmp', full: 'shop_tmp', replicated: false },
];
const dump = { service: 'db', command: 'pg_dumpall > /dump/all.sql' };
const read = (backup: object, services = ['web', 'db'], all = volumes) =>
  parseBackupSettings(declaredBackup({ backup }), services, all);

it('parses the interval, retention, exclusions and commands', () => {
  const before = { service: 'db', command: ['pg_dumpall', '--file', '/dump/all.sql'] };
  const exclude = ['cache', 'db/logs/**/*.old'];
  const settings = { every: '6h', keep: '1d:1w', exclude, before, after: dump };
  const { backup, problems } = read(settings);
  expect(problems).toEqual([]);
  expect(backup).toEqual({
    every: '6h',
    keep: '1d:1w',
    exclude: ['shop_cache', 'shop_db/logs/**/*.old'],
    before,
    after: { service: 'db', command: ['sh', '-c', dump.command] },
  });
  const record = { volumes: ['shop_db', 'shop_cache'], backup };
  expect([volumesBackedUp(record), excludedBackupPaths(record)]).toEqual([
    ['shop_db'],
    ['shop_db/logs/**/*.old'],
  ]);
});

it('has no settings and backs up all volumes if the compose file declares none', () => {
  expect(parseBackupSettings(declaredBackup(undefined), ['web'], volumes)).toEqual({
    backup: null,
    problems: [],
  });
  expect(volumesBackedUp({ volumes: ['a'] })).toEqual(['a']);
});

it.each<[string, object, string]>([
  ['an invalid interval', { every: 'often' }, 'every: "often" is not a valid interval'],
  [
    'an interval that is too short',
    { every: '5m' },
    'every: The interval 5m is too short: use at least 10 min, or "off"',
  ],
  ['an invalid retention pattern', { keep: '1d' }, 'keep: "1d" is not a valid retention pattern'],
  [
    '`before` without a command',
    { before: { service: 'db' } },
    'before.command: must be a shell command or a list',
  ],
  ['an unknown key', { evry: '1d' }, 'Unrecognized key: "evry"'],
])('rejects %s', (_, backup, problem) => {
  expect(parseCoveyExtension({ backup }).problems).toEqual([expect.stringContaining(problem)]);
});

it.each<[string, object, string]>([
  [
    'an exclusion in an unknown volume',
    { exclude: ['cahce'] },
    'exclude: cahce: the compose file has no non-external volume cahce',
  ],
  [
    'an exclusion that leaves its volume',
    { exclude: ['db/../x'] },
    'exclude: db/../x is not a valid path in a volume',
  ],
  [
    'an exclusion with an empty path',
    { exclude: ['db/'] },
    'exclude: db/ is not a valid path in a volume (example: db/cache/tmp)',
  ],
  [
    'a command in an unknown service',
    { before: { ...dump, service: 'd' } },
    'before: the compose file has no service d',
  ],
  [
    'a command without `service` if there are several services',
    { before: { command: 'x' } },
    'before: `service` is required and must be one of web, db',
  ],
  ['`after` without `before`', { after: dump }, 'after: requires a `before` command'],
  [
    '`before` if no volume is backed up',
    { exclude: ['db', 'cache'], before: dump },
    'before: the backups include no volume of the app, so the files that the command writes would not be backed up',
  ],
])('rejects %s', (_, backup, problem) => {
  expect(read(backup).problems).toEqual([expect.stringContaining(`x-covey: backup.${problem}`)]);
});

it.each([
  [undefined, 60, 60],
  ['6h', 60, 6 * 3_600_000],
  ['off', 60, 0],
  ['6h', 0, 0],
])(
  'with app interval %s and cluster interval %i ms, the backup interval is %i ms',
  (every, clusterInterval, expected) => {
    expect(backupIntervalMs({ backup: { every } }, clusterInterval)).toBe(expected);
  },
);
