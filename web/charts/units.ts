import { HOUR_MS, MINUTE_MS } from '../../src/lib/durations.ts';
import { formatSize } from '../format.ts';
import { locale, t } from '../i18n.ts';

export interface ChartUnit {
  format: (value: number) => string;
  /** The allowed distances between two ticks of an axis, in ascending order. */
  steps: readonly number[];
}

const { format: formatDigits } = new Intl.NumberFormat(locale, {
  maximumSignificantDigits: 3,
  maximumFractionDigits: 3,
  roundingPriority: 'lessPrecision',
});

const decimalSteps = (first: number) =>
  Array.from({ length: 10 }, (_, power) => [1, 2, 5].map((digit) => first * digit * 10 ** power)).flat();
const BINARY_STEPS = Array.from({ length: 40 }, (_, power) => 1024 * 2 ** power);
const SECOND_MS = 1_000;
const CLOCK_STEPS = [1, 2, 5, 10, 20, 30];

function formatDuration(ms: number): string {
  if (ms < SECOND_MS) return `${formatDigits(ms)} ms`;
  if (ms < 2 * MINUTE_MS) return `${formatDigits(ms / SECOND_MS)} s`;
  return ms < 2 * HOUR_MS ? `${formatDigits(ms / MINUTE_MS)} min` : `${formatDigits(ms / HOUR_MS)} h`;
}

export const CHART_UNITS = {
  perSecond: { format: (value) => `${formatDigits(value)}/s`, steps: decimalSteps(0.001) },
  percent: { format: (value) => t('{}%', formatDigits(value)), steps: decimalSteps(0.1) },
  bytes: { format: formatSize, steps: BINARY_STEPS },
  bytesPerSecond: { format: (value) => `${formatSize(value)}/s`, steps: BINARY_STEPS },
  milliseconds: {
    format: formatDuration,
    steps: [
      ...decimalSteps(1).filter((step) => step < SECOND_MS),
      ...[SECOND_MS, MINUTE_MS].flatMap((unit) => CLOCK_STEPS.map((step) => step * unit)),
      ...decimalSteps(HOUR_MS),
    ],
  },
} satisfies Record<string, ChartUnit>;

const MAX_STEPS = 4;

/** Returns round values from 0 up to at least `peak`. */
export function ticksUpTo(peak: number, { steps }: ChartUnit): number[] {
  const step = steps.find((each) => each * MAX_STEPS >= peak) ?? peak;
  return Array.from({ length: Math.max(2, Math.ceil(peak / step)) + 1 }, (_, index) => index * step);
}
