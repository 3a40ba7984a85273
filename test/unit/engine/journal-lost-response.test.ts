import { expect, it } from 'vitest';
import { newJournalEntry, openJournal, readJournal } from '../../../src/engine/journal.ts';
import type { Step } from '../../../src/engine/plan.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { tolerateStalls } from '../../../src/lib/stalls.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const APP = 'foo_master.12345';
const guard = { op: 'check-session', key: `lock/app/${APP}`, session: 's' } as const;
const deployment = { folder: '/deploy/x', project: 'x' };
const common = { node: 'n1', title: 'stop', afterCommit: false };
const stop: Step = {
  ...common,
  id: 'stop@n1',
  action: { kind: 'stop', ...deployment, images: {}, running: true },
};
const start: Step = { ...common, id: 'start@n1', action: { kind: 'start', ...deployment, newVolumes: [] } };
const commit: Step = { ...common, id: 'commit@n1', action: { kind: 'commit' } };

/**
 * A journal of these steps. Consul applies every write, but the next `silent` responses are lost.
 */
function journalOfPlan(...steps: Step[]) {
  const kv = fakeKv();
  const consul = { silent: 0 };
  const transaction: typeof kv.transaction = async (ops, signal) => {
    const done = await kv.transaction(ops, signal);
    if (consul.silent === 0) return done;
    consul.silent -= 1;
    throw new CoveyError('unavailable', 'Consul did not answer');
  };
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'n1', plan: { operation: 'deploy', steps } });
  return { kv, consul, journal: openJournal({ ...kv, transaction }, guard, APP, { entry, index: 0 }) };
}

it('keeps writing after Consul applied a write whose response was lost', async () => {
  const { kv, consul, journal } = journalOfPlan(stop, start);
  await journal.begin(stop);
  consul.silent = 1;
  await expect(journal.begin(start)).rejects.toMatchObject({ code: 'unavailable' });
  // The app is stopped, so the undo must not fail here.
  await journal.undone(start);
  consul.silent = 1;
  await tolerateStalls(new AbortController().signal, () => journal.undone(stop));
  const stored = await readJournal(kv, APP, new AbortController().signal);
  expect(stored?.entry.begun).toEqual([]);
});

it('determines on the second attempt that a commit was not applied', async () => {
  const { kv, consul, journal } = journalOfPlan(stop, commit);
  await journal.begin(commit);
  const late = journal.commitOps(commit);
  consul.silent = 1;
  await expect(journal.resolve()).rejects.toMatchObject({ code: 'unavailable' });
  // Otherwise this peer would undo nothing, and the app would stay stopped.
  expect([await journal.resolve(), journal.inDoubt()]).toEqual([false, false]);
  expect((await kv.transaction(late)).ok).toBe(false);
});
