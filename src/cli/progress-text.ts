import type { Expected__Output as Expected } from '../generated/covey/v1/Expected.ts';
import type { Outcome__Output as Outcome } from '../generated/covey/v1/Outcome.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { formatElapsed } from '../lib/durations.ts';
import { waitText } from '../lib/wait-text.ts';
import { readProgressWarning, readWarnings } from '../lib/warnings.ts';
import { sanitizeLine } from './output.ts';
import type { WarningPrinter } from './warning-text.ts';

/** Returns the permanent lines for one progress message. `elapsed` is in milliseconds. */
export function progressText(progress: Progress, elapsed: number, warnings: WarningPrinter): string[] {
  const { plan, step, outcome } = progress;
  const warning = readProgressWarning(progress);
  const width = Math.max(0, ...(plan?.steps ?? []).map(({ node }) => node.length));
  return [
    ...(plan === null ? [] : [...warnings.flush(), operationPlanText(plan, width, warnings)]),
    ...(step === null ? [] : [...warnings.flush(), stepLine(step, elapsed)]),
    ...(warning === undefined ? [] : warnings.next(warning, `${formatElapsedPrefix(elapsed)} `)),
    ...(outcome === null ? [] : [...warnings.flush(), outcomeText(outcome, elapsed, warnings)]),
  ];
}

export function operationPlanText(plan: Plan, width: number, warnings: WarningPrinter): string {
  // The API still uses the former name of `covey verify`.
  const operation = plan.operation === 'prove' ? 'verify' : plan.operation;
  const lines = [`Plan: ${operation} ${plan.app}`];
  for (const [index, step] of plan.steps.entries()) {
    if (step.afterCommit && !plan.steps[index - 1]?.afterCommit) {
      lines.push('      -- from here on, a failure no longer undoes the operation --');
    }
    lines.push(`${String(index + 1).padStart(4)}  ${step.node.padEnd(width)}  ${sanitizeLine(step.title)}`);
  }
  if (plan.expected) lines.push(...expectedText(plan.expected));
  // An older peer's warnings name no app, and several apps of one command may get the same text.
  const planWarnings = readWarnings(plan).map((warning) => ({ app: plan.app, ...warning }));
  return [...lines, ...warnings.list(planWarnings)].join('\n');
}

/** Returns the estimates for a move's transfer size and hold time, if there are any. */
function expectedText({ bytes, holdMs }: Expected): string[] {
  const sent = bytes < 0 ? [] : [`about ${(bytes / 1_000_000).toFixed(1)} MB to transfer`];
  const held =
    holdMs < 0
      ? []
      : [`requests held for about ${formatElapsed(Math.max(holdMs, 1_000))}, as measured last time`];
  const all = [...sent, ...held];
  return all.length === 0 ? [] : [`Expected: ${all.join('; ')}`];
}

export const isStepInProgress = (step: StepProgress | null): boolean =>
  step?.state === 'RUNNING' || step?.state === 'UNDOING';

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

function outcomeText(outcome: Outcome, elapsed: number, warnings: WarningPrinter): string {
  const lines = [`${formatElapsedPrefix(elapsed)} ${outcome.app}: done`];
  if (outcome.deployId !== '') lines[0] += `, deploy ${outcome.deployId}`;
  if (outcome.wait) lines.push(sanitizeLine(waitText(outcome.wait)));
  if (outcome.wait?.fix) lines.push(`    fix: ${sanitizeLine(outcome.wait.fix)}`);
  if (outcome.silentNodes.length > 0) {
    lines.push(
      `warning: ${outcome.silentNodes.join(', ')} did not confirm the change yet and will apply it as soon as possible.`,
    );
  }
  if (outcome.formerSlave !== '' && !warnings.hasShown('slave-removed', outcome.app)) {
    lines.push(
      `warning: ${outcome.formerSlave} is no longer the slave. The app has no slave, so its volumes are not replicated.`,
    );
  }
  lines.push(...outcome.snapshots.map((name) => `saved snapshot ${sanitizeLine(name)}`));
  return lines.join('\n');
}

export function formatElapsedPrefix(elapsed: number): string {
  return `[${(elapsed / 1000).toFixed(1).padStart(5)}s]`;
}
