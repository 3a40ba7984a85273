import { t } from '../i18n.ts';
import { classes } from '../ui/classes.ts';
import { labelledMarkers, type PlacedMarker } from './markers.ts';
import { type ChartLine, PLOT_INSETS } from './model.ts';
import type { PlotContent } from './plot.ts';
import { formatValueTime } from './time-labels.ts';

export interface ChartCursor {
  /** The index of the selected time, which all charts of a grid share. */
  selected: number | undefined;
  onSelect: (index: number | undefined) => void;
  markers: readonly PlacedMarker[];
}

type OverlayProps = PlotContent & ChartCursor;

const INSETS = Object.fromEntries(Object.entries(PLOT_INSETS).map(([side, pixels]) => [side, `${pixels}px`]));
const percent = (fraction: number) => `${fraction * 100}%`;

/** Returns the texts that describe the time at an index. */
function readingAt({ chart, axis, markers }: OverlayProps, index: number) {
  const lineAt = ({ values, ...line }: ChartLine) => {
    const value = values[index] ?? null;
    return { ...line, value, text: value === null ? t('no data') : chart.unit.format(value) };
  };
  return {
    time: formatValueTime(axis, index),
    lines: chart.lines.map(lineAt),
    events: [...new Set(markers.filter((each) => each.index === index).map((each) => each.description))],
  };
}

/**
 * Covers a plot area with its markers, cursor and tooltip. A hidden slider gives keyboards and
 * screen readers access to the same values.
 */
export function ChartOverlay(props: OverlayProps) {
  const { chart, axis, markers, selected, onSelect } = props;
  const last = axis.times.length - 1;
  const index = Math.min(selected ?? last, last);
  const { time, lines, events } = readingAt(props, index);
  const point = ({ currentTarget, clientX }: { currentTarget: HTMLElement; clientX: number }) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    onSelect(Math.max(0, Math.round(((clientX - left) / width) * last)));
  };
  return (
    <div
      class="chart-overlay"
      style={INSETS}
      onPointerDown={point}
      onPointerMove={point}
      onPointerLeave={() => onSelect(undefined)}
    >
      <div aria-hidden="true">
        <Markers markers={markers} />
        {selected !== undefined && <Cursor {...props} index={index} />}
      </div>
      <input
        type="range"
        class="visually-hidden"
        min={0}
        max={last}
        value={index}
        aria-label={chart.title}
        aria-valuetext={[time, ...lines.map(({ label, text }) => t('{}: {}', label, text)), ...events].join(
          '. ',
        )}
        onInput={({ currentTarget }) => onSelect(currentTarget.valueAsNumber)}
        onFocus={() => onSelect(index)}
        onBlur={() => onSelect(undefined)}
      />
    </div>
  );
}

function Markers({ markers }: Pick<ChartCursor, 'markers'>) {
  const labelled = labelledMarkers(markers);
  return markers.map((marker) => (
    <div
      key={marker.at}
      class="chart-marker"
      data-tone="busy"
      style={{ '--position': percent(marker.position) }}
    >
      {labelled.includes(marker) && <span>{marker.label}</span>}
    </div>
  ));
}

function Cursor(props: OverlayProps & { index: number }) {
  const { axis, ticks, index } = props;
  const { time, lines, events } = readingAt(props, index);
  const position = index / (axis.times.length - 1);
  const value = lines[0]?.value;
  return (
    <div class="chart-cursor" style={{ '--position': percent(position) }}>
      {value != null && <i class="chart-dot" style={{ bottom: percent(value / (ticks.at(-1) ?? 1)) }} />}
      <div class={classes('chart-tooltip', position > 0.4 && 'flipped')}>
        <small>{time}</small>
        {lines.map(({ label, text, isBad }) => (
          <p key={label}>
            <i class="chart-dot" data-tone={isBad ? 'bad' : undefined} />
            {lines.length > 1 && label}
            <b>{text}</b>
          </p>
        ))}
        {events.map((event) => (
          <p key={event} class="toned" data-tone="busy">
            {event}
          </p>
        ))}
      </div>
    </div>
  );
}
