import { afterEach, expect, it } from 'vitest';
import { formatHold, type Hold, parseHold } from '../../../../src/app/hold.ts';
import { cleanUpHolds } from '../../../../src/handlers/routes/hold-cleanup.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const KEY = 'covey/hold/shop';
const move = { node: 'n2', from: 'n1', operation: 'r' };
let stop = new AbortController();
afterEach(() => stop.abort());

/** Starts a peer that polls one hold. `states` lists each state that it writes, or `gone`. */
function peer(value: string, { journal = false, locked = false, fails = 0, after = 0 } = {}) {
  stop = new AbortController();
  let entry: { key: string; value: string; modifyIndex: number; createIndex: number } | undefined = {
    key: KEY,
    value,
    modifyIndex: 3,
    createIndex: 3,
  };
  let failures = fails;
  const states: string[] = [];
  let polls = 0;
  let onPoll = () => {};
  const write = (next: typeof entry, index: number | undefined) => {
    if (entry === undefined || index !== entry.modifyIndex) return false;
    entry = next;
    states.push(next === undefined ? 'gone' : (parseHold(next.value)?.state ?? ''));
    return true;
  };
  const kv = {
    list: async () => {
      polls += 1;
      onPoll();
      return entry === undefined ? [] : [entry];
    },
    // Always reports a key, so that the polls continue.
    async *watch() {
      yield { index: 1, entries: [{ key: KEY, value, modifyIndex: 3, createIndex: 3 }] };
    },
    get: async () => {
      if (failures-- > 0) throw new CoveyError('unavailable', 'no leader');
      return journal ? { key: '', value: '', modifyIndex: 1, createIndex: 1 } : undefined;
    },
    cas: async (key: string, next: string, index: number) => {
      const updated = { key, value: next, modifyIndex: index + 1, createIndex: 3 };
      return write(updated, index) ? updated.modifyIndex : undefined;
    },
    remove: async (_: string, index?: number) => write(undefined, index),
  };
  const locks = { holder: async () => (locked ? ('unknown' as const) : undefined) };
  void cleanUpHolds({ kv, locks, logger: createLogger({ level: 'silent' }), every: 1, after }, stop.signal);
  return {
    states,
    /** Waits for `count` more polls. */
    waitForPolls: async (count: number) => {
      const target = polls + count;
      while (polls < target) await new Promise<void>((resolve) => (onPoll = resolve));
    },
    /** Rewrites the hold without changing its value. */
    touch: () => {
      if (entry) entry = { ...entry, modifyIndex: entry.modifyIndex + 1 };
    },
  };
}

const hold = (more: Partial<Hold>) => formatHold({ ...move, state: 'held', ...more });

it.each<[string, string, string[]]>([
  ['an abandoned move', hold({}), ['returning', 'returned', 'gone']],
  ['an abandoned move that was only being prepared', hold({ state: 'preparing' }), ['returned', 'gone']],
  ['an abandoned move that was being undone', hold({ state: 'returning' }), ['returned', 'gone']],
  ['an abandoned redeploy', hold({ node: 'n1' }), ['returned', 'gone']],
  ['a finished operation', hold({ state: 'open' }), ['gone']],
  ['an operation, if it is unreadable', '{', ['gone']],
])('removes the hold of %s', async (_, value, expected) => {
  const { states, waitForPolls } = peer(value);
  await waitForPolls(expected.length + 2);
  expect(states).toEqual(expected);
});

it.each([
  ['the operation has a journal', { journal: true }],
  ['the app is locked', { locked: true }],
])('leaves a hold unchanged if %s', async (_, more) => {
  const { states, waitForPolls } = peer(hold({}), more);
  await waitForPolls(5);
  expect(states).toEqual([]);
});

it('retains a finished hold for a while after its last write', async () => {
  const early = peer(hold({ state: 'returned' }), { after: 60_000 });
  await early.waitForPolls(5);
  expect(early.states).toEqual([]);
  stop.abort();
  const soon = peer(hold({ state: 'returned' }), { after: 50 });
  await soon.waitForPolls(1);
  const touched = performance.now();
  soon.touch();
  while (soon.states.length === 0) await soon.waitForPolls(1);
  expect(performance.now() - touched).toBeGreaterThanOrEqual(50);
});

it('retries while Consul is unavailable', async () => {
  const { states, waitForPolls } = peer(hold({ node: 'n1' }), { fails: 2 });
  await waitForPolls(6);
  expect(states).toEqual(['returned', 'gone']);
});

it('does not poll Consul until a hold exists', async () => {
  stop = new AbortController();
  const store = fakeKv();
  const calls: string[] = [];
  const kv = {
    ...store,
    list: (prefix: string) => {
      if (calls.push('list') > 1) stop.abort();
      return store.list(prefix);
    },
    async *watch() {
      yield { index: 1, entries: [] };
      calls.push('hold');
      await store.put(KEY, hold({ state: 'open' }));
      yield { index: 2, entries: await store.list(KEY) };
    },
  };
  const locks = { holder: async () => undefined };
  await cleanUpHolds({ kv, locks, logger: createLogger({ level: 'silent' }), every: 1 }, stop.signal);
  expect(calls).toEqual(['list', 'hold', 'list']);
});
