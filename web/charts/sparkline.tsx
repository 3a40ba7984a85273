const [WIDTH, HEIGHT, MARGIN] = [80, 24, 2];

interface RequestSummary {
  total: number;
  series: readonly number[];
}

/** Returns the requests of the last 24 hours by app name. An app without requests has no entry. */
export const useRequestSummaries = (): ReadonlyMap<string, RequestSummary> => new Map();

/** Draws the trend of a series. It is decorative, so put a figure next to it. */
export function Sparkline({ series }: { series: readonly number[] }) {
  const values = series.length === 1 ? [...series, ...series] : series;
  const peak = Math.max(1, ...values);
  const points = values.map((value, index) => {
    const x = (index / (values.length - 1)) * WIDTH;
    const y = HEIGHT - MARGIN - (value / peak) * (HEIGHT - 2 * MARGIN);
    return `${x.toFixed(1)},${y.toFixed(1)}`;
  });
  return (
    <svg
      class="sparkline"
      width={WIDTH}
      height={HEIGHT}
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      aria-hidden="true"
    >
      <polygon points={`0,${HEIGHT} ${points.join(' ')} ${WIDTH},${HEIGHT}`} />
      <polyline points={points.join(' ')} />
    </svg>
  );
}
