import { expect, it } from 'vitest';
import { declaredFollow, parseFollowOptions } from '../../../../src/app/definition/following.ts';
import { parseCoveyExtension } from '../../../../src/app/settings/extension.ts';

function declaredAutomation(xCovey: unknown) {
  const { follow, update } = parseCoveyExtension(xCovey).extension;
  return { follow: parseFollowOptions(follow), update };
}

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
])('parses x-covey.follow: %j', (follow, expected) => {
  expect(parseCoveyExtension({ follow }).problems).toEqual([]);
  expect(declaredAutomation({ follow }).follow).toEqual(expected);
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
])('rejects %j', (xCovey, problem) => {
  expect(parseCoveyExtension(xCovey).problems).toEqual([expect.stringContaining(`x-covey: ${problem}`)]);
});

it('parses the update schedule, with UTC as the default time zone', () => {
  const schedule = '30 3 * * 1';
  expect(declaredAutomation({ update: { schedule } }).update).toEqual({ schedule, timezone: 'UTC' });
});

it('follows as the user who deployed last, unless `covey follow` has overridden the compose file', () => {
  const record = { follow: hours, deployed_by: { name: 'alice', role: 'operator' } };
  const first = declaredFollow(undefined, record);
  expect(first).toMatchObject({ by: 'alice', role: 'operator', declared: true, hours: { from: '08:00' } });
  const passed = first && { ...first, passed: ['c1'] };
  const next = declaredFollow(passed, { ...record, deployed_by: { name: 'bob', role: 'tenant' } });
  expect(next).toMatchObject({ by: 'bob', role: 'tenant', passed: ['c1'] });
  expect(declaredFollow(next, { follow: null })).toBeUndefined();
  const overridden = first && { ...first, declared: undefined };
  expect(declaredFollow(overridden, { follow: null })).toBe(overridden);
  expect(declaredFollow(undefined, { follow: hours })).toBeUndefined();
});

it('gives a preview no previews of its own, even if its compose file enables them', () => {
  const record = { follow: { ...hours, trials: '7d' }, deployed_by: { name: 'alice', role: 'operator' } };
  expect(declaredFollow(undefined, record)?.trials).toBe('7d');
  expect(declaredFollow(undefined, { ...record, trial: { of: 'shop' } })).toMatchObject({
    by: 'alice',
    trials: undefined,
  });
});
