// uPlot is large, so this module is loaded only when a chart appears.
import uPlot from 'uplot';
import { onThemeChange } from '../ui/theme.ts';
import { type ChartAxis, type ChartLine, type ChartSpec, PLOT_INSETS } from './model.ts';
import type { SeriesValues } from './series.ts';
import { formatTimeTick } from './time-labels.ts';

const CHARACTER_WIDTH_PX = 6.5;

export interface PlotContent {
  chart: ChartSpec;
  axis: ChartAxis;
  /** The ticks of the value axis. The last one is its top. */
  ticks: number[];
}

/** Draws a chart that follows the element's size and the theme. Returns a function that removes it. */
export function drawPlot(element: HTMLElement, content: PlotContent): () => void {
  const { chart, axis, ticks } = content;
  const size = () => ({ width: element.clientWidth, height: element.clientHeight });
  const options: uPlot.Options = {
    ...size(),
    ms: 1,
    padding: [PLOT_INSETS.top, PLOT_INSETS.right, 0, 0],
    legend: { show: false },
    // The chart has its own cursor, which also works by keyboard and by touch.
    cursor: { show: false },
    scales: { x: { time: !axis.isElapsed }, y: { range: [0, ticks.at(-1) ?? 1] } },
    axes: axesOf(element, content),
    series: [{}, ...chart.lines.map((line) => seriesOf(element, line))],
  };
  const plot = new uPlot(options, [[...axis.times], ...chart.lines.map(drawnValuesOf)], element);
  const resizes = new ResizeObserver(() => plot.setSize(size()));
  resizes.observe(element);
  const stopFollowingTheme = onThemeChange(() => plot.redraw(false));
  return () => {
    stopFollowingTheme();
    resizes.disconnect();
    plot.destroy();
  };
}

/** Returns a function that resolves a CSS color in the current theme, which a canvas cannot do. */
const themeColor = (element: HTMLElement, color: string) => (): string => {
  element.style.color = color;
  return getComputedStyle(element).color;
};

function axesOf(element: HTMLElement, { chart, axis, ticks }: PlotContent): uPlot.Axis[] {
  const shared = {
    font: `11px ${getComputedStyle(element).fontFamily}`,
    stroke: themeColor(element, 'var(--muted)'),
    ticks: { show: false },
    gap: 7,
  };
  return [
    {
      ...shared,
      size: PLOT_INSETS.bottom,
      space: 64,
      grid: { show: false },
      values: (plot, times, _axis, _space, stepMs) =>
        times.map((at) => {
          const label = formatTimeTick(axis, at, stepMs);
          const isClipped =
            PLOT_INSETS.left + plot.valToPos(at, 'x') + (label.length * CHARACTER_WIDTH_PX) / 2 > plot.width;
          return isClipped ? null : label;
        }),
    },
    {
      ...shared,
      size: PLOT_INSETS.left,
      grid: { stroke: themeColor(element, 'var(--line)'), width: 1 },
      splits: () => ticks,
      values: () => ticks.map((value) => (value === 0 ? '0' : chart.unit.format(value))),
    },
  ];
}

function seriesOf(element: HTMLElement, line: ChartLine): uPlot.Series {
  const color = line.isBad ? 'var(--bad)' : 'var(--brand)';
  const stroke = themeColor(element, color);
  return {
    stroke,
    width: 1.5,
    fill: themeColor(element, `color-mix(in srgb, ${color} 11%, transparent)`),
    points: { show: false, size: 4, fill: stroke, filter: () => isolatedIndexes(drawnValuesOf(line)) },
  };
}

const drawnValuesOf = ({ values, isBad }: ChartLine) =>
  values.map((value, index) => (!isBad || value || values[index - 1] || values[index + 1] ? value : null));

/** Returns the values between two gaps. They need a dot, because no line leads to them. */
const isolatedIndexes = (values: SeriesValues): number[] =>
  values.flatMap((value, index) =>
    value !== null && values[index - 1] == null && values[index + 1] == null ? [index] : [],
  );
