import { MINUTE_MS } from '../../src/lib/durations.ts';
import { formatDateTime, formatTime } from '../format.ts';
import { locale } from '../i18n.ts';
import type { ChartAxis } from './model.ts';
import { CHART_UNITS } from './units.ts';

const withSeconds = new Intl.DateTimeFormat(locale, { timeStyle: 'medium' });
const dayAndMonth = new Intl.DateTimeFormat(locale, { day: 'numeric', month: 'short' });

/** Formats a tick of a time axis whose ticks are `stepMs` apart. Midnight shows the date. */
export function formatTimeTick({ isElapsed }: ChartAxis, at: number, stepMs: number): string {
  if (isElapsed) return at === 0 ? '0' : CHART_UNITS.milliseconds.format(at);
  if (stepMs < MINUTE_MS) return withSeconds.format(at);
  return new Date(at).setHours(0, 0, 0, 0) === at ? dayAndMonth.format(at) : formatTime(at);
}

/** Formats the time of the value at an index. */
export function formatValueTime({ times, isElapsed }: ChartAxis, index: number): string {
  const [first = 0, second = 0] = times;
  const at = times[index] ?? 0;
  if (isElapsed) return CHART_UNITS.milliseconds.format(at);
  return second - first < MINUTE_MS ? withSeconds.format(at) : formatDateTime(at);
}
