import { expect, it } from 'vitest';
import { journalOf, newEntry, readJournal } from '../../../src/engine/journal.ts';
import type { Step } from '../../../src/engine/plan.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { plainKv } from '../../support/plain-kv.ts';

const APP = 'foo_master.12345';
const guard = { op: 'check-session', key: `lock/app/${APP}`, session: 's' } as const;
const place = { folder: '/deploy/x', project: 'x' };
const about = { node: 'n1', title: 'stop', afterCommit: false };
const stop: Step = { ...about, id: 'stop@n1', action: { kind: 'stop', ...place, images: {}, running: true } };
const start: Step = { ...about, id: 'start@n1', action: { kind: 'start', ...place, newVolumes: [] } };
const commit: Step = { ...about, id: 'commit@n1', action: { kind: 'commit' } };

/** A journal of these steps. Consul does what it is asked; `silent`: so often without an answer. */
function journalOfPlan(...steps: Step[]) {
  const kv = plainKv();
  const consul = { silent: 0 };
  const transaction: typeof kv.transaction = async (ops, signal) => {
    const done = await kv.transaction(ops, signal);
    if (consul.silent === 0) return done;
    consul.silent -= 1;
    throw new CoveyError('unavailable', 'Consul did not answer');
  };
  const entry = newEntry({ requestId: 'r', coordinator: 'n1', plan: { operation: 'deploy', steps } });
  return { kv, consul, journal: journalOf({ ...kv, transaction }, guard, APP, { entry, index: 0 }) };
}

it('goes on after a write that Consul has made, and whose answer was lost', async () => {
  const { kv, consul, journal } = journalOfPlan(stop, start);
  await journal.begin(stop);
  consul.silent = 1;
  await expect(journal.begin(start)).rejects.toMatchObject({ code: 'unavailable' });
  // The app is stopped, and the undo must not end here.
  await journal.undone(start);
  consul.silent = 1;
  await journal.undone(stop);
  const left = await readJournal(kv, APP, new AbortController().signal);
  expect(left?.entry.begun).toEqual([]);
});

it('finds out that a commit was not made, though that took two questions', async () => {
  const { kv, consul, journal } = journalOfPlan(stop, commit);
  await journal.begin(commit);
  const late = journal.commitOps(commit);
  consul.silent = 1;
  await expect(journal.resolve()).rejects.toMatchObject({ code: 'unavailable' });
  // Else nobody here undoes anything, and the app stays stopped.
  expect([await journal.resolve(), journal.inDoubt()]).toEqual([false, false]);
  expect((await kv.transaction(late)).ok).toBe(false);
});
