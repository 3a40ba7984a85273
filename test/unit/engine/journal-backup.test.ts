import { expect, it } from 'vitest';
import { journalOf, newEntry, readJournal } from '../../../src/engine/journal.ts';
import type { Step } from '../../../src/engine/plan.ts';
import { plainKv } from '../../support/plain-kv.ts';

const LOCK = 'lock/app/shop';
const place = { folder: '/deploy/x', project: 'x' };
const stop: Step = {
  id: 'stop@n1',
  node: 'n1',
  title: 'stop',
  afterCommit: false,
  action: { kind: 'stop', ...place, images: {}, running: true },
};

/** An operation that has stopped the app, and Consul as a backup of before has it. */
async function restored() {
  const kv = plainKv();
  kv.write('app/shop', '{}');
  kv.write(LOCK, 'who had it before');
  const backup = new Map(kv.entries);
  kv.write(LOCK, 'this operation');
  const lock = { key: LOCK, fence: kv.entries.get(LOCK)?.modifyIndex ?? 0 };
  const entry = newEntry({ requestId: 'r', coordinator: 'n1', plan: { operation: 'deploy', steps: [stop] } });
  const guard = { op: 'check-session', key: LOCK, session: 's' } as const;
  const journal = journalOf(kv, guard, 'shop', { entry, index: 0 });
  await journal.begin(stop);
  const restore = () => {
    kv.entries.clear();
    for (const [key, value] of backup) kv.entries.set(key, value);
  };
  const left = async () => (await readJournal(kv, 'shop', new AbortController().signal))?.entry;
  return { kv, lock, journal, restore, left };
}

it('what an older backup of Consul has taken is written once more, for who undoes it', async () => {
  const { lock, journal, restore, left } = await restored();
  restore();
  expect(await left()).toBeUndefined();
  expect(await journal.writeAnew(lock)).toBe(true);
  expect(await left()).toMatchObject({ begun: ['stop@n1'], committed: false, anew: true });
});

it('so it is where Consul has forgotten the lock too, or has an older journal', async () => {
  const { kv, lock, journal, restore, left } = await restored();
  restore();
  kv.entries.delete(LOCK);
  kv.entries.set('covey/journal/shop', {
    key: 'covey/journal/shop',
    value: '{}',
    modifyIndex: 1,
    createIndex: 1,
  });
  expect(await journal.writeAnew(lock)).toBe(true);
  expect(await left()).toMatchObject({ anew: true });
});

it('nothing is written where Consul has all, or somebody has had the lock since', async () => {
  const { kv, lock, journal, restore, left } = await restored();
  expect(await journal.writeAnew(lock)).toBe(false);
  restore();
  kv.write(LOCK, 'somebody');
  expect(await journal.writeAnew(lock)).toBe(false);
  expect(await left()).toBeUndefined();
});

it('nothing is written where it is not known whether the operation was committed', async () => {
  const { lock, journal, restore } = await restored();
  journal.commitOps({ id: 'commit@n1' });
  restore();
  expect(await journal.writeAnew(lock)).toBe(false);
});
