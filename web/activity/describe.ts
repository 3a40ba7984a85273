import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { settingChangeText } from '../../src/lib/setting-changes.ts';
import type { StatusLabel } from '../facts.ts';
import { capitalize, causeOf } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';

/** Returns the type of an operation without its argument: "cron" for "cron cleanup". */
export function operationTypeOf({
  operation,
  action,
  takeover,
  fromMaster,
  toMaster,
}: PastOperation): string {
  if (takeover) return 'takeover';
  const isMove = operation === 'deploy' && fromMaster && toMaster && fromMaster !== toMaster;
  return isMove ? 'move' : (action || operation).replace(/ .*/, '');
}

/** Returns the initiator of an operation, without the ID of their token or event. */
export const initiatorOf = ({ by }: PastOperation): string =>
  by.replace(/ \(token \w+\)$/, '').replace(/^event .*/, 'event');

export function operationTitleOf(operation: PastOperation): string {
  const [, ...details] = (operation.action || operation.operation).split(' ');
  return [capitalize(translateTerm(operationTypeOf(operation))), ...details].join(' ');
}

/** Returns one line with the cause of a failure, or else with the main effect of the operation. */
export function summarizePastOperation(operation: PastOperation): string {
  const { errorMessage, fromMaster, toMaster, source, gitCommit, output, changes } = operation;
  if (errorMessage) return causeOf(errorMessage);
  if (changes.length > 0) return changes.map(settingChangeText).join('; ');
  if (output) return output.trim().split('\n').at(-1) ?? '';
  if (source) return t('Data from {}', source);
  if (fromMaster && toMaster && fromMaster !== toMaster) return t('From {} to {}', fromMaster, toMaster);
  return [toMaster, gitCommit.slice(0, 7)].filter(Boolean).join(' · ');
}

export function describeOutcome({
  outcome,
  pending,
}: Pick<PastOperation, 'outcome' | 'pending'>): StatusLabel {
  if (pending) return { word: outcome === 'done' ? t('Cleanup pending') : t('Undo pending'), tone: 'warn' };
  if (outcome === 'done') return { word: t('Succeeded'), tone: 'ok' };
  return { word: capitalize(translateTerm(outcome)), tone: outcome === 'failed' ? 'bad' : 'warn' };
}
