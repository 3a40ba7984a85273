import { useMemo } from 'preact/hooks';
import type { UsageReply__Output as UsageReply } from '../../src/generated/covey/v1/UsageReply.ts';
import { useFetched } from '../state.ts';
import { createCachedCall } from './cached-call.ts';

const REFRESH_MS = 60_000;
const fetchUsage = createCachedCall<UsageReply>('Usage', REFRESH_MS);

const [WIDTH, HEIGHT, MARGIN] = [80, 24, 2];

interface RequestSummary {
  total: number;
  series: readonly number[];
}

/**
 * Returns the requests of the last 24 hours by app name. An app without requests has no entry.
 * Errors are not shown, because a list is usable without it.
 */
export function useRequestSummaries(): ReadonlyMap<string, RequestSummary> {
  const { data } = useFetched(() => fetchUsage({}));
  return useMemo(() => new Map(data?.apps.map((summary) => [summary.app, summary])), [data]);
}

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
