import { z } from 'zod';
import { DAY_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { nextRun } from './definition/cron.ts';

export const hoursSchema = z.looseObject({ from: z.string(), to: z.string(), zone: z.string() });

/** A daily time range, such as 08:00 to 18:00, in an IANA time zone. */
export type Hours = z.output<typeof hoursSchema>;

const HOURS = /^([01]\d|2[0-3]):[0-5]\d-([01]\d|2[0-3]):[0-5]\d$/;

/**
 * Parses a requested change of the hours. Returns null for `none`, and undefined for an empty
 * string, which leaves them unchanged.
 * @throws CoveyError `invalid`
 */
export function parseHoursChange(text: string, zone: string): Hours | null | undefined {
  if (text === '') return undefined;
  return text === 'none' ? null : parseHours(text, zone);
}

/**
 * Parses a range such as `08:00-18:00` or `22:00-06:00`.
 * @throws CoveyError `invalid`
 */
export function parseHours(text: string, zone: string): Hours {
  const [from = '', to = ''] = text.split('-');
  if (!HOURS.test(text) || from === to)
    throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 100))} is not a valid time range.`, {
      hint: 'Use two different times of day, such as 08:00-18:00 or 22:00-06:00.',
    });
  const hours = { from, to, zone: zone || 'UTC' };
  try {
    isWithinHours(hours, 0);
  } catch (cause) {
    throw new CoveyError('invalid', `${JSON.stringify(zone.slice(0, 100))} is not a valid time zone.`, {
      cause,
      hint: 'Use a name such as Europe/Berlin or UTC.',
    });
  }
  return hours;
}

export const formatHours = ({ from, to, zone }: Hours): string => `${from}-${to} ${zone}`;

/** @param now unix milliseconds */
export function isWithinHours({ from, to, zone }: Hours, now: number): boolean {
  const clock = { timeZone: zone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const;
  const time = new Intl.DateTimeFormat('en-GB', clock).format(now);
  return from < to ? from <= time && time < to : from <= time || time < to;
}

/** Returns the first time within the hours at or after `at`. Both are unix milliseconds. */
export function nextTimeWithinHours(hours: Hours, at: number): number {
  if (isWithinHours(hours, at)) return at;
  const [hour, minute] = hours.from.split(':').map(Number);
  return nextRun({ schedule: `${minute} ${hour} * * *`, timezone: hours.zone }, at);
}

/** Returns how many milliseconds of a day are outside the hours. */
export function msOutsideHours({ from, to }: Hours): number {
  const [start = 0, end = 0] = [from, to].map((time) => Date.parse(`1970-01-01T${time}Z`));
  return (start - end + DAY_MS) % DAY_MS;
}
