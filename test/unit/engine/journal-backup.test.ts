import { expect, it } from 'vitest';
import { newJournalEntry, openJournal, readJournal } from '../../../src/engine/journal.ts';
import type { Step } from '../../../src/engine/plan.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const LOCK = 'lock/app/shop';
const deployment = { folder: '/deploy/x', project: 'x' };
const stop: Step = {
  id: 'stop@n1',
  node: 'n1',
  title: 'stop',
  afterCommit: false,
  action: { kind: 'stop', ...deployment, images: {}, running: true },
};

/** An operation that has stopped the app. `restore` resets Consul to a backup from before it. */
async function interruptedOperation() {
  const kv = fakeKv();
  kv.write('app/shop', '{}');
  kv.write(LOCK, 'who had it before');
  const backup = new Map(kv.entries);
  kv.write(LOCK, 'this operation');
  const lock = { key: LOCK, fence: kv.entries.get(LOCK)?.modifyIndex ?? 0 };
  const entry = newJournalEntry({
    requestId: 'r',
    coordinator: 'n1',
    plan: { operation: 'deploy', steps: [stop] },
  });
  const guard = { op: 'check-session', key: LOCK, session: 's' } as const;
  const journal = openJournal(kv, guard, 'shop', { entry, index: 0 });
  await journal.begin(stop);
  const restore = () => {
    kv.entries.clear();
    for (const [key, value] of backup) kv.entries.set(key, value);
  };
  const left = async () => (await readJournal(kv, 'shop', new AbortController().signal))?.entry;
  return { kv, lock, journal, restore, left };
}

it('rewrites a journal that a Consul restore has dropped, so that recovery can undo it', async () => {
  const { lock, journal, restore, left } = await interruptedOperation();
  restore();
  expect(await left()).toBeUndefined();
  expect(await journal.rewriteIfLost(lock)).toBe(true);
  expect(await left()).toMatchObject({ begun: ['stop@n1'], committed: false, anew: true });
});

it('rewrites the journal if Consul has also lost the lock and has an older journal', async () => {
  const { kv, lock, journal, restore, left } = await interruptedOperation();
  restore();
  kv.entries.delete(LOCK);
  kv.entries.set('covey/journal/shop', {
    key: 'covey/journal/shop',
    value: '{}',
    modifyIndex: 1,
    createIndex: 1,
  });
  expect(await journal.rewriteIfLost(lock)).toBe(true);
  expect(await left()).toMatchObject({ anew: true });
});

it('writes nothing if Consul has lost nothing, or if another operation has held the lock since', async () => {
  const { kv, lock, journal, restore, left } = await interruptedOperation();
  expect(await journal.rewriteIfLost(lock)).toBe(false);
  restore();
  kv.write(LOCK, 'somebody');
  expect(await journal.rewriteIfLost(lock)).toBe(false);
  expect(await left()).toBeUndefined();
});

it('writes nothing while the outcome of the commit is unknown', async () => {
  const { lock, journal, restore } = await interruptedOperation();
  journal.commitOps({ id: 'commit@n1' });
  restore();
  expect(await journal.rewriteIfLost(lock)).toBe(false);
});
