import { isDeepStrictEqual } from 'node:util';
import type { Expected__Output as Expected } from '../generated/covey/v1/Expected.ts';
import type { Outcome__Output as Outcome } from '../generated/covey/v1/Outcome.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { ServiceChange__Output as ServiceChange } from '../generated/covey/v1/ServiceChange.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { formatSize } from '../lib/bytes.ts';
import { formatElapsed } from '../lib/durations.ts';
import { settingChangeText } from '../lib/setting-changes.ts';
import { waitText } from '../lib/wait-text.ts';
import { readWarnings } from '../lib/warnings.ts';
import { addsAllEntrances, entranceChangeLines } from './entrance-text.ts';
import { sanitizeLine } from './output.ts';
import type { WarningPrinter } from './warning-text.ts';

export interface PlanTextOptions {
  /** True to list the steps. */
  hasSteps?: boolean | undefined;
  /** A plan of the same operation that the user has seen. Its unchanged parts are not repeated. */
  shown?: Plan | undefined;
  /** True if the command has already printed which operation it runs. */
  isAnnounced?: boolean | undefined;
  /** True if the command has printed the app's entrances. They are not repeated if all are new. */
  areEntrancesListed?: boolean | undefined;
}

/** Returns a plan's heading, the changes to its services and entrances, its steps, its estimates and its warnings. */
export function planLines(plan: Plan, warnings: WarningPrinter, options: PlanTextOptions = {}): string[] {
  const { hasSteps = false, shown, isAnnounced = false, areEntrancesListed = false } = options;
  const ifNew = (linesOf: (plan: Plan) => string[]): string[] =>
    shown && isDeepStrictEqual(linesOf(shown), linesOf(plan)) ? [] : linesOf(plan);
  const details = [
    ...ifNew(({ changes }) => changes.map((change) => `  ${sanitizeLine(settingChangeText(change))}`)),
    ...ifNew(serviceChangeLines),
    ...(areEntrancesListed && addsAllEntrances(plan) ? [] : ifNew(entranceChangeLines)),
    ...(hasSteps ? ifNew(stepListLines) : []),
  ];
  const hasHeading = details.length > 0 || !(shown || isAnnounced);
  return [
    ...(hasHeading ? [`Plan: ${operationText(plan)}`] : []),
    ...details,
    ...(plan.expected && !shown ? expectedText(plan.expected) : []),
    ...warnings.list(readWarnings(plan)),
  ];
}

/** Returns the operation in the user's terms, such as `move shop to node2`. */
function operationText({ app, operation, purpose, newMaster }: Plan): string {
  if (purpose === 'replica') return `change the replication of ${app}`;
  if (operation === 'test-failover') return `test the failover of ${app}`;
  // The API still uses the former name of `covey backup verify`.
  const term = purpose || (operation === 'prove' ? 'verify' : operation);
  return `${term} ${app}${newMaster ? ` to ${newMaster}` : ''}`;
}

const changedServicesOf = (plan: Plan | undefined): ServiceChange[] =>
  (plan?.services ?? []).filter(({ change }) => change !== 'kept');

/** Returns a line for each service that changes, and one for all others. */
function serviceChangeLines(plan: Plan): string[] {
  const changed = changedServicesOf(plan);
  const kept = plan.services.filter((each) => !changed.includes(each)).map(({ service }) => service);
  if (changed.length === 0)
    return kept.length === 0 ? [] : ['  No service has changed, so nothing restarts.'];
  const width = Math.max(...changed.map(({ service }) => service.length));
  const lines = changed.map(({ service, change, reasons, startFirst }) => {
    const why = reasons.length === 0 ? '' : `: ${reasons.join(', ')}`;
    return `${service.padEnd(width)}  ${change}${startFirst ? ' (start-first)' : ''}${why}`;
  });
  if (kept.length > 0) lines.push(`Unchanged: ${kept.join(', ')}`);
  if (plan.restoresData)
    lines.push(
      'If this fails, covey restores the previous release, and its data unless a new service has started.',
    );
  return lines.map((line) => `  ${sanitizeLine(line)}`);
}

function stepListLines({ steps }: Plan): string[] {
  const width = Math.max(0, ...steps.map(({ node }) => node.length));
  return steps.flatMap((step, index) => [
    ...(step.afterCommit && !steps[index - 1]?.afterCommit
      ? ['      -- from here on, a failure no longer undoes the operation --']
      : []),
    `${String(index + 1).padStart(4)}  ${step.node.padEnd(width)}  ${sanitizeLine(step.title)}`,
  ]);
}

