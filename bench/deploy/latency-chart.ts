import { drawChart, linearAxis } from '../chart.ts';
import type { MeasuredRun } from '../cutover/measure.ts';

/** Plots every request of the move with the median longest wait. */
export function latencyChart(moves: readonly MeasuredRun[], rate: number): string {
  const typical = moves.toSorted((a, b) => a.longestWaitMs - b.longestWaitMs)[Math.floor(moves.length / 2)];
  if (!typical) throw new Error('No move was measured.');
  const points = typical.samples.map(({ at, wait }) => ({ x: at / 1_000, y: wait / 1_000 }));
  return drawChart({
    title: `Request latency during a move: ${points.length} requests at ${rate} per second, ${typical.failures.length} failed`,
    x: linearAxis('Start of the request', 's', Math.max(...points.map(({ x }) => x))),
    y: linearAxis('Time to the response', 's', Math.max(...points.map(({ y }) => y))),
    series: [{ points }],
  });
}
