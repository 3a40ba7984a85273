import { lockKey } from '../../app/keys.ts';
import type { AppOperationState, UnfinishedOperation } from '../../cluster/app-operations.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { type LockHolder, parseLockHolder } from '../../consul/lock-holder.ts';
import { asCoveyError, ignoreCode } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { stepKindOf } from '../actions/table.ts';
import {
  type JournalEntry,
  loadJournalsByApp,
  readJournal,
  startedStepsOf,
  unfinishedSteps,
} from '../journal.ts';

/** Caches which apps have a running or an unfinished operation, so that the status needs no query. */
export interface OperationTracker {
  of(app: string): AppOperationState | undefined;
  /** Runs until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * Watches the locks instead of the journals, which are large and change with every step. A journal is
 * only written under a lock, so reading it after each release of that lock misses nothing.
 */
export function createOperationTracker(
  kv: Pick<Kv, 'watch' | 'list' | 'get'>,
  logger: Pick<Logger, 'debug'>,
): OperationTracker {
  let holders = new Map<string, LockHolder | undefined>();
  let journals = new Map<string, UnfinishedOperation>();
  /** The index of each lock when its app's journal was last read. Undefined until all were read. */
  let readAt: Map<string, number> | undefined;

  async function readChanged(locks: readonly KvEntry[], signal: AbortSignal): Promise<void> {
    const indexes = new Map(locks.map(({ key, modifyIndex }) => [key, modifyIndex]));
    if (readAt === undefined) {
      const all = await loadJournalsByApp(kv, signal);
      journals = new Map([...all].map(([app, entry]) => [app, describeUnfinished(entry)]));
      readAt = indexes;
      return;
    }
    const running = new Set(locks.filter((lock) => hidesJournal(holderOf(lock))).map(({ key }) => key));
    for (const key of new Set([...readAt.keys(), ...indexes.keys()])) {
      const index = indexes.get(key);
      if (readAt.get(key) === index || running.has(key)) continue;
      const app = key.slice(lockKey('').length);
      // The next holder of the lock reports an unreadable journal.
      const journal = await readJournal(kv, app, signal).catch(ignoreCode('invalid'));
      if (journal) journals.set(app, describeUnfinished(journal.entry));
      else journals.delete(app);
      if (index === undefined) readAt.delete(key);
      else readAt.set(key, index);
    }
  }

  return {
    of: (app) => {
      const running = holders.get(lockKey(app));
      const unfinished = journals.get(app);
      if (unfinished && !hidesJournal(running)) return { unfinished };
      return running && { running };
    },
    run: async (signal) => {
      for await (const { entries } of kv.watch(lockKey(''), signal)) {
        // The slave reads the journal itself before a failover, so a failure affects only the status.
        await readChanged(entries, signal).catch((thrown: unknown) =>
          logger.debug(`Cannot read the journals until a lock changes: ${asCoveyError(thrown).message}`),
        );
        holders = new Map(entries.map((lock) => [lock.key, holderOf(lock)]));
      }
    },
  };
}

const holderOf = ({ session, value }: KvEntry): LockHolder | undefined =>
  session === undefined ? undefined : parseLockHolder(value);

/** Recovery locks the app for each attempt, and the operation is unfinished until one succeeds. */
const hidesJournal = (holder: LockHolder | undefined): boolean =>
  holder !== undefined && holder.operation !== 'recover';

export function describeUnfinished(entry: JournalEntry): UnfinishedOperation {
  const { operation, committed } = entry;
  if (committed) {
    const isUnsent = unfinishedSteps(entry).some(({ action }) => ['promote', 'send'].includes(action.kind));
    return { startedOn: [], isRollbackUnsent: operation === 'rollback' && isUnsent };
  }
  const steps = startedStepsOf(entry).map(({ step }) => step);
  // The services of an additional node have no replicated volumes, and run during any failover.
  const starts = steps.filter(
    ({ action }) => stepKindOf(action).app === 'starts' && !('services' in action && action.services),
  );
  return {
    startedOn: [...new Set(starts.map(({ node }) => node))],
    renamedOn: operation === 'rename' ? starts[0]?.node : undefined,
    isRollbackUnsent: false,
  };
}