/** Returns the estimates for a move's transfer size and hold time, if there are any. */
function expectedText({ bytes, holdMs }: Expected): string[] {
  const sent = bytes < 0 ? [] : [`about ${formatSize(bytes)} to transfer`];
  const held =
    holdMs < 0
      ? []
      : [`requests held for about ${formatElapsed(Math.max(holdMs, 1_000))}, as measured last time`];
  const all = [...sent, ...held];
  return all.length === 0 ? [] : [`Expected: ${all.join('; ')}`];
}

export const isStepInProgress = ({ state }: StepProgress): boolean =>
  state === 'RUNNING' || state === 'UNDOING';

/** Returns a line such as `[  3.2s] node1  build  done`. `elapsed` is in milliseconds. */
export function stepLine(step: StepProgress, elapsed: number): string {
  return `${formatElapsedPrefix(elapsed)} ${stepText(step)}`;
}

/** Returns a text such as `node1  build  running 40%: Step 1`. */
export function stepText(step: StepProgress): string {
  const state = step.state === 'STATE_UNSPECIFIED' ? '' : step.state.toLowerCase();
  const percent = step.state === 'RUNNING' && step.percent >= 0 ? ` ${step.percent}%` : '';
  // The output of a failed step follows in the operation's error, or in a warning.
  const [text = ''] = step.state === 'FAILED' ? step.detail.split('\n', 1) : [step.detail];
  const detail = text === '' ? '' : `: ${sanitizeLine(text)}`;
  return `${step.node}  ${sanitizeLine(step.title)}  ${state}${percent}${detail}`;
}

/** Returns the line for a step that has failed before the operation had a plan. */
export function failedPreparationLine({ title, node }: StepProgress, elapsed: number): string {
  return `${formatElapsedPrefix(elapsed)} The step "${sanitizeLine(title)}" failed on ${node}. The app was not changed.`;
}

/** Returns the `done` line, which scripts match, and the lines that follow it. */
export function outcomeLines(
  outcome: Outcome,
  plan: Plan | undefined,
  elapsed: number,
  warnings: WarningPrinter,
): string[] {
  const changed = changedServicesOf(plan);
  const lines = [`${formatElapsedPrefix(elapsed)} ${outcome.app}: done`];
  // After a backup, the ID of the running release would be mistaken for that of the backup.
  if (outcome.deployId !== '' && !outcome.backup) lines[0] += `, deploy ${outcome.deployId}`;
  if (outcome.rehearsal) return [...lines, ...rehearsalLines(outcome.rehearsal)];
  if (outcome.wait) lines.push(sanitizeLine(waitText(outcome.wait)));
  else if (changed.some(({ startFirst }) => startFirst)) lines.push('No requests were held.');
  if (outcome.wait?.fix) lines.push(`    fix: ${sanitizeLine(outcome.wait.fix)}`);
  if (outcome.silentNodes.length > 0) {
    lines.push(
      `warning: ${outcome.silentNodes.join(', ')} did not confirm the change yet and will apply it as soon as possible.`,
    );
  }
  if (outcome.formerSlave !== '' && !warnings.hasShown('slave-removed', outcome.app)) {
    lines.push(
      `warning: ${outcome.formerSlave} is no longer the replica. The app has no replica, so its volumes are not replicated.`,
    );
  }
  return [...lines, ...savedDataLines(outcome)];
}

const rehearsalLines = ({ node, found, waitMs }: NonNullable<Outcome['rehearsal']>): string[] => [
  sanitizeLine(`The release works on ${node}: ${found}.`),
  waitMs > 0
    ? `A deploy would make clients wait for about ${formatElapsed(Math.max(waitMs, 1_000))}.`
    : 'A deploy would hold no requests.',
];

/** The ID of a backup is abbreviated as in `covey backup list`. Its snapshots are only a means to create it. */
function savedDataLines({ backup, snapshots }: Outcome): string[] {
  if (!backup) return snapshots.map((name) => `saved snapshot ${sanitizeLine(name)}`);
  const size = backup.bytes > 0 ? ` (${formatSize(backup.bytes)})` : '';
  return [`saved backup ${sanitizeLine(backup.id.slice(0, 8))}${size}`];
}

export function formatElapsedPrefix(elapsed: number): string {
  return `[${(elapsed / 1000).toFixed(1).padStart(5)}s]`;
}
