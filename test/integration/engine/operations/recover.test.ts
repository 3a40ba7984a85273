import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { formatHold, holdKey, parseHold } from '../../../../src/app/hold.ts';
import { JOURNAL_PREFIX } from '../../../../src/app/keys.ts';
import { createLocks, type Locks } from '../../../../src/consul/lock.ts';
import { newJournalEntry, readJournal } from '../../../../src/engine/journal.ts';
import { runOperation } from '../../../../src/engine/operations/operation.ts';
import type { Action, Step } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { consul, kv, useConsul } from '../../../support/consul-fixture.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const APP = 'foo_master.12345';
const KEY = `${JOURNAL_PREFIX}${APP}`;
const signal = new AbortController().signal;

useConsul();
let locks: Locks;
beforeAll(() => {
  locks = createLocks(consul.client);
});
afterEach(async () => {
  await kv.remove(KEY);
  await kv.remove(`app/${APP}`);
  await kv.remove(holdKey(APP));
});

const step = (node: string, kind: 'stop' | 'start' | 'clear', afterCommit = false): Step => {
  const deployment = { folder: `/deploy/${APP}-x`, project: 'foo' };
  const actions: Record<typeof kind, Action> = {
    stop: { kind: 'stop', ...deployment, images: {}, running: true },
    start: { kind: 'start', ...deployment, newVolumes: [] },
    clear: { kind: 'clear', ...deployment, name: APP, everything: true, volumes: [], leftTo: '' },
  };
  return { id: `${kind}@${node}`, node, title: kind, afterCommit, action: actions[kind] };
};

/** Holds the requests for the app on n1 at the node `to`, and returns the matching step. */
async function holdRequests(to: string): Promise<Step> {
  const hold = { node: to, from: 'n1', operation: 'r', state: 'held' } as const;
  await kv.put(holdKey(APP), formatHold(hold));
  return { ...step('n1', 'stop'), id: 'hold@n1', title: 'hold', action: { kind: 'hold', to } };
}

/** Writes the journal of a dead coordinator: a move from n1 to n2, either started or committed. */
async function writeAbandonedJournal(committed: boolean, before: readonly Step[] = []): Promise<void> {
  const begun = [...before, step('n1', 'stop'), step('n2', 'start')];
  const later = [step('n2', 'clear', true), step('n1', 'clear', true)];
  const plan = { app: APP, operation: 'deploy' as const, steps: [...begun, ...later], warnings: [] };
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'n3', plan });
  const value = JSON.stringify({ ...entry, begun: begun.map(({ id }) => id), committed });
  await kv.put(KEY, value);
  const record = { repo_url: 'u', branch: 'm', master: 'n1', slave: null, commit: 'c' };
  await kv.put(`app/${APP}`, JSON.stringify(record));
}

/**
 * Runs an operation, and with it recovery, while the `dead` nodes do not respond. Returns the steps
 * that ran.
 */
async function runNextOperation(
  kind: 'recover' | 'deploy',
  dead: string[],
  isMasterLost = false,
  departed: string[] = [],
) {
  const calls: string[] = [];
  const act = async (call: string, node: string) => {
    if ([...dead, ...departed].includes(node)) throw new CoveyError('unavailable', `${node} does not answer`);
    calls.push(call);
  };
  const performer: Performer = {
    run: ({ id, node }) => act(id, node),
    undo: ({ id, node }) => act(`undo ${id}`, node),
  };
  const members = ['n1', 'n2', 'n3'].map((name) => ({
    name,
    address: '',
    state: departed.includes(name) ? 'left' : dead.includes(name) ? 'failed' : 'alive',
  }));
  const deps = fakeContext({
    node: 'n3',
    logger: createLogger({ level: 'silent' }),
    kv,
    acquire: locks.acquire,
    members: async () => members,
    performerFor: () => performer,
    peer: fakePeers(),
    timeouts: { undo: 1_000, acknowledge: 1_000, hold: 100, observe: 1_000 },
    observer: { operation: () => undefined },
    faults: { reach: async () => undefined },
  });
  const requester = { requestId: 'next', by: 'alice' };
  const request = { app: APP, kind, ...requester, isMasterLost, signal };
  const ended = runOperation(
    deps,
    { ...request, emit: () => undefined },
    async () => void calls.push('begins'),
  );
  const error = await ended.then(
    () => undefined,
    ({ code, message }: CoveyError) => `${code}: ${message}`,
  );
  return { did: calls, error, open: (await readJournal(kv, APP, signal))?.entry };
}

