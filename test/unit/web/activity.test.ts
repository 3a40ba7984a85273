import { expect, test } from 'vitest';
import type { PastOperation__Output as PastOperation } from '../../../src/generated/covey/v1/PastOperation.ts';
import { formatActivityCsv } from '../../../web/activity/csv.ts';
import { summarizePastOperation } from '../../../web/activity/describe.ts';
import { filterActivity, NO_ACTIVITY_FILTER } from '../../../web/activity/filter.ts';

const HOUR_MS = 3_600_000;
const operation = (fields: Partial<PastOperation>) =>
  ({
    id: 'a',
    app: 'shop',
    operation: 'deploy',
    outcome: 'done',
    by: 'anna',
    begun: 0,
    ended: 1_000,
    fromMaster: '',
    toMaster: '',
    gitCommit: '',
    changes: [],
    errorMessage: '',
    ...fields,
  }) as PastOperation;

test.each([
  [{}, 'abc'],
  [{ user: 'anna' }, 'ab'],
  [{ type: 'cron' }, 'b'],
  [{ type: 'takeover' }, 'c'],
  [{ hours: '1' }, 'c'],
  [{ text: 'FULL shop' }, 'b'],
  [{ outcome: 'failed', user: 'bob' }, ''],
])('the filter %j matches the operations "%s"', (filter, ids) => {
  const operations = [
    operation({}),
    operation({
      id: 'b',
      operation: 'cron clean',
      by: 'anna (token 3f2a)',
      outcome: 'failed',
      errorMessage: 'Disk full',
    }),
    operation({ id: 'c', by: 'bob', takeover: true, ended: 2 * HOUR_MS }),
  ];
  const matches = filterActivity(operations, { ...NO_ACTIVITY_FILTER, ...filter }, 2 * HOUR_MS);
  expect(matches.map(({ id }) => id).join('')).toBe(ids);
});

test('the summary of a failure is the first line of its error', () => {
  expect(summarizePastOperation(operation({ errorMessage: 'The build failed.\n    output' }))).toBe(
    'The build failed.',
  );
});

test('the CSV export escapes quotes and spreadsheet formulas', () => {
  expect(formatActivityCsv([operation({ errorMessage: '=1,"x"\ny' })]).split('\r\n')).toEqual([
    'finished,app,operation,outcome,user,duration_ms,from,to,commit,id,error,details',
    `"1970-01-01T00:00:01.000Z","shop","deploy","done","anna","1000","","","","a","'=1,""x""\ny",""`,
    '',
  ]);
});
