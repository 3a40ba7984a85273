import type { Problem__Output as Problem } from '../../generated/covey/v1/Problem.ts';
import { countText, sanitizeLine } from '../output.ts';

type Printed = Pick<Problem, 'message' | 'fix'>;

/** The notices about safety snapshots that everyday operations leave. */
const SAVED_DATA_REASONS = ['removed-data', 'rolled-back-data', 'undone-data'];

/** Returns the problems section of `covey status` and `covey app show`. */
export function problemsText({ details }: { details: readonly Problem[] }): string {
  const problems = details.filter(({ severity }) => severity === 'error');
  return problems.length === 0 ? 'All is well.' : section('Problems:', problems);
}

/** Returns undefined if there are no notices. Without `showsAll`, safety snapshots share one line. */
export function noticesText(reply: { details: readonly Problem[] }, showsAll = false): string | undefined {
  const details = showsAll ? reply.details : withSavedDataSummary(reply.details);
  const notices = details.filter(({ severity }) => severity === 'notice');
  return notices.length === 0 ? undefined : section('Notices:', notices);
}

function withSavedDataSummary(details: readonly Problem[]): readonly Problem[] {
  const isSavedData = ({ reason }: Problem) => SAVED_DATA_REASONS.includes(reason);
  const saved = details.filter(isSavedData);
  const [first] = saved;
  if (first === undefined || saved.length === 1) return details;
  const volumes = countText(new Set(saved.map(({ volume }) => volume)).size, 'volume');
  const message = `Safety snapshots store earlier data of ${volumes}. To list, restore or delete them, run \`covey status --all\`.`;
  return [...details.filter((each) => !isSavedData(each)), { ...first, message, fix: '' }];
}

/**
 * Prints each fix once, below all of its messages. Messages without a fix come last, so that they
 * do not appear to share the next one.
 */
function section(title: string, problems: readonly Printed[]): string {
  const groups = [...Map.groupBy(problems, ({ fix }) => fix)];
  const lines = groups
    .toSorted(([a], [b]) => Number(a === '') - Number(b === ''))
    .flatMap(([fix, group]) => [
      ...group.map(({ message }) => `  ${sanitizeLine(message)}`),
      ...(fix === '' ? [] : [`    ${sanitizeLine(fix)}`]),
    ]);
  return [title, ...lines].join('\n');
}
