import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { HOUR_MS } from '../../src/lib/durations.ts';
import { settingChangeText } from '../../src/lib/setting-changes.ts';
import { containsWords, wordsOf } from '../search/match.ts';
import { describeOutcome, initiatorOf, operationTitleOf, operationTypeOf } from './describe.ts';

/** The criteria of the activity page. An empty value matches every operation. */
export interface ActivityFilter {
  text: string;
  type: string;
  user: string;
  outcome: string;
  /** The maximum age. */
  hours: string;
}

export const NO_ACTIVITY_FILTER: ActivityFilter = { text: '', type: '', user: '', outcome: '', hours: '' };

function searchTextOf(operation: PastOperation): string {
  const { app, id, by, gitCommit, errorMessage, output, fromMaster, toMaster, source } = operation;
  const labels = [
    operationTitleOf(operation),
    describeOutcome(operation).word,
    ...operation.changes.map(settingChangeText),
  ];
  return [...labels, app, id, by, gitCommit, errorMessage, output, fromMaster, toMaster, source].join(' ');
}

export const filterActivity = (
  operations: readonly PastOperation[],
  { text, type, user, outcome, hours }: ActivityFilter,
  now = Date.now(),
): PastOperation[] =>
  operations.filter(
    (each) =>
      (!type || operationTypeOf(each) === type) &&
      (!user || initiatorOf(each) === user) &&
      (!outcome || each.outcome === outcome) &&
      (!hours || now - each.ended <= Number(hours) * HOUR_MS) &&
      (!text || containsWords(searchTextOf(each), wordsOf(text))),
  );
