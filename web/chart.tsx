import { useState } from 'preact/hooks';
import { t } from './say.ts';

/** Numbers one after the other in time; below 0: nobody knows, and there is no line. */
export interface Curve {
  title: string;
  numbers: readonly number[];
  /** What fills the height; the highest of them where nothing is said. */
  top?: number;
  /** A number in words, with its unit. */
  say: (value: number, at: number) => string;
  isBad?: boolean;
}

/**
 * Curves of the same time below each other. What they are at one moment is read by pointing there,
 * or by the arrow keys; else they say how it is at their end.
 * @param timeOf the moment of a number, in words
 */
export function Charts({ curves, timeOf }: { curves: readonly Curve[]; timeOf: (at: number) => string }) {
  const [pointed, setPointed] = useState<number>();
  const last = Math.max(0, ...curves.map(({ numbers }) => numbers.length - 1));
  const at = Math.min(pointed ?? last, last);
  const told = curves.map(({ title, numbers, say }) => {
    const value = numbers[at] ?? -1;
    return t('{}: {}', title, value < 0 ? t('unknown') : say(value, at));
  });
  const point = ({ currentTarget, offsetX }: PointerEvent) => {
    const { clientWidth } = currentTarget as HTMLElement;
    setPointed(Math.round((Math.min(Math.max(offsetX, 0), clientWidth) / Math.max(1, clientWidth)) * last));
  };
  return (
    <div class="charts">
      {curves.map((curve, index) => (
        <figure key={curve.title} class={curve.isBad ? 'bad' : ''}>
          <figcaption>
            {told[index]} <span class="soft">{mostOf(curve)}</span>
          </figcaption>
          <svg viewBox={`0 0 ${Math.max(1, last)} 100`} preserveAspectRatio="none" aria-hidden="true">
            <path class="area" d={areaOf(curve)} />
            <path d={lineOf(curve)} />
            {pointed !== undefined && <path class="pointed" d={`M${at} 0V100`} />}
          </svg>
        </figure>
      ))}
      <p class="times" aria-hidden="true">
        <span>{timeOf(0)}</span>
        {pointed !== undefined && <b>{timeOf(at)}</b>}
        <span>{timeOf(last)}</span>
      </p>
      <input
        type="range"
        min={0}
        max={last}
        value={at}
        aria-label={t('Time')}
        aria-valuetext={`${timeOf(at)}. ${told.join('. ')}`}
        onInput={({ currentTarget }) => setPointed(Number(currentTarget.value))}
        onPointerMove={point}
        onPointerLeave={() => setPointed(undefined)}
        onBlur={() => setPointed(undefined)}
      />
    </div>
  );
}

/** The highest of them, which says how high the curve is. */
function mostOf({ numbers, say }: Curve): string {
  const most = Math.max(-1, ...numbers);
  return most <= 0 ? '' : t('peak {}', say(most, numbers.indexOf(most)));
}

const topOf = ({ numbers, top }: Curve) => top ?? Math.max(Number.MIN_VALUE, ...numbers);

/** Pieces without a gap: where each begins, and its heights, 0 at the top. */
function piecesOf(curve: Curve): { from: number; heights: number[] }[] {
  const top = topOf(curve);
  const pieces: { from: number; heights: number[] }[] = [];
  curve.numbers.forEach((value, at) => {
    if (value < 0) return;
    const height = Math.round((1 - Math.min(1, value / top)) * 980) / 10 + 1;
    const piece = pieces.at(-1);
    if (piece && (curve.numbers[at - 1] ?? -1) >= 0) piece.heights.push(height);
    else pieces.push({ from: at, heights: [height] });
  });
  return pieces;
}

/** A number alone is a dash, wide enough to be seen, also at the edge. */
const lineOf = (curve: Curve): string =>
  piecesOf(curve)
    .map(({ from, heights }) =>
      heights.length === 1
        ? `M${from - 0.7} ${heights[0]}h1.4`
        : `M${heights.map((height, at) => `${from + at} ${height}`).join('L')}`,
    )
    .join('');

const areaOf = (curve: Curve): string =>
  piecesOf(curve)
    .map(({ from, heights }) => {
      const line = heights.map((height, at) => `${from + at} ${height}`).join('L');
      return `M${from} 100L${line}V100Z`;
    })
    .join('');
