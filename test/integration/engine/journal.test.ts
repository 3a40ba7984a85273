import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { JOURNAL_PREFIX } from '../../../src/app/keys.ts';
import { createLocks, type Lock } from '../../../src/consul/lock.ts';
import { newJournalEntry, openJournal, readJournal } from '../../../src/engine/journal.ts';
import { type Action, type Plan, registerAction, type Step } from '../../../src/engine/plan.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';

const APP = 'foo_master.12345';
const signal = new AbortController().signal;
let lock: Lock;

const acquireLock = () =>
  createLocks(consul.client).acquire(
    `lock/app/${APP}`,
    { node: 'n1', operation: 'deploy', requestId: 'r', since: '2026-01-02T03:04:05Z' },
    { wait: false, signal },
  );

useConsul();
beforeEach(async () => {
  lock = await acquireLock();
});
afterEach(async () => {
  await lock.release();
  await kv.remove(`${JOURNAL_PREFIX}${APP}`);
});

const step = (id: string, action: Action, afterCommit = false): Step => ({
  id,
  node: 'n1',
  title: id,
  afterCommit,
  action,
});
const stop = step('stop@n1', { kind: 'stop', folder: '/deploy/x', project: 'x', images: {}, running: true });
const commit = step('commit@n1', { kind: 'commit' });
const acknowledge = step('acknowledge@n1', { kind: 'acknowledge' }, true);
const plan: Plan = { app: APP, operation: 'deploy', steps: [stop, commit, acknowledge], warnings: [] };
const createJournal = (planned: Pick<Plan, 'operation' | 'steps'> = plan) => {
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'n1', plan: planned });
  return openJournal(kv, lock.guard, APP, { entry, index: 0 });
};
const stored = async () => (await readJournal(kv, APP, signal))?.entry;

describe('the journal', () => {
  it("shows the next lock holder the started steps, their results and the undo's progress", async () => {
    const journal = createJournal();
    expect(await stored()).toBeUndefined();
    await journal.begin(stop);
    expect(await stored()).toMatchObject({ begun: ['stop@n1'], results: {}, committed: false });
    expect(journal.isPending()).toBe(true);
    await journal.end(stop, { some: 'result' });
    expect(await stored()).toMatchObject({ results: {} });
    await journal.begin(commit);
    const results = { 'stop@n1': { some: 'result' } };
    expect(await stored()).toMatchObject({ begun: ['stop@n1', 'commit@n1'], results });
    await journal.undone(commit);
    expect(await stored()).toMatchObject({ begun: ['stop@n1'], results });

    const abandoned = await readJournal(kv, APP, signal);
    if (!abandoned) throw new Error('nothing was left');
    const next = openJournal(kv, lock.guard, APP, abandoned);
    await next.undone(stop);
    expect(await stored()).toMatchObject({ begun: [] });
    await next.close();
    expect(await stored()).toBeUndefined();
  });

  it('marks light steps as started with the previous step, and clears them on an undo', async () => {
    const start = step('start@n1', { kind: 'start', folder: '/deploy/x', project: 'x', newVolumes: [] });
    const health = step('health@n1', { kind: 'health', folder: '/deploy/x', project: 'x', sites: [] });
    const register = step('register@n1', registerAction('x', undefined, undefined));
    const steps = [stop, start, health, register, commit, acknowledge];
    const journal = createJournal({ ...plan, steps });
    const startedSteps = async () => (await stored())?.begun;
    await journal.begin(stop);
    expect(await startedSteps()).toEqual(['stop@n1']);
    await journal.begin(start);
    expect(await startedSteps()).toEqual(['stop@n1', 'start@n1', 'health@n1', 'register@n1']);
    await journal.begin(health);
    await journal.end(health, { ids: 'x' });
    expect(await stored()).toMatchObject({ revision: 2, results: {} });
    // `health` fails, so `register` never started.
    await journal.undone(health);
    expect(await startedSteps()).toEqual(['stop@n1', 'start@n1']);
    await journal.undone(start);
    await journal.undone(stop);
    expect(await startedSteps()).toEqual([]);
    expect(journal.isPending()).toBe(false);
  });

  it('is marked as committed in the same transaction as the record', async () => {
    const journal = createJournal();
    await journal.begin(commit);
    const record = { op: 'cas' as const, key: `app/${APP}`, value: '{}', index: 0 };
    expect((await kv.transaction([lock.guard, record, ...journal.commitOps(commit)])).ok).toBe(true);
    expect(journal.inDoubt()).toBe(true);
    await journal.end(commit, undefined);
    expect(journal.inDoubt()).toBe(false);
    expect(await stored()).toMatchObject({ committed: true });
    // The steps after the commit still have to run.
    expect(journal.isPending()).toBe(true);
    await journal.end(acknowledge, undefined);
    expect(await stored()).toMatchObject({ results: { 'acknowledge@n1': null } });
    expect(journal.isPending()).toBe(false);
    await kv.remove(`app/${APP}`);
  });

  it('resolves a commit whose response was lost as committed', async () => {
    const journal = createJournal();
    await journal.begin(commit);
    await kv.transaction([lock.guard, ...journal.commitOps(commit)]);
    expect(await journal.resolve()).toBe(true);
  });

  it('resolves a commit that has not arrived as uncommitted, and rejects it if it arrives later', async () => {
    const journal = createJournal();
    await journal.begin(commit);
    const late = journal.commitOps(commit);
    expect(await journal.resolve()).toBe(false);
    expect((await kv.transaction([lock.guard, ...late])).ok).toBe(false);
    expect(await stored()).toMatchObject({ committed: false });
  });

  it('rejects writes from a coordinator that has lost the lock, which stays in doubt', async () => {
    const journal = createJournal();
    await journal.begin(commit);
    journal.commitOps(commit);
    await lock.release();
    const other = await acquireLock();
    await expect(journal.undone(commit)).rejects.toMatchObject({
      code: 'conflict',
      message: `The operation lost its lock on ${APP}.`,
    });
    await expect(journal.resolve()).rejects.toMatchObject({ code: 'conflict' });
    expect(journal.inDoubt()).toBe(true);
    expect(journal.isPending()).toBe(true);
    await other.release();
  });

  it('fails with an error that names the key if it cannot be parsed', async () => {
    await kv.put(`${JOURNAL_PREFIX}${APP}`, '{"steps": 7}');
    await expect(readJournal(kv, APP, signal)).rejects.toMatchObject({
      code: 'invalid',
      message: `The journal covey/journal/${APP} cannot be read.`,
    });
  });
});

