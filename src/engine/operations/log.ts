import {
  formatOperations,
  type OperationDraft,
  outdatedHistories,
  type PastOperation,
  parseHistory,
  parseOperations,
  type StoredHistory,
  withOperation,
} from '../../app/history.ts';
import { APP_PREFIX, LAST_KNOWN_PREFIX, OPERATIONS_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry, KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { updateKey } from '../../consul/update-key.ts';
import { whileAwakeClock } from '../../lib/clock.ts';
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { retry } from '../../lib/retry.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import { type Journal, lockLostError, newJournalEntry, openJournal } from '../journal.ts';
import type { Plan } from '../plan.ts';
import { archiveEntries, removePages } from './history-pages.ts';
import type { OperationRequest } from './request.ts';

/**
 * The log of one operation on one app. The coordinator writes it under the app's lock:
 *
 * - The journal, `covey/journal/APP` in Consul, lists each step before it starts. The next holder
 *   of the lock uses it to undo or finish the operation (`recoverOperation`). It is deleted once
 *   nothing remains to be done.
 * - The history, `covey/history/APP` in Consul, stores the outcome for `covey app history`. If the
 *   coordinator dies, the recovering peer writes the entry from the draft in the journal.
 * - Events at the start and the end notify this peer's observers: metrics and webhooks.
 */
export interface OperationLog {
  /** The progress of the operation, step by step. */
  journal: Journal;
  /** Records the plan, and what it changes. */
  plan(plan: Plan, effects: Omit<OperationDraft, 'operation' | 'by' | 'begun'>): void;
  /** Records the commit, how long requests were held until then, and how long the startup took. */
  committed(generation: number, heldMs: number | undefined, startupMs?: number): void;
  /**
   * Closes the journal if nothing remains to be done, and reports the outcome. Never rejects.
   * Returns whether this was the first entry in the app's history.
   * @param hasLeftovers true if a prepared step could not be undone
   */
  end(error: CoveyError | undefined, hasLeftovers: boolean): Promise<boolean>;
}

/** @param begun when the operation was requested, in unix milliseconds, before it had the lock */
export function openOperationLog(
  deps: { kv: Kv; node: string; observer: ReturnType<typeof joinObservers>; logger: Logger },
  request: Omit<OperationRequest, 'signal' | 'emit'>,
  { lock, begun }: { lock: Pick<Lock, 'key' | 'fence' | 'guard'>; begun: number },
): OperationLog {
  const { kv, node, observer, logger } = deps;
  const { guard } = lock;
  const { app, source, kind, requestId, by, dryRun = false, isTakeover = false, isUpdate } = request;
  const lockedAt = Date.now();
  // Only the history and events use the name `update`. Journals use the plan's name.
  const historyKind = isUpdate ? 'update' : kind;
  const eventKind = isTakeover ? 'takeover' : historyKind;
  const isReported = !dryRun && !request.isRehearsal;
  const notify = (event: Pick<OperationEvent, 'kind' | 'phase' | 'durationMs' | 'error'>) => {
    if (isReported) observer.operation({ app, requestId, by, ...event });
  };
  notify({ kind: eventKind, phase: 'started' });
  let draft: OperationDraft = {
    operation: request.isRehearsal ? 'rehearse' : historyKind,
    by,
    begun,
    ...(request.action && { action: request.action }),
    ...(isTakeover && { takeover: true }),
    ...(source !== undefined && { source }),
  };
  let isPlanned = false;
  let done: Pick<PastOperation, 'generation' | 'held' | 'startup'> = {};
  // Only deploys and rollbacks prepare steps. The name is only used in messages.
  const unplanned = { operation: 'deploy' as const, steps: [] };
  const entry = newJournalEntry({ requestId, coordinator: node, plan: unplanned, draft });
  const journal = openJournal(kv, guard, app, { entry, index: 0 });
  const tryClose = () =>
    journal.close().then(
      () => true,
      (thrown: unknown) => {
        const { message } = asCoveyError(thrown);
        logger.warn(`Cannot close the journal, so the next operation on the app will close it: ${message}`);
        return false;
      },
    );
  return {
    journal,
    plan: (plan, effects) => {
      isPlanned = true;
      draft = { ...draft, ...effects };
      journal.plan(plan, draft);
    },
    committed: (generation, heldMs, startupMs) => {
      done = { generation, ...(heldMs !== undefined && { held: Math.round(heldMs) }) };
      if (startupMs) done.startup = Math.round(startupMs);
    },
    end: async (failure, hasLeftovers) => {
      const pending = hasLeftovers || journal.isPending() || !(await tryClose());
      // Not awaited, because Consul itself may be the cause of the failure.
      if (pending) void rescueJournal(journal, lock, logger);
      // The CLI asks for confirmation after this refusal, so nobody should be alerted.
      const isQuestion =
        failure?.reason === 'data-risk' ||
        (failure?.reason === 'database-conversion' && request.refusesDataRisks);
      const isCancelled = isQuestion || failure?.code === 'cancelled';
      const outcome = failure === undefined ? 'done' : isCancelled ? 'cancelled' : 'failed';
      // An operation with neither a plan nor an error repeats a request ID that is in the history
      // already.
      const belongsInHistory =
        isReported && !isAutomaticOperation(kind) && !isQuestion && (isPlanned || failure !== undefined);
      const ended: PastOperation = {
        ...draft,
        id: requestId,
        coordinator: node,
        ended: Date.now(),
        outcome,
        pending,
        ...(failure && { error: { code: failure.code, message: failure.message, reason: failure.reason } }),
        ...done,
      };
      const target = { kv, logger, app, guard };
      const isFirst =
        belongsInHistory && (await updateHistory(target, (history) => withOperation(history, ended)));
      const { from, to } = draft;
      const isMove = eventKind === 'deploy' && from && to && from.master !== to.master;
      const durationMs = Date.now() - lockedAt;
      const error = failure && { error: failure };
      notify({ kind: isMove ? 'move' : eventKind, phase: outcome, durationMs, ...error });
      return isFirst;
    },
  };
}

/** A restored Consul has no leader for some seconds, so rewriting the journal is retried. */
const RESCUE = { timeoutMs: 30_000, intervalMs: 500, clock: whileAwakeClock };

/** Rewrites the journal if Consul has lost it (`Journal.rewriteIfLost`). Only logs a failure. */
async function rescueJournal(
  journal: Pick<Journal, 'rewriteIfLost'>,
  lock: Pick<Lock, 'key' | 'fence'>,
  logger: Logger,
): Promise<void> {
  try {
    if (await retry(() => journal.rewriteIfLost(lock), RESCUE))
      logger.warn('Wrote the journal of an unfinished operation again, because Consul had lost it');
  } catch (thrown) {
    logger.error(
      `Cannot check that Consul still has the journal, so this operation may stay unfinished until the next one: ${asCoveyError(thrown).message}`,
    );
  }
}

/** The kinds that an operation can have in events. */
export const OPERATION_KINDS = [
  'deploy',
  'move',
  'takeover',
  'update',
  'destroy',
  'migrate',
  'rename',
  'protect',
  'unprotect',
  'link',
  'unlink',
  'configure',
  'replica',
  'rollback',
  'stop',
  'start',
  'restart',
  'restore',
  'snapshot',
  'clone',
  'recover',
  'leave',
  'follow',
] as const;

type OperationKind = (typeof OPERATION_KINDS)[number];

/**
 * Returns whether a node starts operations of this kind automatically. They are not listed in the
 * history, although `recover` adds the operation that it has undone or finished.
 */
export const isAutomaticOperation = (kind: OperationKind): boolean =>
  ['recover', 'leave', 'follow'].includes(kind);

/** An event that an operation emits on its coordinator. */
export interface OperationEvent {
  app: string;
  /**
   * Besides the requested kinds, these values occur:
   * - `takeover`: a deploy with `from_replica`.
   * - `update`: a deploy only for newer images.
   * - `move`: a deploy to another master. Only the final event has this kind, because the placement
   *   is unknown at the start.
   * - `recover`: undoes or finishes the operation of a dead coordinator.
   * - `leave`: cleans up an app that now runs on another node.
   * - `follow`: updates this node's services of another master's app to a release that was deployed
   *   while the node was down.
   */
  kind: OperationKind;
  requestId: string;
  /** The requester: the name in the certificate, "event ID", or a node. */
  by: string;
  /** `started` means that the app's lock was acquired. One of the other phases always follows. */
  phase: 'started' | PastOperation['outcome'];
  /** The time since the lock was acquired. Only set in the final event. */
  durationMs?: number;
  /** The reason why the operation failed or was cancelled. */
  error?: CoveyError;
}

/** A listener for operation events, such as the metrics. */
export interface OperationObserver {
  /** Called in the order of the events. The operation does not await the result. */
  operation(event: OperationEvent): void | Promise<void>;
}

/**
 * Combines observers. An observer's error is logged, and affects neither the other observers nor
 * the operation.
 */
export function joinObservers(
  observers: readonly OperationObserver[],
  logger: Pick<Logger, 'warn'>,
): { operation(event: OperationEvent): void } {
  const notify = async (observer: OperationObserver, event: OperationEvent) => {
    try {
      await observer.operation(event);
    } catch (thrown) {
      logger.warn(
        `Cannot report an operation on ${event.app} to metrics or webhooks: ${asCoveyError(thrown).message}`,
      );
    }
  };
  return {
    operation: (event) => {
      for (const observer of observers) void notify(observer, event);
    },
  };
}

/** The longest time for which a history update may delay the release of an app's lock. */
const HISTORY_TIMEOUT_MS = 3_000;

interface HistoryTarget {
  kv: Pick<Kv, 'get' | 'transaction'>;
  logger: Logger;
  app: string;
  /** The guard of the app's lock. If the lock is lost, the next holder records the outcome. */
  guard?: KvOp;
}

/**
 * Updates an app's history within a short timeout, and never rejects. Returns whether the app had
 * no history before. `key` selects another list in the same format.
 */
export async function updateHistory(...[target, change]: Parameters<typeof writeHistory>): Promise<boolean> {
  try {
    return await writeHistory(target, change);
  } catch (thrown) {
    const { logger, app } = target;
    logger.warn({ app }, `Cannot add the operation to the history: ${asCoveyError(thrown).message}`);
  }
  return false;
}

/** Like `updateHistory`, but rejects with the errors of `Kv`. A write that fails may have been applied. */
export async function writeHistory(
  { kv, logger, app, guard, key = `${OPERATIONS_PREFIX}${app}` }: HistoryTarget & { key?: string },
  change: (history: readonly PastOperation[]) => PastOperation[],
): Promise<boolean> {
  const signal = timeoutSignal(HISTORY_TIMEOUT_MS);
  const update = async (entry: KvEntry | undefined) => {
    const before = parseHistoryOrEmpty(entry, logger);
    const next = change(before.operations);
    // Recovery and the readiness checks read the recent entries, so those are written in any case.
    const pages = await archiveEntries(kv, before, next, timeoutSignal(HISTORY_TIMEOUT_MS / 2)).catch(
      (thrown) => {
        logger.warn(
          { app },
          `Cannot retain the older entries of the history: ${asCoveyError(thrown).message}`,
        );
        return before.pages;
      },
    );
    return formatOperations(next, pages);
  };
  const options = { signal, others: guard && [guard], rejectedError: () => lockLostError(app) };
  return (await updateKey(kv, key, update, options)) === undefined;
}

/** Parses a history. An unreadable one is logged and replaced with an empty one. */
function parseHistoryOrEmpty(entry: KvEntry | undefined, logger: Logger): StoredHistory {
  try {
    if (entry) return parseHistory(entry.key, entry.value);
  } catch (thrown) {
    logger.warn(`${asCoveyError(thrown).message} A new history is started.`);
  }
  return { operations: [], pages: [] };
}

/**
 * Removes the histories of apps that were destroyed long ago. Call it after a new history was
 * created. It needs no lock, because it only removes keys that are unchanged since it read them.
 * Never rejects.
 */
export async function removeOldHistories({ kv, logger }: { kv: Kv; logger: Logger }): Promise<void> {
  const signal = timeoutSignal(HISTORY_TIMEOUT_MS);
  try {
    const histories = (await kv.list(OPERATIONS_PREFIX, { signal })).map((entry) => ({
      app: entry.key.slice(OPERATIONS_PREFIX.length),
      index: entry.modifyIndex,
      entry,
    }));
    const records = await kv.list(APP_PREFIX, { signal, consistent: true });
    const apps = new Set(records.map(({ key }) => key.slice(APP_PREFIX.length)));
    for (const { entry, index } of outdatedHistories(histories, apps))
      if (await kv.remove(entry.key, index, signal))
        await removePages(kv, parseHistoryOrEmpty(entry, logger).pages, signal);
    // Keep `covey/known/APP` while the app has a record or a history, since a node with an outdated
    // record may still return.
    const retained = new Set([...apps, ...histories.map(({ app }) => app)]);
    for (const { key, modifyIndex } of await kv.list(LAST_KNOWN_PREFIX, { signal }))
      if (!retained.has(key.slice(LAST_KNOWN_PREFIX.length))) await kv.remove(key, modifyIndex, signal);
  } catch (thrown) {
    logger.warn(`Cannot remove old histories now, and will retry later: ${asCoveyError(thrown).message}`);
  }
}

/** Returns an app's history, oldest first, or undefined if it has none. Errors: `invalid`. */
export async function loadHistory(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<(PastOperation & { app: string })[] | undefined> {
  const key = `${OPERATIONS_PREFIX}${app}`;
  const found = await kv.get(key, { signal });
  return found && parseOperations(key, found.value).map((each) => ({ ...each, app }));
}
