import { expect, it } from 'vitest';
import { declaredFollow } from '../../../../src/app/definition/following.ts';
import { declaredByItself, takeoverOf } from '../../../../src/app/definition/takeover.ts';

const hours = { not_between: '08:00-18:00', zone: 'Europe/Paris', report: '', trials: '' };

it.each([
  [true, { not_between: '', zone: '', report: '', trials: '' }],
  [{ 'not-between': '08:00-18:00', zone: 'Europe/Paris' }, hours],
  [{ try: '7d' }, { not_between: '', zone: '', report: '', trials: '7d' }],
  [
    { report: 'https://api.github.com' },
    { not_between: '', zone: '', report: 'https://api.github.com', trials: '' },
  ],
  [false, null],
  [undefined, null],
])('reads %j', (follow, expected) => {
  expect(takeoverOf({ follow }).problems).toEqual([]);
  expect(declaredByItself({ follow }).follow).toEqual(expected);
});

it.each<[object, string]>([
  [{ follow: 'main' }, 'follow: must be `true` or a mapping with the keys `not-between`'],
  [{ follow: { 'not-between': 'nights' } }, 'follow: "nights" is not a valid time range'],
  [{ follow: { zone: 'Mars/Base' } }, 'follow: "Mars/Base" is not a valid time zone'],
  [{ follow: { try: 'a week' } }, 'follow.try: "a week" is not a valid interval'],
  [{ follow: { try: 'off' } }, 'follow.try: Previews of merge requests must have a limited lifetime'],
  [{ update: 'daily' }, 'update: Invalid input'],
  [{ update: {} }, 'update.schedule: must be a cron expression, such as "*/15 * * * *"'],
  [{ update: { schedule: 'daily' } }, 'update.schedule: "daily" is not a valid cron expression'],
])('refuses %j', (given, problem) => {
  expect(takeoverOf(given).problems).toEqual([expect.stringContaining(`x-covey: ${problem}`)]);
});

it('tells when newer images are taken', () => {
  const schedule = '30 3 * * 1';
  expect(declaredByItself({ update: { schedule } }).update).toEqual({ schedule, timezone: 'UTC' });
});

it('has an app follow for who has deployed it last, unless the command has said otherwise', () => {
  const record = { follow: hours, deployed_by: { name: 'alice', role: 'operator' } };
  const first = declaredFollow(undefined, record);
  expect(first).toMatchObject({ by: 'alice', role: 'operator', declared: true, hours: { from: '08:00' } });
  const passed = first && { ...first, passed: ['c1'] };
  const next = declaredFollow(passed, { ...record, deployed_by: { name: 'bob', role: 'tenant' } });
  expect(next).toMatchObject({ by: 'bob', role: 'tenant', passed: ['c1'] });
  expect(declaredFollow(next, { follow: null })).toBeUndefined();
  const said = first && { ...first, declared: undefined };
  expect(declaredFollow(said, { follow: null })).toBe(said);
  expect(declaredFollow(undefined, { follow: hours })).toBeUndefined();
});

it('a try-out has none of its own, though it has the compose file of the app', () => {
  const record = { follow: { ...hours, trials: '7d' }, deployed_by: { name: 'alice', role: 'operator' } };
  expect(declaredFollow(undefined, record)?.trials).toBe('7d');
  expect(declaredFollow(undefined, { ...record, trial: { of: 'shop' } })).toMatchObject({
    by: 'alice',
    trials: undefined,
  });
});
