import { expect, test } from 'vitest';
import { type CutoverSteps, cutOver } from '../../../../src/cli/import/transfer/cutover.ts';
import { groupInStopOrder } from '../../../../src/cli/import/transfer/old-app.ts';
import { needsAnotherRound } from '../../../../src/cli/import/transfer/transfer.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { hostContainer } from './host-fixtures.ts';

const fail = () => Promise.reject(new CoveyError('unavailable', 'The connection broke.'));

/** Each step takes one second. */
function runCutover(overrides: Partial<CutoverSteps>) {
  const calls: string[] = [];
  const step = (name: string) => async () => void calls.push(name);
  const steps: CutoverSteps = {
    app: 'shop',
    host: 'old',
    restartCommand: 'ssh old sh restart.sh',
    note: () => undefined,
    prepareStop: step('prepare'),
    stopOld: step('stop'),
    copyRest: step('copy'),
    startNew: step('start'),
    resolveStart: fail,
    restartOld: step('restart'),
    ...overrides,
  };
  return { calls, result: cutOver(steps, () => calls.length * 1_000) };
}

test('the downtime lasts from the stop until the new app has started', async () => {
  const { calls, result } = runCutover({});
  expect(await result).toEqual({ downtimeMs: 3_000, stopMs: 1_000, copyMs: 1_000, startMs: 1_000 });
  expect(calls).not.toContain('restart');
});

test.each<[string, Partial<CutoverSteps>]>([
  ['the preparation fails', { prepareStop: fail }],
  ['the stop fails', { stopOld: fail }],
  ['the last round fails', { copyRest: fail }],
  ['the start was undone', { startNew: fail, resolveStart: async () => 'not-started' }],
  [
    'the cluster rejects the start',
    {
      startNew: (onRefused) => {
        onRefused();
        return fail();
      },
    },
  ],
])('the old app is restarted if %s', async (_, overrides) => {
  const { calls, result } = runCutover(overrides);
  await expect(result).rejects.toThrow('The connection broke. The old app on old was restarted.');
  expect(calls.at(-1)).toBe('restart');
});

test('the import succeeds if only the response to the start was lost', async () => {
  const { calls, result } = runCutover({ startNew: fail, resolveStart: async () => 'started' });
  await expect(result).resolves.toMatchObject({ stopMs: 1_000 });
  expect(calls).not.toContain('restart');
});

test('the old app stays stopped if the outcome of the start is unknown', async () => {
  const { calls, result } = runCutover({ startNew: fail });
  await expect(result).rejects.toThrow('STAYS STOPPED');
  expect(calls).not.toContain('restart');
});

test('a failed restart is reported with the command that repeats it', async () => {
  await expect(runCutover({ copyRest: fail, restartOld: fail }).result).rejects.toMatchObject({
    message: expect.stringContaining('COULD NOT BE RESTARTED'),
    hint: expect.stringContaining('ssh old sh restart.sh'),
  });
});

test.each([
  [[], true],
  [[300], false],
  [[60_000], true],
  [[60_000, 5_000], true],
  [[60_000, 5_000, 4_500], false],
  [[60_000, 400], false],
])('after rounds of %j ms, another one is needed: %s', (durations, expected) => {
  expect(needsAnotherRound(durations)).toBe(expected);
});

test('a service stops before its dependencies, according to the labels and the compose file', () => {
  const labels = { 'com.docker.compose.depends_on': 'web:service_started:false' };
  const containers = [
    hostContainer('db'),
    hostContainer('web'),
    hostContainer('proxy', { labels }),
    hostContainer('cron'),
  ];
  const groups = groupInStopOrder(containers, { web: { depends_on: { db: {} } } });
  expect(groups.map((group) => group.map(({ service }) => service))).toEqual([
    ['proxy', 'cron'],
    ['web'],
    ['db'],
  ]);
});

test('services that depend on each other stop together', () => {
  const services = { a: { depends_on: { b: {} } }, b: { depends_on: { a: {} } } };
  expect(groupInStopOrder([hostContainer('a'), hostContainer('b')], services)).toHaveLength(1);
});
