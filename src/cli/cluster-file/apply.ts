// `covey cluster apply`: compares a cluster file with the cluster, and removes the differences.
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { mapInParallel } from '../../lib/parallel.ts';
import { settingChangeText } from '../../lib/setting-changes.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { countText, indentMessage, print, printAdvice, printJson, sanitizeLine } from '../output.ts';
import type { ApplyContext } from './change-app.ts';
import { compareApps } from './compare-apps.ts';
import { compareClusterSections } from './compare-cluster.ts';
import type { Difference } from './difference.ts';

/** Another app may free the domain or create the link target that a change has lacked. */
const RETRIED_CODES: readonly string[] = ['conflict', 'not-found'];

async function findDifferences(context: ApplyContext): Promise<Difference[]> {
  const [cluster, apps] = await Promise.all([
    compareClusterSections(context.session, context.file),
    compareApps(context),
  ]);
  const isRemoval = ({ action }: Difference) => action === 'remove';
  return [...cluster.filter((each) => !isRemoval(each)), ...apps, ...cluster.filter(isRemoval)];
}

export async function applyClusterFile(
  context: ApplyContext,
  { plan, parallel }: { plan: boolean; parallel: number },
): Promise<void> {
  const { session, file, given } = context;
  let differences = await findDifferences(context);
  const unset = [...new Set(file.unset.map(({ name }) => name))];
  if (unset.length > 0)
    printAdvice(`These variables are not set, so the stored values stay: ${unset.join(', ')}`);
  for (const difference of differences) printDifference(context, difference);
  const failures = new Map<string, CoveyError>();
  const isAllowed = ({ needs }: Difference) => needs.every((flag) => given.includes(flag));
  const run = async (ready: readonly Difference[]) => {
    await applyInOrder(context, ready, { parallel, failures });
    if (ready.length > 0) differences = await findDifferences(context);
  };
  // The second round adds what a new app could not get at once.
  for (let round = 0; round < (plan ? 0 : 2); round += 1) {
    const mayRetry = ({ subject }: Difference) =>
      RETRIED_CODES.includes(failures.get(subject)?.code ?? 'conflict');
    await run(differences.filter((each) => each.action !== 'remove' && isAllowed(each) && mayRetry(each)));
  }
  // A removed app may be the one that a failed change was to replace.
  if (!plan && differences.every(({ action }) => action === 'remove'))
    await run(differences.filter(isAllowed));

  if (!plan)
    for (const difference of differences)
      printRemaining(context, difference, failures.get(difference.subject));
  if (differences.length > 0) process.exitCode = EXIT_PROBLEMS;
  if (session.json) printJson({ differences: differences.length });
  else if (differences.length === 0) print('The cluster matches the file.');
  else print(`${countText(differences.length, 'difference')}${plan ? '. Nothing was changed.' : ' left.'}`);
}

/** Applies the apps in parallel, each after those that it depends on, and everything else in turn. */
async function applyInOrder(
  { session }: ApplyContext,
  differences: readonly Difference[],
  { parallel, failures }: { parallel: number; failures: Map<string, CoveyError> },
): Promise<void> {
  const applyOne = async ({ subject, action, after = [], apply }: Difference) => {
    if (after.some((each) => failures.has(each))) return;
    try {
      const warnings = (await apply()) ?? [];
      failures.delete(subject);
      if (session.json) printJson({ applied: { subject, action, warnings } });
      else
        print(
          [
            sanitizeLine(`${subject}: ${action}d`),
            ...warnings.map((each) => indentMessage(`warning: ${each}`)),
          ].join('\n'),
        );
    } catch (thrown) {
      session.signal.throwIfAborted();
      failures.set(subject, asCoveyError(thrown));
    }
  };
  for (let left = differences; left[0] !== undefined;) {
    const [first] = left;
    const pending = new Set(left.map(({ subject }) => subject));
    const free = left.filter(({ after }) => after?.every((each) => !pending.has(each)));
    // In a cycle of links, no app is free.
    const batch = first.after && free.length > 0 ? free : [first];
    await mapInParallel(alternatingNodes(batch), parallel, applyOne);
    left = left.filter((each) => !batch.includes(each));
  }
}

/** Orders the apps so that those which change at the same time are on different nodes. */
function alternatingNodes(differences: readonly Difference[]): Difference[] {
  const byNode = Map.groupBy(differences, ({ node }) => node);
  const turnOf = (each: Difference) => byNode.get(each.node)?.indexOf(each) ?? 0;
  return differences.toSorted((a, b) => turnOf(a) - turnOf(b));
}

function printDifference({ session, file, given }: ApplyContext, difference: Difference): void {
  const { action, subject, changes, needs, path } = difference;
  if (session.json) {
    printJson({ difference: { action, subject, changes, needs, line: file.locate(path) } });
    return;
  }
  const missing = needs.filter((flag) => !given.includes(flag));
  const verb = action === 'remove' && difference.after ? 'destroy' : action;
  const title = `${verb} ${subject}${missing.length > 0 ? ` (needs ${missing.join(' and ')})` : ''}`;
  print(
    [sanitizeLine(title), ...changes.map((change) => `  ${sanitizeLine(settingChangeText(change))}`)].join(
      '\n',
    ),
  );
}

function printRemaining(
  { session, file, given }: ApplyContext,
  difference: Difference,
  error: CoveyError | undefined,
): void {
  const { subject, path, needs, action, changes, after = [] } = difference;
  const missing = needs.filter((flag) => !given.includes(flag)).map((flag) => `\`${flag}\``);
  const reason = error
    ? [error.message, error.hint].filter(Boolean).join('\n')
    : missing.length > 0
      ? `This needs ${missing.join(' and ')}.`
      : action === 'remove'
        ? 'Nothing is removed until all other differences are gone.'
        : `It still differs in ${changes.map(({ key }) => key).join(', ')}.${after.length > 0 ? ` It is applied after ${after.join(', ')}.` : ''}`;
  const line = file.locate(path);
  if (session.json) printJson({ remaining: { subject, line, code: error?.code ?? 'refused', reason } });
  else printAdvice(`${sanitizeLine(`${line}: ${subject} was not applied.`)}\n${indentMessage(reason)}`);
}
