import { expect, it } from 'vitest';
import {
  backupEvery,
  backupOf,
  pathsLeftOut,
  volumesBackedUp,
} from '../../../../src/app/definition/backup.ts';
import { declaredBackup, takeoverOf } from '../../../../src/app/definition/takeover.ts';

const volumes = [
  { short: 'db', full: 'shop_db', replicated: true },
  { short: 'cache', full: 'shop_cache', replicated: true },
  { short: 'tmp', full: 'shop_tmp', replicated: false },
];
const dump = { service: 'db', command: 'pg_dumpall > /dump/all.sql' };
const read = (backup: object, services = ['web', 'db'], all = volumes) =>
  backupOf(declaredBackup({ backup }), services, all);

it('takes schedule, retention, what is left out, and commands', () => {
  const before = { service: 'db', command: ['pg_dumpall', '--file', '/dump/all.sql'] };
  const exclude = ['cache', 'db/logs/**/*.old'];
  const wanted = { every: '6h', keep: '1d:1w', exclude, before, after: dump };
  const { backup, problems } = read(wanted);
  expect(problems).toEqual([]);
  expect(backup).toEqual({
    every: '6h',
    keep: '1d:1w',
    exclude: ['shop_cache', 'shop_db/logs/**/*.old'],
    before,
    after: { service: 'db', command: ['sh', '-c', dump.command] },
  });
  const record = { volumes: ['shop_db', 'shop_cache'], backup };
  expect([volumesBackedUp(record), pathsLeftOut(record)]).toEqual([['shop_db'], ['shop_db/logs/**/*.old']]);
});

it('says nothing where the compose file does not', () => {
  expect(backupOf(declaredBackup(undefined), ['web'], volumes)).toEqual({ backup: null, problems: [] });
  expect(volumesBackedUp({ volumes: ['a'] })).toEqual(['a']);
});

it.each<[string, object, string]>([
  ['an interval that is none', { every: 'often' }, 'every: "often" is not a valid interval'],
  [
    'one that is too short',
    { every: '5m' },
    'every: The interval 5m is too short: use at least 10 min, or "off"',
  ],
  ['a pattern that is none', { keep: '1d' }, 'keep: "1d" is not a valid retention pattern'],
  ['no command', { before: { service: 'db' } }, 'before.command: must be a shell command or a list'],
  ['what nobody knows', { evry: '1d' }, 'Unrecognized key: "evry"'],
])('refuses %s', (_, backup, problem) => {
  expect(takeoverOf({ backup }).problems).toEqual([expect.stringContaining(problem)]);
});

it.each<[string, object, string]>([
  [
    'a strange volume',
    { exclude: ['cahce'] },
    'exclude: cahce: the compose file has no non-external volume cahce',
  ],
  ['a way out of it', { exclude: ['db/../x'] }, 'exclude: db/../x is not a valid path in a volume'],
  [
    'no path at all',
    { exclude: ['db/'] },
    'exclude: db/ is not a valid path in a volume (example: db/cache/tmp)',
  ],
  ['a strange service', { before: { ...dump, service: 'd' } }, 'before: the compose file has no service d'],
  [
    'any of several',
    { before: { command: 'x' } },
    'before: `service` is required and must be one of web, db',
  ],
  ['an end alone', { after: dump }, 'after: requires a `before` command'],
  [
    'a dump that goes nowhere',
    { exclude: ['db', 'cache'], before: dump },
    'before: the backups include no volume of the app, so the files that the command writes would not be backed up',
  ],
])('refuses %s', (_, backup, problem) => {
  expect(read(backup).problems).toEqual([expect.stringContaining(`x-covey: backup.${problem}`)]);
});

it.each([
  [undefined, 60, 60],
  ['6h', 60, 6 * 3_600_000],
  ['off', 60, 0],
  ['6h', 0, 0],
])('with every: %s, where the cluster has %i, it is %i', (every, usual, expected) => {
  expect(backupEvery({ backup: { every } }, usual)).toBe(expected);
});
