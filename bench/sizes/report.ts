import { drawChart, linearAxis } from '../chart.ts';
import type { MeasuredRun } from '../cutover/measure.ts';
import { seconds, verdict } from '../cutover/table.ts';
import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';

export interface SizeResult {
  gib: number;
  files: number;
  /** The downtime of a copy with tar over SSH. */
  tarMs: number;
  moves: MeasuredRun[];
}

/** The targets for the largest size. */
const MAX_GROWTH = 1.2;
const MIN_GAIN_OVER_TAR = 20;

const waitsOf = ({ moves }: SizeResult): number[] => moves.map(({ longestWaitMs }) => longestWaitMs);
const pauseOf = (result: SizeResult): number => median(waitsOf(result));

export function sizesTable(results: readonly SizeResult[]): string {
  const rows = results.map((result) => [
    `${result.gib} GiB, ${result.files.toLocaleString('en')} files`,
    seconds(pauseOf(result)),
    seconds(Math.max(...waitsOf(result))),
    `${result.moves.flatMap(({ failures }) => failures).length}`,
    seconds(result.tarMs),
  ]);
  return markdown(['Data', 'Longest wait', 'Worst round', 'Failed', 'Stop, tar over SSH, start'], rows);
}

/** @param results sorted by size */
export function sizeTargetsTable(results: readonly SizeResult[]): string {
  const [smallest, largest] = [results[0], results.at(-1)];
  if (!smallest || !largest) throw new Error('No size was measured.');
  const growth = pauseOf(largest) / pauseOf(smallest);
  const gain = largest.tarMs / pauseOf(largest);
  return markdown(
    [`Longest wait with ${largest.gib} GiB`, 'Ratio', 'Target'],
    [
      [
        `Longer than with ${smallest.gib} GiB`,
        growth.toFixed(2),
        `at most ${MAX_GROWTH}: ${verdict(growth <= MAX_GROWTH)}`,
      ],
      [
        'Shorter than tar over SSH',
        gain.toFixed(0),
        `at least ${MIN_GAIN_OVER_TAR}: ${verdict(gain >= MIN_GAIN_OVER_TAR)}`,
      ],
    ],
  );
}

export function pauseChart(results: readonly SizeResult[]): string {
  const lineOf = (name: string, msOf: (result: SizeResult) => number) => {
    const points = results.map((result) => ({ x: result.gib, y: msOf(result) / 1_000 }));
    return { label: `${name}: ${points.at(-1)?.y.toFixed(1)} s`, points };
  };
  const series = [lineOf('covey move', pauseOf), lineOf('Stop, tar over SSH, start', ({ tarMs }) => tarMs)];
  const points = series.flatMap((line) => line.points);
  return drawChart({
    title: 'How long clients wait while an app moves to another server',
    x: linearAxis('Size of the data', 'GiB', Math.max(...points.map(({ x }) => x))),
    y: linearAxis('Longest wait', 's', Math.max(...points.map(({ y }) => y))),
    series,
  });
}
