import { lockKey } from '../../app/keys.ts';
import type { AppOperationState, UnfinishedOperation } from '../../cluster/app-operations.ts';
import type { Kv } from '../../consul/kv.ts';
import { type LockHolder, parseLockHolder } from '../../consul/lock-holder.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { stepKindOf } from '../actions/table.ts';
import { type JournalEntry, loadJournalsByApp, startedStepsOf, unfinishedSteps } from '../journal.ts';
import type { OperationName } from '../plan.ts';

/** Caches which apps have a running or an unfinished operation, so that the status needs no query. */
export interface OperationTracker {
  of(app: string): AppOperationState | undefined;
  /** Runs until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * Watches the locks instead of the journals, which are large and change with every step. A journal is
 * only written under a lock, so reading the journals after each release of a lock misses nothing.
 */
export function createOperationTracker(
  kv: Pick<Kv, 'watch' | 'list'>,
  logger: Pick<Logger, 'debug'>,
): OperationTracker {
  let holders = new Map<string, LockHolder | undefined>();
  let journals = new Map<string, UnfinishedOperation>();
  return {
    of: (app) => {
      const running = holders.get(lockKey(app));
      const unfinished = journals.get(app);
      // Recovery locks the app for each attempt, and the operation is unfinished until one succeeds.
      if (unfinished && (!running || running.operation === 'recover')) return { unfinished };
      return running && { running };
    },
    run: async (signal) => {
      for await (const { entries } of kv.watch(lockKey(''), signal)) {
        const held = entries.filter(({ session }) => session !== undefined);
        try {
          const all = await loadJournalsByApp(kv, signal);
          journals = new Map([...all].map(([app, entry]) => [app, describeUnfinished(entry)]));
        } catch (thrown) {
          // The slave reads the journal itself before a failover, so only the status is affected.
          logger.debug(`Cannot read the journals: ${asCoveyError(thrown).message}`);
          journals = new Map();
        }
        holders = new Map(held.map(({ key, value }) => [key, parseLockHolder(value)]));
      }
    },
  };
}

/** These start the recorded release again on its own data. */
const DATA_PRESERVING_OPERATIONS: readonly OperationName[] = ['snapshot', 'start', 'restart'];

export function describeUnfinished(entry: JournalEntry): UnfinishedOperation {
  const { operation, committed, draft } = entry;
  if (committed) {
    const isUnsent = unfinishedSteps(entry).some(({ action }) => ['promote', 'send'].includes(action.kind));
    return { startedOn: [], isRollbackUnsent: operation === 'rollback' && isUnsent };
  }
  const steps = startedStepsOf(entry).map(({ step }) => step);
  // The services of an additional node have no replicated volumes, and run during any failover.
  const starts = steps.filter(
    ({ action }) => stepKindOf(action).app === 'starts' && !('services' in action && action.services),
  );
  const changes = DATA_PRESERVING_OPERATIONS.includes(operation)
    ? []
    : [...starts, ...steps.filter(({ action }) => action.kind === 'restore')];
  return {
    startedOn: [...new Set(starts.map(({ node }) => node))],
    renamedOn: operation === 'rename' ? starts[0]?.node : undefined,
    dataChange: { nodes: changes.map(({ node }) => node), since: draft?.begun ?? 0 },
    isRollbackUnsent: false,
  };
}
