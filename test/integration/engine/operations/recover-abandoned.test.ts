import { afterEach, expect, it } from 'vitest';
import { JOURNAL_PREFIX, lockKey } from '../../../../src/app/keys.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import { recoverAbandonedOperations } from '../../../../src/engine/operations/recover.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { until } from '../../../support/consul.ts';
import { consul, kv, useConsul } from '../../../support/consul-fixture.ts';

const APP = 'foo_master.12345';
const KEY = `${JOURNAL_PREFIX}${APP}`;
const INTERVALS = { pollMs: 20, retryMs: 400 };

useConsul();
let controller = new AbortController();
afterEach(async () => {
  controller.abort();
  controller = new AbortController();
  await kv.remove(KEY);
});

/** Writes the journal of a dead coordinator that had not started any step. */
async function writeAbandonedJournal(): Promise<void> {
  const plan = { app: APP, operation: 'deploy' as const, steps: [], warnings: [] };
  await kv.put(KEY, JSON.stringify(newJournalEntry({ requestId: 'r', coordinator: 'n3', plan })));
}

/**
 * Runs the recovery loop until the test ends, with `work` as each attempt. Returns the times of its
 * lock checks and attempts, in milliseconds.
 */
function startRecoveryLoop(work: (attempt: number) => Promise<void>): { polls: number[]; tries: number[] } {
  const polls: number[] = [];
  const tries: number[] = [];
  const locks = createLocks(consul.client);
  const holder: typeof locks.holder = (...args) => {
    polls.push(performance.now());
    return locks.holder(...args);
  };
  const deps = { kv, locks: { holder }, members: async () => [] };
  const operate = async () => {
    tries.push(performance.now());
    await work(tries.length);
  };
  const logger = createLogger({ level: 'silent' });
  // The loop rejects when the test ends.
  void recoverAbandonedOperations({ ...deps, logger }, operate, controller.signal, INTERVALS).catch(
    () => undefined,
  );
  return { polls, tries };
}

it('recovers an abandoned operation at the next poll, and a later one without the retry delay', async () => {
  await writeAbandonedJournal();
  const { tries } = startRecoveryLoop(async () => void (await kv.remove(KEY)));
  await until(() => tries.length === 1);
  await writeAbandonedJournal();
  const abandonedAt = performance.now();
  await until(() => tries.length === 2);
  expect((tries[1] ?? 0) - abandonedAt).toBeLessThan(INTERVALS.retryMs);
});

it('waits for the retry delay after a failed recovery', async () => {
  await writeAbandonedJournal();
  const { tries } = startRecoveryLoop(async (attempt) => {
    if (attempt === 1) throw new CoveyError('unavailable', 'n2 does not answer');
    await kv.remove(KEY);
  });
  await until(() => tries.length === 2);
  expect((tries[1] ?? 0) - (tries[0] ?? 0)).toBeGreaterThanOrEqual(INTERVALS.retryMs);
});

it('does not recover an operation while its app is locked', async () => {
  await writeAbandonedJournal();
  const { signal } = controller;
  const holder = {
    node: 'n3',
    operation: 'deploy',
    requestId: 'r',
    by: 'alice',
    since: new Date().toISOString(),
  };
  const lock = await createLocks(consul.client).acquire(lockKey(APP), holder, { wait: false, signal });
  const { polls, tries } = startRecoveryLoop(async () => void (await kv.remove(KEY)));
  await until(() => polls.length === 3);
  expect(tries).toEqual([]);
  await lock.release();
  await until(() => tries.length === 1);
});
