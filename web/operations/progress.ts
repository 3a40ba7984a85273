import type { UiOperation } from '../../src/ui/operations.ts';
import { appTitleOf, capitalize, formatTimeSpan } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import type { Tone } from '../ui/tone.ts';

/** The terms for the calls whose name is not one. They apply until the plan has arrived. */
const METHOD_TERMS: Record<string, string> = {
  Up: 'deploy',
  ChangeSource: 'deploy',
  OpenMoment: 'deploy',
  RestoreInto: 'restore',
  ProveBackup: 'prove',
  TestFailover: 'test-failover',
  SetFailover: 'configure',
};

/** The terms for `Plan.purpose`, as in the activity log. */
const PURPOSE_TERMS: Record<string, string> = { move: 'move', failover: 'takeover', backup: 'backup' };

export function operationTitleOf({ plan, method, app, rehearsal }: UiOperation): string {
  const purpose = rehearsal ? 'rehearse' : PURPOSE_TERMS[plan?.purpose ?? ''];
  const term = purpose ?? plan?.operation ?? METHOD_TERMS[method] ?? method.toLowerCase();
  const title = term === 'test-failover' ? t('Failover test') : capitalize(translateTerm(term));
  return `${title} ${appTitleOf({ name: plan?.app ?? app })}`.trim();
}

export const currentStepOf = ({ steps }: UiOperation) =>
  Object.values(steps).findLast(({ state }) => state === 'RUNNING' || state === 'UNDOING');

/** Returns the outcome of an operation, or its current step. */
export function describeProgress(operation: UiOperation): string {
  const { ended, error, begun, plan, rehearsal } = operation;
  if (error) return error.code === 'cancelled' ? t('Cancelled') : t('Failed');
  if (ended !== undefined) return t('Done in {}', formatTimeSpan(ended - begun));
  const step = currentStepOf(operation);
  if (!step) return plan || rehearsal ? t('In progress') : t('Computing the plan');
  const title = t('{} on {}', step.title, step.node);
  return step.state === 'UNDOING' ? t('Undoing: {}', title) : capitalize(title);
}

export function operationToneOf({ ended, error, warnings }: UiOperation): Tone {
  if (error) return 'bad';
  if (ended === undefined) return 'busy';
  return warnings.length > 0 ? 'warn' : 'ok';
}
