import { describe, expect, it } from 'vitest';
import { formatOperations, type PastOperation } from '../../../../../src/app/history.ts';
import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../../../../src/app/keys.ts';
import {
  diffFinishedOperations,
  diffStartedOperations,
} from '../../../../../src/handlers/events/detect/operations.ts';
import { APP, NOW } from './observations.ts';

const draft = { operation: 'deploy', by: 'alice', begun: NOW - 9_000 };
const journal = (more: object = {}, app = APP) => ({
  key: `${JOURNAL_PREFIX}${app}`,
  value: JSON.stringify({
    operation: 'deploy',
    requestId: 'r1',
    coordinator: 'node2',
    steps: [],
    begun: [],
    draft,
    ...more,
  }),
});
const past = (more: Partial<PastOperation> = {}): PastOperation => ({
  operation: 'deploy',
  by: 'alice',
  begun: NOW - 9_000,
  id: 'r1',
  coordinator: 'node2',
  ended: NOW - 1_000,
  outcome: 'done',
  pending: false,
  ...more,
});
const history = (...operations: PastOperation[]) => ({
  key: `${OPERATIONS_PREFIX}${APP}`,
  value: formatOperations(operations),
});

describe('operation.started', () => {
  it('is reported for a new journal, with the name of the requested operation', () => {
    const rollback = journal({ draft: { ...draft, operation: 'rollback' } });
    expect(diffStartedOperations([], [rollback], NOW)).toEqual([
      {
        kind: 'operation.started',
        at: NOW - 9_000,
        app: APP,
        node: 'node2',
        text: `Operation "rollback" of ${APP} started on node2, requested by alice.`,
        details: { operation: 'rollback', id: 'r1', by: 'alice' },
      },
    ]);
  });

  it.each([
    ['is reported for a journal of an older version', [], [journal({ draft: undefined })], 1],
    ['is not reported again if the journal is updated', [journal()], [journal({ begun: ['stop@node1'] })], 0],
    ['is reported for the next operation of the same app', [journal()], [journal({ requestId: 'r2' })], 1],
    ['is reported for an operation of another app', [journal()], [journal(), journal({}, 'other')], 1],
    ['is not reported if a journal is removed', [journal()], [], 0],
    ['is not reported for an unreadable journal', [], [{ key: `${JOURNAL_PREFIX}x`, value: '{' }], 0],
    [
      'is not reported for a "leave" operation',
      [],
      [journal({ draft: { ...draft, operation: 'leave' } })],
      0,
    ],
  ])('%s', (_, before, after, count) => {
    expect(diffStartedOperations(before, after, NOW)).toHaveLength(count);
  });
});

describe('the operation history', () => {
  const eventsOf = (before: PastOperation[], after: PastOperation[]) =>
    diffFinishedOperations(before.length > 0 ? [history(...before)] : [], [history(...after)], NOW);
  const failed = past({ outcome: 'failed', error: { code: 'failed', message: 'no disk' } });

  it('reports a successful operation as operation.done', () => {
    expect(eventsOf([], [past()])).toEqual([
      {
        kind: 'operation.done',
        at: NOW - 1_000,
        app: APP,
        node: 'node2',
        text: `Operation "deploy" of ${APP} succeeded.`,
        details: { operation: 'deploy', id: 'r1', by: 'alice', elapsedMs: '8000' },
      },
    ]);
  });

  it('reports a failed operation with its error', () => {
    expect(eventsOf([], [failed])).toMatchObject([
      {
        kind: 'operation.failed',
        text: `Operation "deploy" of ${APP} failed: no disk`,
        details: { error: 'no disk' },
      },
    ]);
  });

  it.each([
    ['reports a cancelled operation', [], [past({ outcome: 'cancelled' })], ['operation.cancelled']],
    ['reports nothing if it is unchanged', [past()], [past()], []],
    ['reports only the new operation', [past()], [past(), past({ id: 'r2' })], ['operation.done']],
    [
      'reports an operation that ran again with the same ID',
      [failed],
      [past({ ended: NOW })],
      ['operation.done'],
    ],
    ['does not report maintenance as an operation', [], [past({ operation: 'maintenance on' })], []],
    [
      'reports operation.settled once an interrupted operation is undone',
      [{ ...failed, pending: true }],
      [{ ...failed, endedBy: 'node3' }],
      ['operation.settled'],
    ],
    [
      'reports nothing while an interrupted operation is still pending',
      [{ ...failed, pending: true }],
      [{ ...failed, pending: true }],
      [],
    ],
  ])('%s', (_, before, after, kinds) => {
    expect(eventsOf(before, after).map(({ kind }) => kind)).toEqual(kinds);
  });

  it('names the node that undid an interrupted operation', () => {
    const [settled] = eventsOf([{ ...failed, pending: true }], [{ ...failed, endedBy: 'node3' }]);
    expect(settled).toMatchObject({
      node: 'node3',
      text: `The interrupted operation "deploy" of ${APP} was undone.`,
    });
  });

  it('reports nothing if it is unreadable', () => {
    expect(diffFinishedOperations([], [{ key: `${OPERATIONS_PREFIX}${APP}`, value: '{' }], NOW)).toEqual([]);
  });
});
