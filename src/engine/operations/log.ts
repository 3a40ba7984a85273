import {
  formatOperations,
  type OperationDraft,
  outdatedHistories,
  type PastOperation,
  parseOperations,
  withOperation,
} from '../../app/history.ts';
import { APP_PREFIX, KNOWN_PREFIX, OPERATIONS_PREFIX } from '../../app/keys.ts';
import type { Kv, KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import { type Journal, journalOf, lost, newEntry } from '../journal.ts';
import type { Plan } from '../plan.ts';
import type { OperationRequest } from './request.ts';

/**
 * The log of one operation on one app, which its coordinator writes under the app's lock:
 *
 * - The journal, `covey/journal/APP` in Consul: which steps have begun, each written before it
 *   begins. Whoever has the lock next reads it, and undoes or finishes the operation (`recover`).
 *   It goes when nothing is left to do.
 * - The history, `covey/history/APP` in Consul: how it ended, for `covey history`. Where the
 *   coordinator has died, who recovers the operation writes that, by the draft in the journal.
 * - Events, as it begins and when it has ended, for this peer's observers: metrics and webhooks.
 */
export interface OperationLog {
  /** What has begun, step by step. */
  journal: Journal;
  /** The plan is known, and by it where the app is and is to be. */
  plan(plan: Plan, places: Pick<OperationDraft, 'from' | 'to' | 'commit'>): void;
  /** The commit was made; until then requests were held back for so long, in milliseconds. */
  committed(generation: number, held: number | undefined): void;
  /**
   * Closes the journal if nothing is left to do, and tells how it ended. It never fails. `isLeft`:
   * something that was prepared could not be undone. Whether the app had no history before.
   */
  end(error: CoveyError | undefined, isLeft: boolean): Promise<boolean>;
}

/** @param begun when it was asked for, in unix milliseconds; it has the lock only now */
export function openLog(
  deps: { kv: Kv; node: string; observer: ReturnType<typeof joinObservers>; logger: Logger },
  request: Omit<OperationRequest, 'signal' | 'emit'>,
  { lock, begun }: { lock: Pick<Lock, 'key' | 'fence' | 'guard'>; begun: number },
): OperationLog {
  const { kv, node, observer, logger } = deps;
  const { guard } = lock;
  const { app, source, kind, requestId, by, dryRun = false, isTakeover = false, isUpdate } = request;
  const locked = Date.now();
  // Journals keep the name of the plan, which older peers know.
  const told = isUpdate ? 'update' : kind;
  const asked = isTakeover ? 'takeover' : told;
  const tell = (event: Pick<OperationEvent, 'kind' | 'phase' | 'durationMs' | 'error'>) => {
    if (!dryRun) observer.operation({ app, requestId, by, ...event });
  };
  tell({ kind: asked, phase: 'started' });
  let draft: OperationDraft = {
    operation: told,
    by,
    begun,
    ...(isTakeover && { takeover: true }),
    ...(source !== undefined && { source }),
  };
  let isPlanned = false;
  let done: Pick<PastOperation, 'generation' | 'held'> = {};
  // Only deploys and rollbacks prepare anything; the name is for messages.
  const unplanned = { operation: 'deploy' as const, steps: [] };
  const entry = newEntry({ requestId, coordinator: node, plan: unplanned, draft });
  const journal = journalOf(kv, guard, app, { entry, index: 0 });
  const isClosed = () =>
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
    plan: (plan, places) => {
      isPlanned = true;
      draft = { ...draft, ...places };
      journal.plan(plan, draft);
    },
    committed: (generation, held) => {
      done = { generation, ...(held !== undefined && { held: Math.round(held) }) };
    },
    end: async (failure, isLeft) => {
      const pending = isLeft || journal.isPending() || !(await isClosed());
      // Nobody waits for it: Consul may be what has failed.
      if (pending) void rescue(journal, lock, logger);
      const outcome = failure === undefined ? 'done' : failure.code === 'cancelled' ? 'cancelled' : 'failed';
      // What neither did anything nor failed was done under its id before, and is in the history.
      const isTold = !dryRun && !isByItself(kind) && (isPlanned || failure !== undefined);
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
      const about = { kv, logger, app, guard };
      const isFirst = isTold && (await noteOperation(about, (history) => withOperation(history, ended)));
      const { from, to } = draft;
      const isMove = asked === 'deploy' && from && to && from.master !== to.master;
      const durationMs = Date.now() - locked;
      const error = failure && { error: failure };
      tell({ kind: isMove ? 'move' : asked, phase: outcome, durationMs, ...error });
      return isFirst;
    },
  };
}

/** A restored Consul has no leader for some seconds: so often it is asked, in milliseconds. */
const RESCUE = { within: 30_000, again: 500 };

/** See `writeAnew` of the journal. Never fails: nobody can do more than say so. */
async function rescue(
  journal: Pick<Journal, 'writeAnew'>,
  lock: Pick<Lock, 'key' | 'fence'>,
  logger: Logger,
): Promise<void> {
  const end = performance.now() + RESCUE.within;
  for (;;) {
    try {
      if (await journal.writeAnew(lock))
        logger.warn('Wrote the journal of an unfinished operation again, because Consul had lost it');
      return;
    } catch (thrown) {
      if (performance.now() > end) {
        logger.error(
          `Cannot check that Consul still has the journal, so this operation may stay unfinished until the next one: ${asCoveyError(thrown).message}`,
        );
        return;
      }
      await sleep(RESCUE.again, undefined, { ref: false });
    }
  }
}

