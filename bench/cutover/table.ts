import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import type { MeasuredRun } from './measure.ts';
import type { ScenarioName } from './scenarios.ts';

type Results = ReadonlyMap<ScenarioName, readonly MeasuredRun[]>;

/** How much longer than in `bare` each measure may be. */
const TARGETS = [
  { title: 'Longest wait in a move', scenario: 'move', measure: 'longestWaitMs', extraMs: 300 },
  { title: 'Duration of a redeploy', scenario: 'redeploy', measure: 'durationMs', extraMs: 2_000 },
] as const;

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

export const verdict = (isMet: boolean): string => (isMet ? 'met' : '**missed**');

export function describeRun({ durationMs, longestWaitMs, failures }: MeasuredRun): string {
  const [first] = failures;
  const example = first ? ` (${first.node}, ${first.way}: ${first.problem})` : '';
  return `${seconds(durationMs)}, longest wait ${seconds(longestWaitMs)}, ${failures.length} failed${example}`;
}

export function scenariosTable(results: Results): string {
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

/** Compares each round with `bare` in the same round, and shows the median of the differences. */
export function targetsTable(results: Results): string {
  const bare = results.get('bare');
  const rows = TARGETS.flatMap(({ title, scenario, measure, extraMs }) => {
    const runs = results.get(scenario);
    if (!runs || !bare) return [];
    const extra = median(runs.map((run, round) => run[measure] - (bare[round]?.[measure] ?? Number.NaN)));
    return [[title, seconds(extra), `${seconds(extraMs)}: ${verdict(extra <= extraMs)}`]];
  });
  return markdown(['Measure', 'Longer than `bare` by', 'Target'], rows);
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
  return markdown([`Step of a ${name}`, 'Median'], rows);
}
