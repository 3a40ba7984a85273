import { scaleSize } from '../src/lib/bytes.ts';
import { scaleDuration } from '../src/lib/durations.ts';
import { linkTo } from '../src/lib/ui-links.ts';
import { locale, t, translateTerm } from './i18n.ts';

const numberFormat = new Intl.NumberFormat(locale, { maximumFractionDigits: 1 });
export const formatNumber = (value: number): string => numberFormat.format(value);

const plural = new Intl.PluralRules(locale);

/** Formats a count with its translated noun: "1 app", "2 apps". */
export const formatCount = (count: number, one: string, other = `${one}s`): string =>
  `${formatNumber(count)} ${translateTerm(plural.select(count) === 'one' ? one : other)}`;

const SIZE_UNITS = [t('B'), t('KiB'), t('MiB'), t('GiB'), t('TiB'), t('PiB')];
const sizeFormat = new Intl.NumberFormat(locale, { useGrouping: false });

/** Formats a size as the CLI does, in the user's language. */
export function formatSize(bytes: number): string {
  const { count, power } = scaleSize(bytes);
  return `${sizeFormat.format(count)} ${SIZE_UNITS[power]}`;
}

const TIME_UNITS: readonly (readonly [number, Intl.RelativeTimeFormatUnit])[] = [
  [60, 'second'],
  [60, 'minute'],
  [24, 'hour'],
  [7, 'day'],
  [4.35, 'week'],
  [12, 'month'],
  [Number.POSITIVE_INFINITY, 'year'],
];
const relativeFormat = new Intl.RelativeTimeFormat(locale, { numeric: 'auto' });

/** Formats a time in unix milliseconds relative to now: "3 minutes ago". */
export function formatRelativeTime(at: number, now = Date.now()): string {
  let value = (at - now) / 1000;
  for (const [limit, unit] of TIME_UNITS) {
    if (Math.abs(value) < limit) return relativeFormat.format(Math.round(value), unit);
    value /= limit;
  }
  return '';
}

/** Formats a duration: "3 min". */
export function formatTimeSpan(ms: number): string {
  const [count, unit] = scaleDuration(Math.round(ms / 1_000) * 1_000);
  return unit === 'd' ? formatCount(count, 'day') : `${count} ${unit}`;
}

/** Like `formatTimeSpan`, but a short duration has tenths of a second. */
export const formatDuration = (ms: number): string =>
  ms < 10_000 ? `${formatNumber(Math.max(ms, 100) / 1_000)} s` : formatTimeSpan(ms);

const dateTimeFormat = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'short' });

const dateFormat = new Intl.DateTimeFormat(locale, { dateStyle: 'full' });
const day = (at: number): string => dateFormat.format(at);

const timeFormat = new Intl.DateTimeFormat(locale, { timeStyle: 'short' });
export const formatTime = (at: number): string => timeFormat.format(at);

/** Formats only the time if it is today, and the date and time otherwise. */
export const formatRecentTime = (at: number, now = Date.now()): string =>
  day(at) === day(now) ? formatTime(at) : dateTimeFormat.format(at);

/** Formats a date and time in the user's time zone. */
export const formatDateTime = (at: number): string => (at > 0 ? dateTimeFormat.format(at) : t('unknown'));

/**
 * Parses the name of a release directory (%Y-%m-%dT%H%M%S.%f, UTC) into unix milliseconds. Returns
 * 0 for any other text.
 */
export function parseDeployDate(date: string): number {
  const [, day, hour, minute, second] = /^(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)/.exec(date) ?? [];
  return day === undefined ? 0 : Date.parse(`${day}T${hour}:${minute}:${second}Z`);
}

/** Returns the display name of an app, which is its name without the hash. */
export const appTitleOf = ({ name }: { name: string }): string => name.replace(/\.[0-9a-f]{5}$/, '');

/** Returns the cause of an error in one line. If the first line introduces a list, its first item follows. */
export const causeOf = (message: string): string =>
  message.replace(/^(.*:)\n\s*/, '$1 ').replace(/\n.*/s, '');

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

export const displayUrlOf = (url: string): string => url.replace(/^https?:\/\//, '').replace(/\/$/, '');

/**
 * Returns a URL from an app's record only if it uses HTTP or HTTPS, so that a link can never run a
 * script.
 */
export const safeSiteUrl = (url: string): string | undefined => (/^https?:\/\//i.test(url) ? url : undefined);

/** Returns the link to the page of an operation. */
export const operationLinkOf = (app: string, id: string): string => linkTo('operation', app, id);

/** Splits a URL fragment into its decoded segments. */
export function parseRoute(hash: string): readonly string[] {
  try {
    return hash.replace(/^#\/?/, '').split('/').map(decodeURIComponent);
  } catch {
    return []; // A truncated URL leads to the start page.
  }
}