const NOT_UNDONE = /^unavailable: An earlier deploy of \S+ is not fully undone yet\. .*n\d does not answer/;
const NOT_FINISHED = /^unavailable: An earlier deploy of \S+ is not finished yet\.$/;

describe('recovery of an uncommitted operation', () => {
  it.each<[string, Parameters<typeof runNextOperation>, string[], RegExp | undefined]>([
    [
      'undoes the started steps in reverse order',
      ['recover', []],
      ['undo start@n2', 'undo stop@n1', 'begins'],
      undefined,
    ],
    ['stays incomplete while a node is down', ['recover', ['n2']], ['undo stop@n1'], NOT_UNDONE],
    [
      'lets a new operation start while a node other than the master is down',
      ['deploy', ['n2']],
      ['undo stop@n1', 'begins'],
      undefined,
    ],
    ['blocks a new operation while the master is down', ['deploy', ['n1']], ['undo start@n2'], NOT_UNDONE],
    [
      'skips a node that has left the cluster',
      ['recover', [], false, ['n2']],
      ['undo stop@n1', 'begins'],
      undefined,
    ],
    [
      'waits for a master that has left the cluster, because it has the data',
      ['recover', [], false, ['n1']],
      ['undo start@n2'],
      NOT_UNDONE,
    ],
    [
      'lets a failover start while the master is down',
      ['deploy', ['n1'], true],
      ['undo start@n2', 'begins'],
      undefined,
    ],
  ])('%s', async (_, args, did, error) => {
    await writeAbandonedJournal(false);
    const outcome = await runNextOperation(...args);
    expect(outcome).toMatchObject({ did, error: error && expect.stringMatching(error) });
    if (error === undefined) expect(outcome.open).toBeUndefined();
    else expect(outcome.open?.begun).toHaveLength(1);
  });
});

describe('held requests if the old master dies after the stop', () => {
  const state = async () => parseHold((await kv.get(holdKey(APP)))?.value ?? '')?.state;

  it('are released at once in a move, and the remaining steps are undone when the master returns', async () => {
    await writeAbandonedJournal(false, [await holdRequests('n2')]);
    expect(await runNextOperation('recover', ['n1'])).toMatchObject({
      did: ['undo start@n2'],
      error: expect.stringMatching(NOT_UNDONE),
      open: { begun: ['stop@n1'] },
    });
    expect(await state()).toBe('returned');
    expect(await runNextOperation('recover', [])).toMatchObject({
      did: ['undo stop@n1', 'begins'],
      error: undefined,
    });
    expect(await state()).toBe('returned');
  });

  it('stay held in a redeploy until the master returns and its data is put back', async () => {
    await writeAbandonedJournal(false, [await holdRequests('n1')]);
    expect(await runNextOperation('recover', ['n1'])).toMatchObject({
      open: { begun: ['hold@n1', 'stop@n1'] },
    });
    expect(await state()).toBe('held');
    expect(await runNextOperation('recover', [])).toMatchObject({
      did: ['undo stop@n1', 'begins'],
      error: undefined,
    });
    expect(await state()).toBe('returned');
  });
});

describe('recovery of a committed operation', () => {
  it.each<[string, Parameters<typeof runNextOperation>, string[], RegExp | undefined]>([
    ['runs the remaining steps', ['recover', []], ['clear@n2', 'clear@n1', 'begins'], undefined],
    ['stays incomplete while a node is down', ['recover', ['n2']], ['clear@n1'], NOT_FINISHED],
    [
      'skips a node that has left the cluster',
      ['recover', [], false, ['n2']],
      ['clear@n1', 'begins'],
      undefined,
    ],
    [
      'lets a new operation start while a node is down',
      ['deploy', ['n2']],
      ['clear@n1', 'begins'],
      undefined,
    ],
    ["keeps the master's steps while the master is down", ['leave', ['n1']], ['clear@n2'], NOT_FINISHED],
    [
      'lets a failover start while the master is down',
      ['deploy', ['n1'], true],
      ['clear@n2', 'begins'],
      undefined,
    ],
  ])('%s', async (_, args, did, error) => {
    await writeAbandonedJournal(true);
    const outcome = await runNextOperation(...args);
    expect(outcome).toMatchObject({ did, error: error && expect.stringMatching(error) });
    expect(outcome.open === undefined).toBe(error === undefined);
  });
});