describe('a fetch before the plan exists', () => {
  const fetch = (node: string, from = ''): Step => ({
    ...step(`fetch@${node}`, {
      kind: 'fetch',
      folder: '/deploy/x-1',
      project: 'x',
      repo: 'https://git.example.com/x',
      branch: 'master',
      commit: '',
      from,
    }),
    node,
  });
  const draft = { operation: 'deploy', by: 'alice', begun: 1 };
  const unplanned = () => createJournal({ operation: 'deploy', steps: [] });

  it('is journaled before it starts, once per node, until it is undone', async () => {
    const journal = unplanned();
    await journal.prepare(stop); // Ignored, because `stop` never runs before the plan.
    expect(await stored()).toBeUndefined();
    await journal.prepare(fetch('n1'));
    await journal.prepare(fetch('n2'));
    await journal.prepare(fetch('n1', 'n2'));
    expect(await stored()).toMatchObject({
      begun: ['prepare-fetch@n2', 'prepare-fetch@n1'],
      steps: [
        { node: 'n2', action: { from: '' } },
        { node: 'n1', action: { from: 'n2' } },
      ],
      committed: false,
    });
    journal.dropPrepared(fetch('n2'));
    await journal.close();
    expect(await stored()).toBeUndefined();
  });

  it("is listed before the plan's steps, and does not keep the journal pending", async () => {
    const journal = unplanned();
    await journal.prepare(fetch('n2'));
    await journal.prepare(fetch('n1'));
    journal.dropPrepared(fetch('n2'));
    journal.plan(plan, draft);
    expect(journal.isPending()).toBe(false);
    await journal.begin(stop);
    expect(await stored()).toMatchObject({ begun: ['prepare-fetch@n1', 'stop@n1'], draft });
    expect(journal.isPending()).toBe(true);
    expect((await stored())?.steps.map(({ id }) => id)).toEqual([
      'prepare-fetch@n1',
      'stop@n1',
      'commit@n1',
      'acknowledge@n1',
    ]);
    await journal.undone(stop);
    expect(journal.isPending()).toBe(false);
    await journal.close();
  });

  it('cannot be journaled after the lock is lost', async () => {
    const journal = unplanned();
    await journal.prepare(fetch('n1'));
    await lock.release();
    const other = await acquireLock();
    await expect(journal.prepare(fetch('n2'))).rejects.toMatchObject({ code: 'conflict' });
    await expect(journal.close()).rejects.toMatchObject({ code: 'conflict' });
    expect(await stored()).toMatchObject({ begun: ['prepare-fetch@n1'] });
    await other.release();
  });
});
