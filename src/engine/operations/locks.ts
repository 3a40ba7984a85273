import { lockKey } from '../../app/keys.ts';
import type { Lock } from '../../consul/lock.ts';
import { describeLockHolder } from '../../consul/lock-holder.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningProgress } from '../../lib/warnings.ts';
import type { EngineContext } from '../context.ts';
import type { Step } from '../plan.ts';
import type { Performer } from '../runner.ts';
import { withHeartbeat } from './progress.ts';
import type { OperationRequest } from './request.ts';

/** An app's lock, with a performer that runs steps under the lock's fencing number. */
interface AppLock {
  app: string;
  lock: Lock;
  performer: Performer;
  hasWaited: boolean;
}

/** The locks of an operation: its own app, the source app of its data, and any `alongside` apps. */
export interface OperationLocks {
  own: AppLock;
  source: AppLock | undefined;
  /** Runs each step under the fencing number of the app that the step concerns. */
  performer: Performer;
  /** Aborts if any lock is lost. The source's lock no longer affects it after being released. */
  signal: AbortSignal;
  release(): Promise<void>;
}

/**
 * Acquires the locks in name order, so that two operations that need the same apps cannot deadlock.
 * Errors: those of `acquire`, in which case no lock is held.
 */
export async function acquireOperationLocks(
  deps: EngineContext,
  request: OperationRequest,
): Promise<OperationLocks> {
  const { app, source, alongside = [] } = request;
  const held = new Map<string, AppLock>();
  try {
    for (const name of [app, ...(source === undefined ? [] : [source]), ...alongside].sort())
      held.set(name, await acquireAppLock(deps, name, request));
  } catch (thrown) {
    // the lock expires with its session, and the first error is more useful
    for (const { lock } of held.values()) await lock.release().catch(() => undefined);
    throw thrown;
  }
  const own = held.get(app) as AppLock;
  const other = source === undefined ? undefined : held.get(source);
  return {
    own,
    source: other,
    performer: fencedPerformer(own, other),
    signal: AbortSignal.any([...held.values()].map(({ lock }) => lock.signal)),
    release: async () => {
      for (const { lock } of [...held.values()].filter((each) => each !== own))
        await lock.release().catch(() => undefined); // the lock expires with its session
      await own.lock.release();
    },
  };
}

/** Whether covey has started the operation itself, and a user's command should wait for it. */
const isBriefBackgroundWork = ({ kind, caller }: OperationRequest): boolean =>
  ['leave', 'recover'].includes(kind) || (['replica', 'configure'].includes(kind) && !caller);

async function acquireAppLock(deps: EngineContext, app: string, request: OperationRequest): Promise<AppLock> {
  const { kind, requestId, by, emit } = request;
  let waiting: Problem | undefined;
  const reportWaiting = () => {
    if (waiting) emit(warningProgress(app, waiting));
  };
  const lock = await withHeartbeat(reportWaiting, () =>
    deps.acquire(
      lockKey(app),
      {
        node: deps.node,
        operation: kind,
        requestId,
        since: new Date().toISOString(),
        by,
        isMasterLost: request.isMasterLost ?? false,
        ...(kind === 'follow' && { givesWay: true }),
        ...(isBriefBackgroundWork(request) && { endsSoon: true }),
      },
      {
        wait: request.wait ?? false,
        signal: request.signal,
        onWaiting: (holder) => {
          const message = `Waiting for ${app}, which is ${describeLockHolder(holder)}.`;
          waiting = createWarning('waiting-for-lock', { subject: holder?.requestId ?? '', message });
          reportWaiting();
        },
      },
    ),
  );
  const performer = deps.performerFor({ app, id: requestId, fence: lock.fence });
  return { app, lock, performer, hasWaited: waiting !== undefined };
}

/**
 * Picks the fencing number for each step, so that a node rejects the step if the lock of the step's
 * app is lost.
 */
function fencedPerformer(own: AppLock, source: AppLock | undefined): Performer {
  const performerOf = ({ app }: Step) => (app !== undefined && source?.app === app ? source : own).performer;
  return {
    run: async (step, options) => performerOf(step).run(step, options),
    undo: async (step, result, options) => performerOf(step).undo(step, result, options),
  };
}
