import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import type { MeasuredRun } from './measure.ts';

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

export const verdict = (isMet: boolean): string => (isMet ? 'met' : '**missed**');

export function describeRun({ durationMs, longestWaitMs, failures }: MeasuredRun): string {
  const [first] = failures;
  const example = first ? ` (${first.node}, ${first.way}: ${first.problem})` : '';
  return `${seconds(durationMs)}, longest wait ${seconds(longestWaitMs)}, ${failures.length} failed${example}`;
}

export function scenariosTable(results: ReadonlyMap<string, readonly MeasuredRun[]>): string {
  const rows = [...results].map(([name, runs]) => {
    const waits = runs.map(({ longestWaitMs }) => longestWaitMs);
    return [
      `\`${name}\``,
      seconds(median(runs.map(({ durationMs }) => durationMs))),
      `${runs.flatMap(({ samples }) => samples).length}`,
      `${runs.flatMap(({ failures }) => failures).length}`,
      seconds(median(waits)),
      seconds(Math.max(...waits)),
    ];
  });
  return markdown(['Scenario', 'Duration', 'Requests', 'Failed', 'Longest wait', 'Worst round'], rows);
}

/** Returns the median time of each kind of step, summed over the nodes that run it. */
export function stepsTable(name: string, runs: readonly MeasuredRun[]): string {
  const kindOf = ({ title }: { title: string }) => title.replace(/node\d+/g, 'NODE');
  const kinds = new Set(runs.flatMap(({ steps }) => steps.map(kindOf)));
  const rows = [...kinds].map((kind) => {
    const totals = runs.map(({ steps }) =>
      steps.filter((step) => kindOf(step) === kind).reduce((sum, { ms }) => sum + ms, 0),
    );
    return [kind, seconds(median(totals))];
  });
  return markdown([`Step of \`${name}\``, 'Median'], rows);
}
