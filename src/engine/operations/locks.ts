import { lockKey } from '../../app/keys.ts';
import type { Lock } from '../../consul/lock.ts';
import { describeHolder } from '../../consul/lock-holder.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningProgress } from '../../lib/warnings.ts';
import type { EngineContext } from '../context.ts';
import type { Step } from '../plan.ts';
import type { Performer } from '../runner.ts';
import { heard } from './progress.ts';
import type { OperationRequest } from './request.ts';

/** An app's lock, and what does steps under its fencing number. */
interface AppLock {
  app: string;
  lock: Lock;
  performer: Performer;
}

/** The locks of the app, of the one whose data it takes, and of apps that are to wait. */
export interface OperationLocks {
  own: AppLock;
  source: AppLock | undefined;
  /** Does each step under the number of the app that it is about. */
  performer: Performer;
  /** Aborted when either is lost; once the source's is given back, that one no longer counts. */
  signal: AbortSignal;
  release(): Promise<void>;
}

/**
 * Takes them in the order of the names: two operations that want the same two cannot each have one
 * and wait for the other. Errors: those of `acquire`; then none is held.
 */
export async function takeLocks(deps: EngineContext, request: OperationRequest): Promise<OperationLocks> {
  const { app, source, alongside = [] } = request;
  const held = new Map<string, AppLock>();
  try {
    for (const name of [app, ...(source === undefined ? [] : [source]), ...alongside].sort())
      held.set(name, await take(deps, name, request));
  } catch (thrown) {
    for (const { lock } of held.values()) await lock.release().catch(() => undefined); // its session ends it; the first error says more
    throw thrown;
  }
  const own = held.get(app) as AppLock;
  const other = source === undefined ? undefined : held.get(source);
  return {
    own,
    source: other,
    performer: fenced(own, other),
    signal: AbortSignal.any([...held.values()].map(({ lock }) => lock.signal)),
    release: async () => {
      for (const { lock } of [...held.values()].filter((each) => each !== own))
        await lock.release().catch(() => undefined); // it is free when its session ends
      await own.lock.release();
    },
  };
}

async function take(deps: EngineContext, app: string, request: OperationRequest): Promise<AppLock> {
  const { kind, requestId, by, emit } = request;
  let waiting: Problem | undefined;
  const say = () => {
    if (waiting) emit(warningProgress(app, waiting));
  };
  const lock = await heard(say, () =>
    deps.acquire(
      lockKey(app),
      {
        node: deps.node,
        operation: kind,
        requestId,
        since: new Date().toISOString(),
        by,
        ...(kind === 'follow' && { givesWay: true }),
        ...(['leave', 'recover'].includes(kind) && { endsSoon: true }),
      },
      {
        wait: request.wait ?? false,
        signal: request.signal,
        onWaiting: (holder) => {
          const message = `Waiting for ${app}, which is ${describeHolder(holder)}.`;
          waiting = createWarning('waiting-for-lock', { subject: holder?.requestId ?? '', message });
          say();
        },
      },
    ),
  );
  return { app, lock, performer: deps.performerFor({ app, id: requestId, fence: lock.fence }) };
}

/** A node refuses whoever has lost the lock of the app that a step is about. */
function fenced(own: AppLock, source: AppLock | undefined): Performer {
  const of = ({ app }: Step) => (app !== undefined && source?.app === app ? source : own).performer;
  return {
    run: async (step, options) => of(step).run(step, options),
    undo: async (step, result, options) => of(step).undo(step, result, options),
  };
}
