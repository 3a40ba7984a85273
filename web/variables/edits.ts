import { INTERNAL_VARIABLE_PREFIX, isVariableName, MAX_VARIABLE_BYTES } from '../../src/lib/input-rules.ts';
import { shellQuote } from '../../src/lib/shell-quote.ts';
import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import type { OperationCall } from '../operations/operation-call.ts';
import { encodeBytesField } from './values.ts';

/** A change to one variable. Only `set` uses the value. */
export interface VariableEdit {
  /** `SERVICE:NAME` for a variable of one service. */
  name: string;
  action: 'set' | 'generate' | 'unset';
  value: string;
}

export const VALUE_SOURCES = [
  ['set', t('Enter a value')],
  ['generate', t('Generate')],
] as const;

export const variableNameError = (name: string): string | undefined =>
  isVariableName(name)
    ? undefined
    : t(
        'Use at most 128 letters, digits, "_", "." and "-", and do not start with {}.',
        INTERNAL_VARIABLE_PREFIX,
      );

export const valueSizeError = (value: string, maxBytes = MAX_VARIABLE_BYTES): string | undefined =>
  new Blob([value]).size > maxBytes ? t('The value is larger than {}.', formatSize(maxBytes)) : undefined;

/** Returns one edit for each name, sorted by name. A later edit replaces an earlier one. */
export const mergeEdits = (
  earlier: readonly VariableEdit[],
  later: readonly VariableEdit[],
): VariableEdit[] =>
  [...new Map([...earlier, ...later].map((edit) => [edit.name, edit])).values()].sort((a, b) =>
    a.name.localeCompare(b.name),
  );

const namesOf = (edits: readonly VariableEdit[], action: VariableEdit['action']) =>
  edits.filter((edit) => edit.action === action).map(({ name }) => name);

/** Returns the `variables` of an `Up` request. */
export const variableChangesOf = (edits: readonly VariableEdit[]) => ({
  set: edits
    .filter(({ action }) => action === 'set')
    .map(({ name, value }) => ({ name, value: encodeBytesField(value) })),
  generate: namesOf(edits, 'generate'),
  unset: namesOf(edits, 'unset'),
});

/** Returns the call that applies all edits. Its command prompts for the values. */
export function variablesCall(app: string, edits: readonly VariableEdit[]): OperationCall {
  const variables = variableChangesOf(edits);
  const set = [...namesOf(edits, 'set'), ...variables.generate.flatMap((name) => ['--generate', name])];
  const command = Object.entries({ set, remove: variables.unset })
    .filter(([, names]) => names.length > 0)
    .map(([verb, names]) => ['covey', 'env', verb, app, ...names].map(shellQuote).join(' '))
    .join(' && ');
  return { method: 'Up', request: { app, variables }, command };
}
