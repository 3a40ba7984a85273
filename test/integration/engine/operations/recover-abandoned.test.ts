import { expect, it, onTestFinished } from 'vitest';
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
const POLL_MS = 20;
const RETRY_MS = 400;

useConsul();

/** Writes the journal of a dead coordinator that had not started any step. */
async function writeAbandonedJournal(): Promise<void> {
  const plan = { app: APP, operation: 'deploy' as const, steps: [], warnings: [] };
  await kv.put(KEY, JSON.stringify(newJournalEntry({ requestId: 'r', coordinator: 'n3', plan })));
}

const isJournalRemoved = async (): Promise<boolean> => (await kv.get(KEY)) === undefined;

/**
 * Runs the recovery loop until the test ends, with `work` as each attempt. Returns the times of its
 * lock checks and attempts, in milliseconds.
 */
function startRecoveryLoop(
  work: (attempt: number) => Promise<void>,
  retryMs = RETRY_MS,
): { polls: number[]; tries: number[] } {
  const polls: number[] = [];
  const tries: number[] = [];
  const locks = createLocks(consul.client);
  const holder: typeof locks.holder = (...args) => {
    polls.push(performance.now());
    return locks.holder(...args);
  };
  const deps = { kv, locks: { holder }, members: async () => [], logger: createLogger({ level: 'silent' }) };
  const operate = async () => {
    tries.push(performance.now());
    await work(tries.length);
  };
  const controller = new AbortController();
  const loop = recoverAbandonedOperations(deps, operate, controller.signal, { pollMs: POLL_MS, retryMs });
  onTestFinished(async () => {
    controller.abort();
    // A running attempt would remove the next test's journal. The loop rejects if the abort interrupts a read.
    await Promise.allSettled([loop]);
    await kv.remove(KEY);
  });
  return { polls, tries };
}

it('recovers an abandoned operation, and a later one without the retry delay', async () => {
  await writeAbandonedJournal();
  // The second journal exists before the next poll, so the loop never finds the app without one.
  const { tries } = startRecoveryLoop(async (attempt) => {
    await kv.remove(KEY);
    if (attempt === 1) await writeAbandonedJournal();
  }, Number.POSITIVE_INFINITY);
  await until(() => tries.length > 1);
  await until(isJournalRemoved);
  expect(tries).toHaveLength(2);
});

it('recovers an operation that is abandoned after all journals were removed', async () => {
  await writeAbandonedJournal();
  const { tries } = startRecoveryLoop(async () => void (await kv.remove(KEY)), Number.POSITIVE_INFINITY);
  await until(isJournalRemoved);
  await writeAbandonedJournal();
  await until(isJournalRemoved);
  expect(tries).toHaveLength(2);
});

it('waits for the retry delay after a failed recovery', async () => {
  await writeAbandonedJournal();
  const { tries } = startRecoveryLoop(async (attempt) => {
    if (attempt === 1) throw new CoveyError('unavailable', 'n2 does not answer');
    await kv.remove(KEY);
  });
  await until(() => tries.length === 2);
  expect((tries[1] ?? 0) - (tries[0] ?? 0)).toBeGreaterThanOrEqual(RETRY_MS);
});

it('does not recover an operation while its app is locked', async ({ signal }) => {
  await writeAbandonedJournal();
  const holder = {
    node: 'n3',
    operation: 'deploy',
    requestId: 'r',
    by: 'alice',
    since: new Date().toISOString(),
  };
  const lock = await createLocks(consul.client).acquire(lockKey(APP), holder, { wait: false, signal });
  const { polls, tries } = startRecoveryLoop(async () => void (await kv.remove(KEY)));
  await until(() => polls.length >= 3);
  expect(tries).toEqual([]);
  await lock.release();
  await until(() => tries.length === 1);
});
