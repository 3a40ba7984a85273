import { CoveyError } from './errors.ts';

const UNITS: Record<string, number> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Said wherever an interval is not understood. */
const INTERVAL_FORMAT =
  'Use a whole number followed by s, m, h or d, such as "30s", "5m", "2h" or "1d", or "off" for never.';

/** An interval in milliseconds; 0 for `off`. Errors: `invalid`, with what is allowed. */
export function parseInterval(text: string): number {
  const given = text.trim().toLowerCase();
  if (given === 'off') return 0;
  const [, count = '0', unit = ''] = /^(\d{1,6})([smhd])$/.exec(given) ?? [];
  const interval = Number(count) * (UNITS[unit] ?? 0);
  if (interval > 0) return interval;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid interval. ${INTERVAL_FORMAT}`);
}

const AGES: Record<string, number> = {
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 7 * 86_400_000,
  y: 365 * 86_400_000,
};

/** Said wherever a pattern is not understood. */
const RETENTION_FORMAT =
  'Use at least two ages separated by ":", each a whole number followed by m, h, d, w or y, ' +
  'such as "1h:1d:1w:4w:1y", or "off" to keep everything.';

/**
 * A retention pattern such as `1h:1d:1w` in milliseconds, from the shortest age to the longest;
 * none for `off`. What they mean: src/volumes/retention.ts. Errors: `invalid`, with what is
 * allowed.
 */
export function parseRetention(text: string): number[] {
  const given = text.trim().toLowerCase();
  if (given === 'off') return [];
  const ages = given.split(':').map((item) => {
    const [, count = '0', unit = ''] = /^\s*(\d{1,6})([mhdwy])\s*$/.exec(item) ?? [];
    return Number(count) * (AGES[unit] ?? 0);
  });
  if (ages.length >= 2 && ages.every((age) => age > 0)) return ages.sort((a, b) => a - b);
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(text)} is not a valid retention pattern. ${RETENTION_FORMAT}`,
  );
}

const NAMES = [
  ['d', 'd'],
  ['h', 'h'],
  ['m', 'min'],
] as const;

/**
 * A time span for people: `35 s`, `12 min`, `3 h`, `2 d`. A larger unit counts from two of it on,
 * or exactly one, so that 90 minutes do not read as one hour.
 */
export function formatDuration(milliseconds: number): string {
  const span = Math.max(0, milliseconds);
  for (const [unit, name] of NAMES) {
    const count = span / (UNITS[unit] ?? 1);
    if (count >= 2 || count === 1) return `${Math.floor(count)} ${name}`;
  }
  return `${Math.floor(span / 1000)} s`;
}

/** How long something took, for people: `9 s`, `4 min 10 s`, `2 h 5 min`. */
export function formatTook(milliseconds: number): string {
  const seconds = Math.round(Math.max(0, milliseconds) / 1_000);
  const [hours, minutes] = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60];
  const parts = hours > 0 ? [hours, 'h', minutes, 'min'] : [minutes, 'min', seconds % 60, 's'];
  const [first, , second] = parts;
  if (first === 0) return parts.slice(2).join(' ');
  return (second === 0 ? parts.slice(0, 2) : parts).join(' ');
}

/** So much, in milliseconds, clocks may differ without a word. */
const SLACK = 30_000;

/** How old something is, for people. What is from later than now a wrong clock has dated. */
export function formatAge(milliseconds: number): string {
  if (milliseconds >= -SLACK) return `${formatDuration(milliseconds)} old`;
  return `of unknown age, because a wrong clock dated it ${formatDuration(-milliseconds)} in the future`;
}
