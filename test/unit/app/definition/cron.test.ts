import { describe, expect, it } from 'vitest';
import { nextRun, parseCronJobs } from '../../../../src/app/definition/cron.ts';
import { parseCoveyExtension } from '../../../../src/app/settings/extension.ts';

const declaredAutomation = (xCovey: unknown) => ({ cron: parseCoveyExtension(xCovey).extension.cron ?? {} });

const job = { schedule: '*/15 * * * *', command: 'php cron.php' };

it('accepts a shell line or an argument list, and defaults to the only service', () => {
  const declared = declaredAutomation({
    cron: { mail: job, index: { ...job, command: ['./index', '--all'], timezone: 'Europe/Paris' } },
  }).cron;
  expect(parseCronJobs(declared, ['web'])).toEqual({
    cron: [
      { ...job, name: 'mail', timezone: 'UTC', service: 'web', command: ['sh', '-c', 'php cron.php'] },
      { ...job, name: 'index', timezone: 'Europe/Paris', service: 'web', command: ['./index', '--all'] },
    ],
    problems: [],
  });
});

it('requires an existing `service` if the app has several', () => {
  const services = ['web', 'db'];
  expect(parseCronJobs(declaredAutomation({ cron: { mail: job } }).cron, services).problems).toEqual([
    'x-covey: cron.mail: `service` is required and must be one of web, db',
  ]);
  expect(
    parseCronJobs(declaredAutomation({ cron: { mail: { ...job, service: 'wb' } } }).cron, services).problems,
  ).toEqual(['x-covey: cron.mail: the compose file has no service wb']);
});

it.each<[string, object, string]>([
  [
    'a job without a schedule',
    { schedule: undefined },
    'cron.mail.schedule: must be a cron expression, such as "*/15 * * * *"',
  ],
  [
    'a word as the schedule',
    { schedule: 'often' },
    'cron.mail.schedule: "often" is not a valid cron expression: use five fields',
  ],
  [
    'a schedule with seconds',
    { schedule: '* * * * * *' },
    'cron.mail.schedule: "* * * * * *" is not a valid cron expression',
  ],
  [
    'a minute above 59',
    { schedule: '61 * * * *' },
    'cron.mail.schedule: "61 * * * *" is not a valid cron expression',
  ],
  [
    'the 30th of February',
    { schedule: '0 0 30 2 *' },
    'cron.mail.schedule: The schedule "0 0 30 2 *" never matches a date',
  ],
  [
    'an unknown time zone',
    { timezone: 'Mars/Base' },
    'cron.mail.timezone: "Mars/Base" is not a valid time zone',
  ],
  [
    'a job without a command',
    { command: undefined },
    'cron.mail.command: must be a shell command or a list of arguments',
  ],
  ['an empty command', { command: [] }, 'cron.mail.command: must be a shell command'],
])('rejects %s', (_, more, problem) => {
  const { problems } = parseCoveyExtension({ cron: { mail: { ...job, ...more } } });
  expect(problems).toEqual([expect.stringContaining(`x-covey: ${problem}`)]);
});

it('rejects a job name with a space', () => {
  const { problems } = parseCronJobs(declaredAutomation({ cron: { 'a mail': job } }).cron, ['web']);
  expect(problems).toEqual([
    'x-covey: cron.a mail: the name must consist of at most 40 letters, digits, ".", "_" and "-"',
  ]);
});

it('rejects more than 20 jobs', () => {
  const many = Object.fromEntries(Array.from({ length: 21 }, (_, at) => [`c${at}`, job]));
  expect(parseCronJobs(declaredAutomation({ cron: many }).cron, ['web']).problems).toEqual([
    'x-covey: cron: an app can have at most 20 cron jobs',
  ]);
});

describe('nextRun', () => {
  const next = (schedule: string, timezone: string, from: string) => {
    const at = nextRun({ name: 'x', service: 'web', command: [], schedule, timezone }, Date.parse(from));
    return new Date(at).toISOString();
  };
  it.each([
    ['*/15 * * * *', 'UTC', '2026-03-01T10:07:00Z', '2026-03-01T10:15:00.000Z'],
    ['0 3 * * 1-5', 'Europe/Paris', '2026-03-06T12:00:00Z', '2026-03-09T02:00:00.000Z'],
    ['0 3 * * 1-5', 'Europe/Paris', '2026-03-29T12:00:00Z', '2026-03-30T01:00:00.000Z'],
    ['@daily', 'UTC', '2026-03-01T10:07:00Z', '2026-03-02T00:00:00.000Z'],
  ])('returns the next time of %s in %s', (schedule, timezone, from, expected) => {
    expect(next(schedule, timezone, from)).toBe(expected);
  });
});
