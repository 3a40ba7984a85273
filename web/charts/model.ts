import { fitTimes, type SeriesTiming, type SeriesValues } from './series.ts';
import type { ChartUnit } from './units.ts';

export interface ChartLine {
  label: string;
  values: SeriesValues;
  /** Draws the line in red, and only around values above zero. */
  isBad?: boolean;
}

export interface ChartSpec {
  title: string;
  unit: ChartUnit;
  /** The latest value of the first line appears next to the title. */
  lines: readonly ChartLine[];
  /** The axis reaches at least this value. */
  top?: number;
  /** Replaces the peak, which appears below the title. */
  summary?: string;
}

export interface ChartAxis {
  /** The evenly spaced time of each value, in Unix milliseconds. */
  times: readonly number[];
  /** True if the times are milliseconds since a start instead. */
  isElapsed?: boolean;
}

/** Charts with a common time axis. */
export interface ChartSet {
  axis: ChartAxis;
  charts: readonly ChartSpec[];
}

/** The distances from the edges of a canvas to its plot area, in pixels. */
export const PLOT_INSETS = { top: 22, right: 14, bottom: 24, left: 58 };

export const peakOf = ({ lines }: ChartSpec): number =>
  Math.max(0, ...lines.flatMap(({ values }) => values.map((value) => value ?? 0)));

export const singleLineChart = (title: string, unit: ChartUnit, values: SeriesValues): ChartSpec => ({
  title,
  unit,
  lines: [{ label: title, values }],
});

/** Removes the time before the first data, and the charts without data. */
export function fitCharts(all: readonly ChartSpec[], timing: SeriesTiming): ChartSet {
  const times = fitTimes(
    all.flatMap(({ lines }) => lines.map(({ values }) => values)),
    timing,
  );
  const fit = (line: ChartLine) => ({
    ...line,
    values: times.map((_, index) => line.values.at(index - times.length) ?? null),
  });
  const charts = all
    .map((chart) => ({ ...chart, lines: chart.lines.map(fit) }))
    .filter(({ lines }) => lines.some(({ values }) => values.some((value) => value !== null)));
  return { axis: { times }, charts };
}
