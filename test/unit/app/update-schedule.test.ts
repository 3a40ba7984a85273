import { expect, it } from 'vitest';
import { updateExtension, updateOf } from '../../../src/app/definition/cron.ts';
import { changeUpdateOverrides, updateScheduleOf } from '../../../src/app/update-schedule.ts';
import { DAY_MS } from '../../../src/lib/durations.ts';

const update = updateOf(
  updateExtension.parse({ schedule: '0 4 * * *', timezone: 'Europe/Paris', 'min-age': '2d' }),
);
const declared = { schedule: '0 4 * * *', timezone: 'Europe/Paris', minAgeMs: 2 * DAY_MS, rehearses: false };
const NO_CHANGE = { schedule: '', zone: '', minAge: '', rehearse: '', asDeclared: false };

type Fields = Parameters<typeof updateScheduleOf>[0];

const changed = (record: Fields, change: Partial<typeof NO_CHANGE>): Fields => ({
  ...record,
  update_overrides: changeUpdateOverrides(record, { ...NO_CHANGE, ...change }, 1),
});

it.each([
  ['an app without settings', { update }, false],
  ['an app without settings that opts in', { update: { ...update, rehearse: true } }, true],
  ['an app with settings', { update, settings: {} }, true],
  ['an app with settings that opts out', { update: { ...update, rehearse: false }, settings: {} }, false],
  ['a preview', { update, settings: {}, trial: {} }, false],
  ['a schedule from the command line', changed({}, { schedule: '0 5 * * *' }), true],
])('for %s (%j), whether updates are rehearsed is %s', (_, record, rehearses) => {
  expect(updateScheduleOf(record)?.rehearses).toBe(rehearses);
});

it('overrides the compose file field by field, until the overrides are removed', () => {
  const older = changed({ update }, { minAge: '5d' });
  expect(updateScheduleOf(older)).toEqual({ ...declared, minAgeMs: 5 * DAY_MS });
  const off = changed(older, { schedule: 'off' });
  expect(updateScheduleOf(off)).toBeUndefined();
  const again = changed(off, { schedule: '0 5 * * *', zone: 'UTC', rehearse: 'off' });
  expect(updateScheduleOf(again)).toEqual({
    schedule: '0 5 * * *',
    timezone: 'UTC',
    minAgeMs: 5 * DAY_MS,
    rehearses: false,
  });
  expect(updateScheduleOf(changed(again, { minAge: 'off' }))?.minAgeMs).toBe(0);
  expect(updateScheduleOf(changed(again, { asDeclared: true }))).toEqual(declared);
});

it.each([
  [{ update }, {}, 'changes nothing'],
  [{ update }, { schedule: 'daily' }, 'not a valid cron expression'],
  [{ update }, { schedule: '0 0 31 2 *' }, 'never matches'],
  [{ update }, { schedule: `${'1,'.repeat(100)}1 * * * *` }, 'at most 200'],
  [{ update }, { zone: 'Mars/Olympus' }, 'not a valid time zone'],
  [{ update }, { minAge: '3' }, 'not a valid interval'],
  [{ update }, { rehearse: 'yes' }, '"on" or "off"'],
  [{ update }, { asDeclared: true, minAge: '3d' }, 'cannot be combined'],
  [{}, { minAge: '3d' }, 'no schedule'],
])('for the record %j, rejects the change %j', (record, change, message) => {
  expect(() => changed(record, change)).toThrow(message);
});
