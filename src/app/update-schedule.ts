// An app's schedule for image updates. The compose file and `covey app update` can each set its fields.
import { z } from 'zod';
import { parseInterval } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { assertSchedule, assertTimezone, type updateSchema } from './definition/cron.ts';
import { appModelOf } from './model.ts';

const OFF = 'off';
const MAX_SCHEDULE_CHARS = 200;

/** The fields that `covey app update` has set. Each takes precedence over that of `x-covey.update`. */
export const updateOverridesSchema = z.looseObject({
  /** A cron expression, or `off`. */
  schedule: z.string().optional(),
  timezone: z.string().optional(),
  /** An interval, or `off`. */
  min_age: z.string().optional(),
  rehearse: z.boolean().optional(),
  /** The time of the last change, in Unix milliseconds. No update is due before it. */
  since: z.number(),
});

type UpdateOverrides = z.output<typeof updateOverridesSchema>;

interface RecordFields {
  update?: z.output<typeof updateSchema> | null | undefined;
  update_overrides?: UpdateOverrides | null | undefined;
  settings?: object | null | undefined;
  trial?: object | null | undefined;
}

export interface UpdateSchedule {
  schedule: string;
  timezone: string;
  /** 0 if images of any age are deployed. */
  minAgeMs: number;
  rehearses: boolean;
}

/** Returns the schedule in effect, or undefined if the app is updated only on request. */
export function updateScheduleOf(record: RecordFields): UpdateSchedule | undefined {
  const { update: declared, update_overrides: overrides } = record;
  const { schedule = OFF, timezone = 'UTC', min_age: minAge = OFF, rehearse } = { ...declared, ...overrides };
  if (schedule === OFF) return undefined;
  // Only a schedule in a compose file can be older than rehearsals.
  const isDefault = overrides?.schedule !== undefined || appModelOf(record).rehearsesUpdates;
  // A preview is a copy itself, and cannot be rehearsed.
  const rehearses = !record.trial && (rehearse ?? isDefault);
  return { schedule, timezone, minAgeMs: parseInterval(minAge), rehearses };
}

/** The requested values as text. An empty or absent one leaves its field unchanged. */
interface UpdateScheduleChange {
  schedule?: string;
  zone?: string;
  minAge?: string;
  rehearse?: string;
  /** Removes all overrides. */
  asDeclared?: boolean;
}

/**
 * Returns the record's `update_overrides` after a change.
 * @throws CoveyError `invalid`
 */
export function changeUpdateOverrides(
  record: RecordFields,
  { schedule = '', zone, minAge, rehearse = '', asDeclared }: UpdateScheduleChange,
  now: number,
): UpdateOverrides {
  const hasValues = [schedule, zone, minAge, rehearse].some(Boolean);
  if (asDeclared && hasValues)
    throw new CoveyError('invalid', '`--as-declared` cannot be combined with other options of the schedule.');
  if (asDeclared) return { since: now };
  if (!hasValues) throw new CoveyError('invalid', 'The request changes nothing about the schedule.');
  if (schedule.length > MAX_SCHEDULE_CHARS)
    throw new CoveyError('invalid', `A schedule can have at most ${MAX_SCHEDULE_CHARS} characters.`);
  if (schedule && schedule !== OFF) assertSchedule(schedule);
  if (zone) assertTimezone(zone);
  if (minAge) parseInterval(minAge);
  if (!['', 'on', OFF].includes(rehearse))
    throw new CoveyError('invalid', '`--rehearse-first` must be "on" or "off".');
  const overrides = {
    ...record.update_overrides,
    ...(schedule && { schedule }),
    ...(zone && { timezone: zone }),
    ...(minAge && { min_age: minAge }),
    ...(rehearse && { rehearse: rehearse === 'on' }),
    since: now,
  };
  if (schedule || updateScheduleOf(record)) return overrides;
  throw new CoveyError('invalid', 'The app has no schedule for updates.', {
    hint: 'Add a schedule, such as `--schedule "30 3 * * 1"`.',
  });
}
