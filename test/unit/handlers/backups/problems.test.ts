import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { LastBackups } from '../../../../src/backups/last.ts';
import type { Proofs } from '../../../../src/backups/proofs.ts';
import { backupProblems, proofProblems } from '../../../../src/handlers/backups/problems.ts';
import type { Problem } from '../../../../src/lib/problem.ts';

const DAY = 86_400_000;
const NOW = Date.parse('2026-03-10T00:00:00Z');
const record = parseRecord(
  'shop',
  JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n', deploy_date: '2026-03-01T000000.000000' }),
);
const messages = (problems: Problem[]) => problems.map(({ message }) => message);
const none = { every: 0, prove: 0, since: 0, last: new Map(), proofs: new Map() };
const failed = (tries: number) => ({ tries, at: NOW, error: 'it is full' });
const good = (days: number) => ({ at: NOW - days * DAY, node: 'n' });

it.each<[string, LastBackups | undefined, string[]]>([
  ['a new one', { good: good(1) }, []],
  ['one that has failed once', { good: good(1), failed: failed(1) }, []],
  [
    'one that has failed twice',
    { good: good(1), failed: failed(2) },
    ['The backup of shop is failing. The last successful backup is 1 d old. Last error: it is full.'],
  ],
  ['a late one', { good: good(3) }, ['The backup of shop is late. The last successful backup is 3 d old.']],
  ['none for long', undefined, ['The backup of shop is late. There is no successful backup yet.']],
])('%s', (_, last, problems) => {
  const known = {
    every: DAY,
    prove: 0,
    proofs: new Map(),
    since: NOW - 5 * DAY,
    last: new Map(last ? [['shop', last]] : []),
  };
  const apps = [{ name: 'shop', index: 1, record }];
  expect(messages(backupProblems(known, apps, NOW))).toEqual(problems);
  expect(backupProblems({ ...known, every: 0 }, apps, NOW)).toEqual([]);
  // Who has just asked for backups is given time for the first.
  if (last === undefined) expect(backupProblems({ ...known, since: NOW }, apps, NOW)).toEqual([]);
});

it('an app goes by what it says of itself', () => {
  const app = (every: string) => [{ name: 'shop', index: 1, record: { ...record, backup: { every } } }];
  const known = { ...none, every: DAY, since: NOW - 5 * DAY, last: new Map([['shop', { good: good(3) }]]) };
  expect(backupProblems(known, app('2d'), NOW)).toEqual([]);
  expect(backupProblems(known, app('off'), NOW)).toEqual([]);
  expect(backupProblems(known, app('1d'), NOW)).toHaveLength(1);
  expect(backupProblems({ ...known, every: 0 }, app('1d'), NOW)).toMatchObject([
    { reason: 'backup-not-scheduled', app: 'shop', fix: 'Run `covey backup-store --every 1d`.' },
  ]);
  expect(backupProblems({ ...known, every: 0, since: 0 }, app('1d'), NOW)).toMatchObject([
    { fix: 'Run `covey backup-store URL --every 1d`.' },
  ]);
});

it('none is late for the hours in which none begins', () => {
  const hours = { from: '22:00', to: '06:00', zone: 'UTC' };
  const last = new Map([['shop', { good: { at: NOW - 20 * 3_600_000, node: 'n' } }]]);
  const known = { ...none, every: DAY / 4, since: 1, last };
  const apps = [{ name: 'shop', index: 1, record }];
  expect(backupProblems(known, apps, NOW)).toHaveLength(1);
  expect(backupProblems({ ...known, hours }, apps, NOW)).toEqual([]);
});

it("Consul's data has to be safe too", () => {
  const problemsOf = (own: LastBackups) =>
    backupProblems({ ...none, every: DAY, since: 1, last: new Map([['covey', own]]) }, [], NOW);
  expect(problemsOf({ good: good(1) })).toEqual([]);
  expect(problemsOf({ failed: failed(2) })).toMatchObject([
    { reason: 'backup-failing', subject: 'consul', message: expect.stringContaining('it is full') },
  ]);
  expect(problemsOf({ good: good(3) })).toMatchObject([{ reason: 'backup-late', subject: 'consul' }]);
});

const proven = (days: number) => ({ ...good(days), when: NOW - days * DAY, took: 1, found: '' });
const unproven = { tries: 1, when: NOW, error: 'it ended' };

it.each<[string, Proofs | undefined, string[]]>([
  ['one that was proven', { good: proven(2) }, []],
  [
    'one that did not come up',
    { good: proven(9), failed: unproven },
    [
      'The verification of the backup of shop failed. The newest verified backup is 9 d old. Last error: it ended.',
    ],
  ],
  [
    'one that never did',
    { failed: unproven },
    ['The verification of the backup of shop failed. No backup has been verified yet. Last error: it ended.'],
  ],
  [
    'one that nobody has tried for long',
    { good: proven(9) },
    ['The verification of the backup of shop is late. The newest verified backup is 9 d old.'],
  ],
  [
    'none for long',
    undefined,
    ['The verification of the backup of shop is late. No backup has been verified yet.'],
  ],
])('the proof of %s', (_, proofs, problems) => {
  const last = new Map([['shop', { good: good(1) }]]);
  const about = { every: 0, since: NOW - 8 * DAY, last };
  const known = { ...about, prove: 3 * DAY, proofs: new Map(proofs ? [['shop', proofs]] : []) };
  const apps = [{ name: 'shop', index: 1, record }];
  expect(messages(proofProblems(known, apps, NOW))).toEqual(problems);
  // By hand alone nothing is late.
  const isLate = problems.length > 0 && !proofs?.failed;
  expect(messages(proofProblems({ ...known, prove: 0 }, apps, NOW))).toEqual(isLate ? [] : problems);
  expect(messages(proofProblems({ ...known, last: new Map() }, apps, NOW))).toEqual(isLate ? [] : problems);
});
