import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { type ChartMarker, placeMarkers } from './markers.ts';
import { type ChartAxis, type ChartSet, type ChartSpec, peakOf } from './model.ts';
import { type ChartCursor, ChartOverlay } from './overlay.tsx';
import type { drawPlot } from './plot.ts';
import { ticksUpTo } from './units.ts';

/** Shows charts as cards. Selecting a time in one of them selects it in all. */
export function ChartGrid({ axis, charts, markers = [] }: ChartSet & { markers?: readonly ChartMarker[] }) {
  const [selected, onSelect] = useState<number>();
  const { data: plot, error } = useFetchedOnce(() => import('./plot.ts'));
  if (error) return <Alert tone="bad" role="alert" title={t('Cannot load the charts. Reload the page.')} />;
  if (charts.length === 0)
    return (
      <Alert
        tone="neutral"
        title={t('No data in this period. Running apps and nodes are recorded every 20 seconds.')}
      />
    );
  const cursor = { selected, onSelect, markers: placeMarkers(markers, axis.times) };
  return (
    <div class="chart-grid">
      {charts.map((chart) => (
        <ChartCard key={chart.title} chart={chart} axis={axis} cursor={cursor} draw={plot?.drawPlot} />
      ))}
    </div>
  );
}

interface ChartCardProps {
  chart: ChartSpec;
  axis: ChartAxis;
  cursor: ChartCursor;
  /** Undefined until the chart library has loaded. */
  draw: typeof drawPlot | undefined;
}

function ChartCard({ chart, axis, cursor, draw }: ChartCardProps) {
  const { title, unit, lines, top = 0, summary } = chart;
  const canvas = useRef<HTMLDivElement>(null);
  const peak = peakOf(chart);
  const content = { chart, axis, ticks: ticksUpTo(Math.max(top, peak), unit) };
  useLayoutEffect(() => (canvas.current ? draw?.(canvas.current, content) : undefined), [draw, chart, axis]);
  // The current interval may not have its first sample yet.
  const latest = lines[0]?.values.at(-1) ?? lines[0]?.values.at(-2);
  return (
    <figure class="card chart">
      <figcaption>
        <div>
          <h3>{title}</h3>
          <small>{summary ?? t('Peak {}', unit.format(peak))}</small>
        </div>
        {!axis.isElapsed && <b>{latest == null ? '–' : unit.format(latest)}</b>}
      </figcaption>
      <div class="chart-body">
        <div class="chart-canvas" ref={canvas} aria-hidden="true" />
        <ChartOverlay {...content} {...cursor} />
      </div>
    </figure>
  );
}
