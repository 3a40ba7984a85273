import { describe, expect, it, vi } from 'vitest';
import { JOURNAL_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { type JournalEntry, newJournalEntry, readJournal } from '../../../../src/engine/journal.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import { runAutomaticOperation, runOperation } from '../../../../src/engine/operations/operation.ts';
import { createOperationTracker } from '../../../../src/engine/operations/operation-tracker.ts';
import { createPlanBuilder, type Step } from '../../../../src/engine/plan.ts';
import { createReplicationGate } from '../../../../src/handlers/volumes/sets/replication-gate.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const logger = createLogger({ level: 'silent' });
const RECORD = JSON.stringify({
  repo_url: 'https://h/shop',
  branch: 'm',
  master: 'n1',
  slave: 'n2',
  volumes: ['shop_data'],
});
const SNAPSHOTS = { snapshots: { shop_data: 'shop_data@1' } };
const start = { kind: 'start', folder: '/f', project: 'shop', newVolumes: [] } as const;

/** Returns the journal of a deploy that has saved the data on n1 and started the new release there. */
function interruptedDeploy(): JournalEntry {
  const steps = createPlanBuilder('n1');
  const saved = steps.add('n1', 'snapshot', { kind: 'snapshot', volumes: ['shop_data'], project: 'shop' });
  steps.add('n1', 'start', { ...start, newVolumes: [] });
  const plan = { operation: 'deploy', steps: steps.list } as const;
  const entry = newJournalEntry({ requestId: 'deploy', coordinator: 'n1', plan });
  return { ...entry, begun: steps.list.map(({ id }) => id), results: { [saved]: SNAPSHOTS } };
}

/** Runs the real engine on the slave n2, whose master n1 is down until `state.isMasterUp` is set. */
function cluster(journal = interruptedDeploy()) {
  const kv = fakeKv();
  kv.write('app/shop', RECORD);
  kv.write('covey/journal/shop', JSON.stringify(journal));
  const state = { isMasterUp: false, startFails: false };
  const onMaster: unknown[][] = [];
  const deps = fakeContext({
    node: 'n2',
    kv,
    acquire: async () => ({
      signal,
      fence: 1,
      guard: { op: 'check-session', key: 'lock/app/shop', session: 's' },
      release: async () => undefined,
    }),
    members: async () => [
      { name: 'n1', state: state.isMasterUp ? 'alive' : 'failed' },
      { name: 'n2', state: 'alive' },
    ],
    performerFor: () => ({
      run: async ({ node, action }: Step) => {
        if (node === 'n1') onMaster.push([action.kind]);
        if (state.startFails) throw new CoveyError('failed', 'The disk is full.');
      },
      undo: async ({ node, action }: Step, result: unknown) => {
        if (node === 'n1') onMaster.push([`undo ${action.kind}`, result]);
      },
    }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000 },
    observer: joinObservers([], logger),
    appKeyPrefixes: () => [],
  }) as unknown as Parameters<typeof runOperation>[0];

  function failOver(requestId: string): Promise<void> {
    const request = { app: 'shop', kind: 'deploy', by: 'n2', isTakeover: true, isMasterLost: true } as const;
    return runOperation(deps, { ...request, requestId, signal, emit: () => undefined }, (operation) => {
      const steps = createPlanBuilder('n2');
      steps.add('n2', 'start', { ...start, newVolumes: [] });
      steps.seal('commit');
      const record = parseRecord('shop', RECORD);
      const existing = { name: 'shop', record, index: kv.entries.get('app/shop')?.modifyIndex ?? 0 };
      const plan = { app: 'shop', operation: 'deploy', steps: steps.list, warnings: [] } as const;
      return operation.execute(
        plan,
        existing,
        { record: { ...record, master: 'n2', slave: null } },
        requestId,
      );
    });
  }
  const recover = () => runAutomaticOperation(deps, { app: 'shop', kind: 'recover', signal }, async () => {});
  return { kv, state, onMaster, failOver, recover };
}

describe('a failover after an interrupted operation', () => {
  it('abandons the steps on the lost master when it commits', async () => {
    const { kv, onMaster, failOver } = cluster();
    await failOver('first');
    expect(await readJournal(kv, 'shop', signal)).toBeUndefined();
    expect(onMaster).toEqual([]);
  });

  it('leaves those steps to be undone on the returning master, however often it fails', async () => {
    const { kv, state, onMaster, failOver, recover } = cluster();
    state.startFails = true;
    for (const id of ['first', 'second']) await expect(failOver(id)).rejects.toThrow('The disk is full.');
    state.isMasterUp = true;
    await recover();
    expect(onMaster).toEqual([
      ['undo start', undefined],
      ['undo snapshot', SNAPSHOTS],
    ]);
    expect(await readJournal(kv, 'shop', signal)).toBeUndefined();
  });

  it('does not wait for the cleanup of a committed operation on the lost master', async () => {
    const entry = interruptedDeploy();
    const steps = entry.steps.map((step) => ({ ...step, afterCommit: true }));
    const { onMaster, failOver } = cluster({ ...entry, steps, committed: true });
    await failOver('first');
    expect(onMaster).toEqual([]);
  });
});

it('a master does not replicate the data of an interrupted operation before its undo', async () => {
  const { kv, state, recover } = cluster();
  const lease = { covers: () => true, forbids: () => false };
  const fences = { passCount: () => 0 };
  const gate = createReplicationGate({ node: 'n1', kv, fences, lease, consulHasLeader: () => true });
  expect(await gate.isOpen('shop', signal)).toBe(false);
  state.isMasterUp = true;
  await recover();
  expect(await gate.isOpen('shop', signal)).toBe(true);
});

it.each([
  ['deploy', 'held', { running: { operation: 'deploy' } }],
  ['deploy', undefined, { unfinished: { startedOn: ['n1'] } }],
  ['recover', 'held', { unfinished: { startedOn: ['n1'] } }],
])(
  'the tracker reports a journal with a lock for %s and the session %s',
  async (operation, session, expected) => {
    const value = JSON.stringify({ node: 'n1', operation, requestId: 'r', since: '' });
    async function* watch() {
      yield {
        index: 1,
        entries: [
          { key: 'lock/app/shop', value, modifyIndex: 1, createIndex: 1, ...(session && { session }) },
        ],
      };
    }
    const tracker = createOperationTracker({ ...cluster().kv, watch }, logger);
    await tracker.run(signal);
    expect(tracker.of('shop')).toMatchObject(expected);
    expect(tracker.of('blog')).toBeUndefined();
  },
);

it('the tracker reads only the journal of an app whose lock has been released', async () => {
  const { kv } = cluster();
  const value = JSON.stringify({ node: 'n1', operation: 'deploy', requestId: 'r', since: '' });
  const lock = (app: string, modifyIndex: number, session?: string) => ({
    key: `lock/app/${app}`,
    value,
    modifyIndex,
    createIndex: 1,
    ...(session && { session }),
  });
  const [list, get] = [vi.fn(kv.list), vi.fn(kv.get)];
  async function* watch() {
    yield { index: 1, entries: [lock('blog', 1), lock('shop', 1)] };
    yield { index: 2, entries: [lock('blog', 2, 'held'), lock('shop', 1)] };
    yield { index: 3, entries: [lock('blog', 3), lock('shop', 1)] };
    expect(tracker.of('shop')).toHaveProperty('unfinished');
    await kv.remove(`${JOURNAL_PREFIX}shop`);
    get.mockRejectedValueOnce(new CoveyError('unavailable', 'No leader.'));
    // The watch has merged the acquisition and the release.
    yield { index: 5, entries: [lock('blog', 3), lock('shop', 5)] };
    yield { index: 6, entries: [lock('blog', 6, 'held'), lock('shop', 5)] };
  }
  const tracker = createOperationTracker({ list, get, watch }, logger);
  await tracker.run(signal);
  expect(list).toHaveBeenCalledOnce();
  expect(get.mock.calls.map(([key]) => key.slice(JOURNAL_PREFIX.length))).toEqual(['blog', 'shop', 'shop']);
  expect(tracker.of('shop')).toBeUndefined();
});
