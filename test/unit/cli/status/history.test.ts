import { expect, test } from 'vitest';
import { historyText } from '../../../../src/cli/status/history.ts';
import type { PastOperation__Output as PastOperation } from '../../../../src/generated/covey/v1/PastOperation.ts';

const ended = Date.UTC(2026, 2, 1, 9, 0, 0);
const row: PastOperation = {
  app: 'shop',
  operation: 'deploy',
  id: 'r',
  by: 'alice',
  coordinator: 'node1',
  begun: ended - 12_000,
  ended,
  outcome: 'done',
  pending: false,
  endedBy: '',
  errorCode: '',
  errorMessage: '',
  fromMaster: '',
  fromSlave: '',
  toMaster: 'node1',
  toSlave: '',
  commit: '0123456789abcdef',
  gitCommit: '0123456789abcdef',
  action: '',
  changes: [],
  generation: 7,
  source: '',
  takeover: false,
  output: '',
  held: 0,
};
const move = { ...row, fromMaster: 'node1', fromSlave: 'node2', toMaster: 'node2', toSlave: 'node1' };
const unchanged = { ...row, toMaster: '', commit: '', gitCommit: '' };

/** Returns the cells of a row, without the time and the app. */
const cellsOf = (operation: PastOperation) => {
  const [, line = ''] = historyText({ operations: [operation], problems: [], details: [] }).split('\n');
  return line.split(/ {2,}/).slice(2);
};

test('prints a table with the error below each failed operation, and warns about unreadable histories', () => {
  const failed = {
    ...move,
    outcome: 'failed',
    errorMessage: 'web exited with 3.\n    no table\nEverything is as it was.',
  };
  expect(
    historyText({ operations: [row, failed], problems: ['The history in x cannot be read.'], details: [] }),
  ).toBe(
    [
      'ENDED                 APP   WHAT    NODES                       COMMIT      BY     TOOK  OUTCOME',
      '2026-03-01T09:00:00Z  shop  deploy  node1                       0123456789  alice  12 s  done',
      '2026-03-01T09:00:00Z  shop  move    node1/node2 -> node2/node1  0123456789  alice  12 s  failed',
      '  web exited with 3.',
      '      no table',
      '  Everything is as it was.',
      'warning: The history in x cannot be read.',
    ].join('\n'),
  );
  expect(historyText({ operations: [], problems: [], details: [] })).toBe('No operations are recorded.');
});

test.each<[string, PastOperation, string, string]>([
  ['a failover', { ...move, takeover: true }, 'takeover', 'node1/node2 -> node2/node1'],
  [
    'a change of the replica',
    { ...row, fromMaster: 'node1', toSlave: 'node3' },
    'deploy',
    'node1 -> node1/node3',
  ],
  ['a redeploy', { ...row, fromMaster: 'node1' }, 'deploy', 'node1'],
  ['a destroy', { ...unchanged, operation: 'destroy', fromMaster: 'node1' }, 'destroy', 'node1'],
  ['a migrate', { ...row, operation: 'migrate', source: 'prod' }, 'migrate from prod', 'node1'],
  ['maintenance', { ...unchanged, operation: 'maintenance on' }, 'maintenance on', '-'],
])('shows the operation and the nodes for %s', (_, operation, label, nodes) => {
  expect(cellsOf(operation).slice(0, 2)).toEqual([label, nodes]);
});

test.each<[string, Partial<PastOperation>]>([
  ['done', {}],
  ['done', { endedBy: 'node1' }],
  ['done, cleanup pending', { pending: true }],
  ['done, finished by node3', { endedBy: 'node3' }],
  ['failed, not undone yet', { outcome: 'failed', pending: true }],
  ['failed, undone by node3', { outcome: 'failed', endedBy: 'node3' }],
  ['cancelled', { outcome: 'cancelled' }],
])('shows the outcome "%s"', (outcome, overrides) => {
  expect(cellsOf({ ...row, ...overrides }).at(-1)).toBe(outcome);
});

test('notes below a successful operation that it removed the slave', () => {
  const forgotten = { ...row, fromMaster: 'node1', fromSlave: 'node2' };
  const lines = (operation: PastOperation) =>
    historyText({ operations: [operation], problems: [], details: [] })
      .split('\n')
      .slice(2);
  expect(lines(forgotten)).toEqual([
    '  This operation removed node2 as the replica, because none was specified.',
  ]);
  expect(lines({ ...forgotten, outcome: 'failed', errorMessage: 'no' })).toEqual(['  no']);
  expect(lines(move)).toEqual([]);
  expect(lines({ ...forgotten, takeover: true, toMaster: 'node2' })).toEqual([]);
});
