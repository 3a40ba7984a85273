import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { LastBackups } from '../../../../src/handlers/backups/backup-state.ts';
import { backupProblems, verificationProblems } from '../../../../src/handlers/backups/problems.ts';
import type { VerificationState } from '../../../../src/handlers/backups/verification/verification-state.ts';
import type { Problem } from '../../../../src/lib/problem.ts';

const DAY_MS = 86_400_000;
const NOW = Date.parse('2026-03-10T00:00:00Z');
const record = parseRecord(
  'shop',
  JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n', deploy_date: '2026-03-01T000000.000000' }),
);
const messages = (problems: Problem[]) => problems.map(({ message }) => message);
const none = { every: 0, prove: 0, since: 0, last: new Map(), proofs: new Map() };
const failed = (tries: number) => ({ tries, at: NOW, error: 'it is full' });
const good = (days: number) => ({ at: NOW - days * DAY_MS, node: 'n' });

it.each<[string, LastBackups | undefined, string[]]>([
  ['reports no problem for a recent backup', { good: good(1) }, []],
  ['reports no problem after one failed backup', { good: good(1), failed: failed(1) }, []],
  [
    'reports a failing backup after two failures',
    { good: good(1), failed: failed(2) },
    ['The backup of shop is failing. The last successful backup is 1 d old. Last error: it is full.'],
  ],
  [
    'reports a backup that is older than twice the interval as late',
    { good: good(3) },
    ['The backup of shop is late. The last successful backup is 3 d old.'],
  ],
  [
    'reports a first backup that is overdue as late',
    undefined,
    ['The backup of shop is late. There is no successful backup yet.'],
  ],
])('%s', (_, last, problems) => {
  const state = {
    every: DAY_MS,
    prove: 0,
    proofs: new Map(),
    since: NOW - 5 * DAY_MS,
    last: new Map(last ? [['shop', last]] : []),
  };
  const apps = [{ name: 'shop', index: 1, record }];
  expect(messages(backupProblems(state, apps, NOW))).toEqual(problems);
  expect(backupProblems({ ...state, every: 0 }, apps, NOW)).toEqual([]);
  // A schedule that was just configured has time for its first backup.
  if (last === undefined) expect(backupProblems({ ...state, since: NOW }, apps, NOW)).toEqual([]);
});

it("an app's own backup interval takes precedence over the cluster's", () => {
  const app = (every: string) => [{ name: 'shop', index: 1, record: { ...record, backup: { every } } }];
  const state = {
    ...none,
    every: DAY_MS,
    since: NOW - 5 * DAY_MS,
    last: new Map([['shop', { good: good(3) }]]),
  };
  expect(backupProblems(state, app('2d'), NOW)).toEqual([]);
  expect(backupProblems(state, app('off'), NOW)).toEqual([]);
  expect(backupProblems(state, app('1d'), NOW)).toHaveLength(1);
  expect(backupProblems({ ...state, every: 0 }, app('1d'), NOW)).toMatchObject([
    { reason: 'backup-not-scheduled', app: 'shop', fix: 'Run `covey backup store --every 1d`.' },
  ]);
  expect(backupProblems({ ...state, every: 0, since: 0 }, app('1d'), NOW)).toMatchObject([
    { fix: 'Run `covey backup store URL --every 1d`.' },
  ]);
});

it('the time outside the backup hours does not make a backup late', () => {
  const hours = { from: '22:00', to: '06:00', zone: 'UTC' };
  const last = new Map([['shop', { good: { at: NOW - 20 * 3_600_000, node: 'n' } }]]);
  const state = { ...none, every: DAY_MS / 4, since: 1, last };
  const apps = [{ name: 'shop', index: 1, record }];
  expect(backupProblems(state, apps, NOW)).toHaveLength(1);
  expect(backupProblems({ ...state, hours }, apps, NOW)).toEqual([]);
});

it("reports failing and late backups of Consul's data", () => {
  const problemsOf = (own: LastBackups) =>
    backupProblems({ ...none, every: DAY_MS, since: 1, last: new Map([['covey', own]]) }, [], NOW);
  expect(problemsOf({ good: good(1) })).toEqual([]);
  expect(problemsOf({ failed: failed(2) })).toMatchObject([
    { reason: 'backup-failing', subject: 'consul', message: expect.stringContaining('it is full') },
  ]);
  expect(problemsOf({ good: good(3) })).toMatchObject([{ reason: 'backup-late', subject: 'consul' }]);
});

const verified = (days: number) => ({ ...good(days), when: NOW - days * DAY_MS, took: 1, found: '' });
const failedVerification = { tries: 1, when: NOW, error: 'it ended' };

it.each<[string, VerificationState | undefined, string[]]>([
  ['no problem if it is recent', { good: verified(2) }, []],
  [
    'a failure, with the age of the last verified backup',
    { good: verified(9), failed: failedVerification },
    [
      'The verification of the backup of shop failed. The newest verified backup is 9 d old. Last error: it ended.',
    ],
  ],
  [
    'a failure if no backup was ever verified',
    { failed: failedVerification },
    ['The verification of the backup of shop failed. No backup has been verified yet. Last error: it ended.'],
  ],
  [
    'lateness after twice the interval',
    { good: verified(9) },
    ['The verification of the backup of shop is late. The newest verified backup is 9 d old.'],
  ],
  [
    'lateness if the first one is overdue',
    undefined,
    ['The verification of the backup of shop is late. No backup has been verified yet.'],
  ],
])('the backup verification check reports %s', (_, proofs, problems) => {
  const last = new Map([['shop', { good: good(1) }]]);
  const base = { every: 0, since: NOW - 8 * DAY_MS, last };
  const state = { ...base, prove: 3 * DAY_MS, proofs: new Map(proofs ? [['shop', proofs]] : []) };
  const apps = [{ name: 'shop', index: 1, record }];
  expect(messages(verificationProblems(state, apps, NOW))).toEqual(problems);
  // A verification is never late without a schedule, or without a backup.
  const isLate = problems.length > 0 && !proofs?.failed;
  expect(messages(verificationProblems({ ...state, prove: 0 }, apps, NOW))).toEqual(isLate ? [] : problems);
  expect(messages(verificationProblems({ ...state, last: new Map() }, apps, NOW))).toEqual(
    isLate ? [] : problems,
  );
});
