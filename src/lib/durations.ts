import { CoveyError } from './errors.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

const INTERVAL_UNITS_MS: Record<string, number> = { s: 1_000, m: MINUTE_MS, h: HOUR_MS, d: DAY_MS };

/** Appended to the error for an invalid interval. */
const INTERVAL_FORMAT =
  'Use a whole number followed by s, m, h or d, such as "30s", "5m", "2h" or "1d", or "off" for never.';

/**
 * Returns an interval in milliseconds, or 0 for `off`. Errors: `invalid`, with the valid format.
 */
export function parseInterval(text: string): number {
  const normalized = text.trim().toLowerCase();
  if (normalized === 'off') return 0;
  const [, count = '0', unit = ''] = /^(\d{1,6})([smhd])$/.exec(normalized) ?? [];
  const interval = Number(count) * (INTERVAL_UNITS_MS[unit] ?? 0);
  if (interval > 0) return interval;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid interval. ${INTERVAL_FORMAT}`);
}

/** Returns the shortest text that `parseInterval` turns into these milliseconds. */
export function formatInterval(milliseconds: number): string {
  const [unit, length = 1] =
    Object.entries(INTERVAL_UNITS_MS).findLast(([, ms]) => milliseconds % ms === 0) ?? [];
  return milliseconds === 0 ? 'off' : `${milliseconds / length}${unit}`;
}

const AGE_UNITS_MS: Record<string, number> = {
  m: MINUTE_MS,
  h: HOUR_MS,
  d: DAY_MS,
  w: 7 * DAY_MS,
  y: 365 * DAY_MS,
};

/** Appended to the error for an invalid retention pattern. */
const RETENTION_FORMAT =
  'Use at least two ages separated by ":", each a whole number followed by m, h, d, w or y, ' +
  'such as "1h:1d:1w:4w:1y", or "off" to keep everything.';

/**
 * Returns the ages of a retention pattern such as `1h:1d:1w` in milliseconds, shortest first, or an
 * empty list for `off`. src/volumes/retention.ts explains their meaning. Errors: `invalid`, with
 * the valid format.
 */
export function parseRetention(text: string): number[] {
  const normalized = text.trim().toLowerCase();
  if (normalized === 'off') return [];
  const ages = normalized.split(':').map((item) => {
    const [, count = '0', unit = ''] = /^\s*(\d{1,6})([mhdwy])\s*$/.exec(item) ?? [];
    return Number(count) * (AGE_UNITS_MS[unit] ?? 0);
  });
  if (ages.length >= 2 && ages.every((age) => age > 0)) return ages.sort((a, b) => a - b);
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(text)} is not a valid retention pattern. ${RETENTION_FORMAT}`,
  );
}

const UNIT_NAMES = [
  ['d', 'd'],
  ['h', 'h'],
  ['m', 'min'],
] as const;

/**
 * Returns a duration in one unit. A larger unit is used only for exactly one or at least two of it,
 * so that 90 minutes do not read as one hour.
 */
export function scaleDuration(milliseconds: number): [count: number, unit: 's' | 'min' | 'h' | 'd'] {
  const span = Math.max(0, milliseconds);
  for (const [unit, name] of UNIT_NAMES) {
    const count = span / (INTERVAL_UNITS_MS[unit] ?? 1);
    if (count >= 2 || count === 1) return [Math.floor(count), name];
  }
  return [Math.floor(span / 1000), 's'];
}

/** Formats a duration in one unit: `35 s`, `12 min`, `3 h`, `2 d`. */
export const formatDuration = (milliseconds: number): string => scaleDuration(milliseconds).join(' ');

/** Formats an elapsed time in up to two units: `9 s`, `4 min 10 s`, `2 h 5 min`. */
export function formatElapsed(milliseconds: number): string {
  const seconds = Math.round(Math.max(0, milliseconds) / 1_000);
  const [hours, minutes] = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60];
  const parts = hours > 0 ? [hours, 'h', minutes, 'min'] : [minutes, 'min', seconds % 60, 's'];
  const [first, , second] = parts;
  if (first === 0) return parts.slice(2).join(' ');
  return (second === 0 ? parts.slice(0, 2) : parts).join(' ');
}

/** Clocks may differ by this much before a date in the future is reported as wrong. */
const MAX_CLOCK_SKEW_MS = 30_000;

/** Formats an age. A negative age means that the date came from a wrong clock. */
export function formatAge(milliseconds: number): string {
  if (milliseconds >= -MAX_CLOCK_SKEW_MS) return `${formatDuration(milliseconds)} old`;
  return `of unknown age, because a wrong clock dated it ${formatDuration(-milliseconds)} in the future`;
}

/** Parses how long something stays. Errors: `invalid`, also for `off`. */
export function parseLifetime(text: string): number {
  const ms = parseInterval(text);
  if (ms > 0) return ms;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a lifetime.`, {
    hint: 'Use a time such as 12h or 7d.',
  });
}