/** What an operation may turn out to be. */
export const OPERATION_KINDS = [
  'deploy',
  'move',
  'takeover',
  'update',
  'destroy',
  'migrate',
  'rollback',
  'restore',
  'snapshot',
  'clone',
  'recover',
  'leave',
  'follow',
] as const;

type OperationKind = (typeof OPERATION_KINDS)[number];

/** What a node does of itself. The history has only the operation that `recover` ends by it. */
export const isByItself = (kind: OperationKind): boolean => ['recover', 'leave', 'follow'].includes(kind);

/** What an operation tells of itself, on the node that coordinates it. */
export interface OperationEvent {
  app: string;
  /**
   * A deploy with `from_replica` is a `takeover`, one for newer images alone an `update`. One that
   * names another master is a `move`, which only the end says: what runs where is not known before.
   * `recover` ends what a coordinator left that has died, `leave` what another node has now, and
   * `follow` brings services that a node has of another one's app to the release that came while it
   * was away.
   */
  kind: OperationKind;
  requestId: string;
  /** Who asked: the name in the certificate, "event ID", or a node. */
  by: string;
  /** `started`: it has the app's lock. Each that has started ends with one of the others. */
  phase: 'started' | PastOperation['outcome'];
  /** Since it has the lock, in milliseconds; once it has ended. */
  durationMs?: number;
  /** Why it failed or was cancelled. */
  error?: CoveyError;
}

/** Is told what happens: metrics, and whoever else wants to know. */
export interface Observer {
  /** In the order in which it happens. Nobody waits for it. */
  operation(event: OperationEvent): void | Promise<void>;
}

/** Several as one. What one throws is logged, and touches neither the others nor the operation. */
export function joinObservers(
  observers: readonly Observer[],
  logger: Pick<Logger, 'warn'>,
): { operation(event: OperationEvent): void } {
  const tell = async (observer: Observer, event: OperationEvent) => {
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
      for (const observer of observers) void tell(observer, event);
    },
  };
}

/** Longest time that a history may keep an app's lock, in milliseconds. */
const DEADLINE = 3_000;

/** Each failure is another's success, and hardly two write at a time: most hold the lock. */
const TRIES = 5;

interface Noting {
  kv: Pick<Kv, 'get' | 'transaction'>;
  logger: Logger;
  app: string;
  /** Of the app's lock: who has lost it leaves it to the next holder to say how it ended. */
  guard?: KvOp;
}

/** Changes an app's history; it never fails, nor takes long. Whether the app had none before. */
export async function noteOperation(
  { kv, logger, app, guard }: Noting,
  change: (history: readonly PastOperation[]) => PastOperation[],
): Promise<boolean> {
  const key = `${OPERATIONS_PREFIX}${app}`;
  const signal = AbortSignal.timeout(DEADLINE);
  try {
    for (let tries = 1; tries <= TRIES; tries++) {
      const found = await kv.get(key, { signal, consistent: true });
      const value = formatOperations(change(found ? read(key, found.value, logger) : []));
      const write: KvOp = { op: 'cas', key, value, index: found?.modifyIndex ?? 0 };
      const written = await kv.transaction(guard ? [guard, write] : [write], signal);
      if (written.ok) return found === undefined;
      if (written.failures.some((failure) => failure.key !== key)) throw lost(app);
    }
    logger.warn({ app }, `Cannot add the operation to the history: ${key} keeps changing`);
  } catch (thrown) {
    logger.warn({ app }, `Cannot add the operation to the history: ${asCoveyError(thrown).message}`);
  }
  return false;
}

/** What is in the way of a history that begins anew is in the log. */
function read(key: string, value: string, logger: Logger): PastOperation[] {
  try {
    return parseOperations(key, value);
  } catch (thrown) {
    logger.warn(`${asCoveyError(thrown).message} A new history is started.`);
    return [];
  }
}

/**
 * Removes histories of apps that are long gone, when a new one has come. It needs no lock, for it
 * removes only what nobody has changed meanwhile. It never fails either.
 */
export async function forgetOldHistories({ kv, logger }: { kv: Kv; logger: Logger }): Promise<void> {
  const signal = AbortSignal.timeout(DEADLINE);
  try {
    const histories = (await kv.list(OPERATIONS_PREFIX, { signal })).map(({ key, modifyIndex }) => ({
      app: key.slice(OPERATIONS_PREFIX.length),
      index: modifyIndex,
    }));
    const records = await kv.list(APP_PREFIX, { signal, consistent: true });
    const apps = new Set(records.map(({ key }) => key.slice(APP_PREFIX.length)));
    for (const { app, index } of outdatedHistories(histories, apps))
      await kv.remove(`${OPERATIONS_PREFIX}${app}`, index, signal);
    // As long as somebody may come back who knows the app only.
    const told = new Set([...apps, ...histories.map(({ app }) => app)]);
    for (const { key, modifyIndex } of await kv.list(KNOWN_PREFIX, { signal }))
      if (!told.has(key.slice(KNOWN_PREFIX.length))) await kv.remove(key, modifyIndex, signal);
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
