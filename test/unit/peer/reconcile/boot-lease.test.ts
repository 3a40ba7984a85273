import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createReconcileLoop } from '../../../../src/peer/reconcile/loop.ts';
import { loopDeps, view } from './loop-fixture.ts';

const takeover = { after: '10s', max_age: '1h' };
const record = (more: object = {}) =>
  JSON.stringify({
    repo_url: 'https://h/a',
    branch: 'm',
    master: 'n1',
    slave: 'n2',
    deploy_id: 'id',
    takeover,
    ...more,
  });

/** Returns the journal of a slave that was lost while it was starting the app. */
function journal(): string {
  const action = { kind: 'start', folder: '/f', project: 'a', newVolumes: [] };
  const steps = [{ id: 'start@n2', node: 'n2', title: 'start', afterCommit: false, action }];
  const plan = { app: 'a', operation: 'deploy', steps, warnings: [] } as unknown as Plan;
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'n2', plan });
  return JSON.stringify({ ...entry, begun: ['start@n2'] });
}

interface Node {
  covers?: boolean;
  forbids?: boolean;
  /** The current record in Consul. Defaults to `known`, the record in the node's view. */
  record?: string;
  known?: string;
  journal?: string;
  consulIsAway?: boolean;
  /** The new master of a move during which the peer restarted. */
  movesTo?: string;
}

/** Requests a start of app `a`. Returns whether it started, and whether the caller has to retry. */
async function start(node: Node): Promise<{ started: boolean; again: boolean }> {
  let started = false;
  let { movesTo } = node;
  const viewedRecord = node.known ?? record();
  const stored: Record<string, string | undefined> = {
    'app/a': node.record ?? viewedRecord,
    'covey/journal/a': node.journal,
  };
  const assertConsulAvailable = () => {
    if (node.consulIsAway) throw new CoveyError('unavailable', 'no leader');
  };
  const deps = loopDeps({
    compose: {
      up: async () => {
        if (movesTo !== undefined) throw new CoveyError('failed', 'The mount guard refuses the volume.');
        started = true;
      },
    },
    kv: {
      get: async (key: string) => {
        assertConsulAvailable();
        const value = stored[key];
        return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
      },
    },
    locks: { holder: async () => assertConsulAvailable() },
    lease: { covers: () => node.covers ?? true, forbids: () => node.forbids ?? false },
    outgoingMoves: {
      interrupted: () => movesTo,
      end: async () => {
        movesTo = undefined;
      },
    },
    view: () => view({ name: 'a', index: 1, record: parseRecord('a', viewedRecord) }),
  });
  const again = !(await createReconcileLoop(deps).start('a', new AbortController().signal));
  return { started, again };
}

it.each<[string, Node, { started: boolean; again: boolean }]>([
  ['starts if the lease is held', {}, { started: true, again: false }],
  ['waits if the lease is not held', { forbids: true }, { started: false, again: true }],
  [
    'does not start if it has failed over and the local view is outdated',
    { record: record({ master: 'n2', slave: null }) },
    { started: false, again: false },
  ],
  [
    'with automatic failover waits while Consul is unavailable',
    { consulIsAway: true },
    { started: false, again: true },
  ],
  [
    'without automatic failover starts while Consul is unavailable',
    { consulIsAway: true, covers: false },
    { started: true, again: false },
  ],
  [
    'that was moving away waits while Consul is unavailable',
    { consulIsAway: true, covers: false, movesTo: 'n2' },
    { started: false, again: true },
  ],
  [
    'that has moved away does not start, although the local view is outdated',
    { record: record({ master: 'n2', slave: null }), covers: false, movesTo: 'n2' },
    { started: false, again: false },
  ],
  [
    'that was moving away starts if Consul has no journal of the move',
    { covers: false, movesTo: 'n2' },
    { started: true, again: false },
  ],
  [
    'waits if the replica was lost during an uncommitted failover',
    { journal: journal() },
    { started: false, again: true },
  ],
  [
    'without automatic failover starts despite an uncommitted start on the replica',
    { journal: journal(), known: record({ takeover: null }), covers: false },
    { started: true, again: false },
  ],
])('an app %s', async (_what, node, expected) => {
  expect(await start(node)).toEqual(expected);
});
