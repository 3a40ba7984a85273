import { useState } from 'preact/hooks';
import { t } from '../i18n.ts';

/** A time series. A negative value means unknown and leaves a gap in the line. */
export interface Curve {
  title: string;
  numbers: readonly number[];
  /** The value at the top of the chart. Defaults to the highest value. */
  top?: number;
  /** Formats a value with its unit. `at` is the value's index. */
  format: (value: number, at: number) => string;
  isBad?: boolean;
}

/**
 * Shows curves stacked on one time axis. The captions show the values at the time selected with the
 * pointer or the arrow keys, or else the last values.
 * @param timeOf formats the time of the value at an index
 */
export function Charts({ curves, timeOf }: { curves: readonly Curve[]; timeOf: (at: number) => string }) {
  const [selected, setSelected] = useState<number>();
  const last = Math.max(0, ...curves.map(({ numbers }) => numbers.length - 1));
  const at = Math.min(selected ?? last, last);
  const captions = curves.map(({ title, numbers, format }) => {
    const value = numbers[at] ?? -1;
    return t('{}: {}', title, value < 0 ? t('unknown') : format(value, at));
  });
  const onPointerMove = ({ currentTarget, offsetX }: PointerEvent) => {
    const { clientWidth } = currentTarget as HTMLElement;
    setSelected(Math.round((Math.min(Math.max(offsetX, 0), clientWidth) / Math.max(1, clientWidth)) * last));
  };
  return (
    <div class="charts">
      {curves.map((curve, index) => (
        <figure key={curve.title} class={curve.isBad ? 'bad' : ''}>
          <figcaption>
            {captions[index]} <span class="soft">{peakLabel(curve)}</span>
          </figcaption>
          <svg viewBox={`0 0 ${Math.max(1, last)} 100`} preserveAspectRatio="none" aria-hidden="true">
            <path class="area" d={areaOf(curve)} />
            <path d={lineOf(curve)} />
            {selected !== undefined && <path class="pointed" d={`M${at} 0V100`} />}
          </svg>
        </figure>
      ))}
      <p class="times" aria-hidden="true">
        <span>{timeOf(0)}</span>
        {selected !== undefined && <b>{timeOf(at)}</b>}
        <span>{timeOf(last)}</span>
      </p>
      <input
        type="range"
        min={0}
        max={last}
        value={at}
        aria-label={t('Time')}
        aria-valuetext={`${timeOf(at)}. ${captions.join('. ')}`}
        onInput={({ currentTarget }) => setSelected(Number(currentTarget.value))}
        onPointerMove={onPointerMove}
        onPointerLeave={() => setSelected(undefined)}
        onBlur={() => setSelected(undefined)}
      />
    </div>
  );
}

/** Returns the label for the highest value, which indicates the scale of the curve. */
function peakLabel({ numbers, format }: Curve): string {
  const peak = Math.max(-1, ...numbers);
  return peak <= 0 ? '' : t('peak {}', format(peak, numbers.indexOf(peak)));
}

const topOf = ({ numbers, top }: Curve) => top ?? Math.max(Number.MIN_VALUE, ...numbers);

/**
 * Splits a curve at its gaps. Each segment has its first index and its y coordinates, where 0 is
 * the top.
 */
function splitAtGaps(curve: Curve): { from: number; heights: number[] }[] {
  const top = topOf(curve);
  const segments: { from: number; heights: number[] }[] = [];
  curve.numbers.forEach((value, at) => {
    if (value < 0) return;
    const height = Math.round((1 - Math.min(1, value / top)) * 980) / 10 + 1;
    const segment = segments.at(-1);
    if (segment && (curve.numbers[at - 1] ?? -1) >= 0) segment.heights.push(height);
    else segments.push({ from: at, heights: [height] });
  });
  return segments;
}

/**
 * Returns the SVG path of the line. An isolated value becomes a dash that is wide enough to be
 * visible even at the edge.
 */
const lineOf = (curve: Curve): string =>
  splitAtGaps(curve)
    .map(({ from, heights }) =>
      heights.length === 1
        ? `M${from - 0.7} ${heights[0]}h1.4`
        : `M${heights.map((height, at) => `${from + at} ${height}`).join('L')}`,
    )
    .join('');

const areaOf = (curve: Curve): string =>
  splitAtGaps(curve)
    .map(({ from, heights }) => {
      const line = heights.map((height, at) => `${from + at} ${height}`).join('L');
      return `M${from} 100L${line}V100Z`;
    })
    .join('');
