import { expect, it } from 'vitest';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { createAppLocator } from '../../../../src/handlers/failover/locate-app.ts';
import { recordOnFirstNode } from '../../../support/records.ts';

function startedOn(node: string, more: object = {}) {
  const action = { kind: 'start', folder: '/f', project: 'a', newVolumes: [], ...more };
  const steps = [{ id: 'start', node, title: 'start', afterCommit: false, action }];
  const plan = { operation: 'deploy', steps } as unknown as Plan;
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'n2', plan });
  return { 'covey/journal/a': { ...entry, begun: ['start'] } };
}

const lockedFor = (operation: string, isMasterLost?: boolean) => ({
  'lock/app/a': { node: 'n2', operation, requestId: 'r', since: '', isMasterLost },
});

it.each<[string, string, Record<string, object | undefined>]>([
  ['here', 'nothing has changed', {}],
  ['here', 'an ordinary deploy is running', { ...lockedFor('deploy', false), ...startedOn('n1') }],
  ['here', 'an older peer is taking a snapshot', lockedFor('snapshot')],
  ['here', 'an additional node is starting its services', startedOn('n3', { services: ['web'] })],
  ['undecided', 'a failover holds the lock', lockedFor('deploy', true)],
  ['undecided', 'an older peer holds the lock for a deploy', lockedFor('deploy')],
  ['undecided', 'the holder of the lock is unreadable', { 'lock/app/a': {} }],
  ['undecided', 'an interrupted operation has started it elsewhere', startedOn('n2')],
  ['moved', 'the record has another master', { 'app/a': { ...recordOnFirstNode('a'), master: 'n2' } }],
  ['moved', 'it has been destroyed', { 'app/a': undefined }],
])('an app is %s if %s', async (expected, _, keys) => {
  const stored: typeof keys = { 'app/a': recordOnFirstNode('a'), ...keys };
  const get = async (key: string) =>
    stored[key] && { key, value: JSON.stringify(stored[key]), modifyIndex: 1, createIndex: 1, session: 's' };
  const locate = createAppLocator({ node: 'n1', kv: { get } } as Parameters<typeof createAppLocator>[0]);
  expect(await locate('a', new AbortController().signal)).toBe(expected);
});
