import { lockKey } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { parseLockHolder } from '../../consul/lock-holder.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { requestIdOf } from '../../engine/operations/request.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import type { RpcHandlers, StreamHandler } from '../../rpc/handler.ts';

/** How many of this peer's latest operations are retained. Each takes a few KB. */
const MAX_OPERATIONS = 100;

/** Messages within this interval are sent together, and only the newest one of each step. */
const BATCH_INTERVAL_MS = 150;

/** The progress of one operation so far. */
interface LoggedProgress {
  /** The newest message of each kind and of each step. `count` is its sequence number. */
  messages: ReadonlyMap<string, { count: number; progress: Progress }>;
  end?: { error?: CoveyError };
}

/** Retains the progress of operations for clients other than the one that started them. */
export interface ProgressLog {
  /** Wraps an operation's handler, and retains its progress once it has a plan. */
  withProgressLog<Request extends { requestId: string; planOnly: boolean }>(
    operation: StreamHandler<Request, Progress>,
  ): StreamHandler<Request, Progress>;
  /**
   * Streams an operation's progress from its start to its end. Errors: `not-found` if this peer has
   * not retained it, and the operation's own error.
   */
  follow(app: string, id: string, signal: AbortSignal): AsyncGenerator<Progress, void>;
}

export function createProgressLog(): ProgressLog {
  const operations = new Map<string, { app: string; log: Watched<LoggedProgress> }>();

  /**
   * Called only for a plan. A repeated request has none, so it does not replace the progress of the
   * original request.
   */
  function retain(id: string, app: string, log: Watched<LoggedProgress>): void {
    operations.delete(id);
    operations.set(id, { app, log });
    const [oldest] = operations.keys();
    if (operations.size > MAX_OPERATIONS && oldest !== undefined) operations.delete(oldest);
  }

  return {
    withProgressLog: (operation) =>
      async function* (request, call) {
        if (request.planOnly) return yield* operation(request, call);
        const requestId = requestIdOf(request.requestId);
        const log = createWatched<LoggedProgress>({ messages: new Map() });
        const end = (error?: CoveyError) => {
          if (!log.get().end) log.set({ ...log.get(), end: error ? { error } : {} });
        };
        let count = 0;
        try {
          for await (const progress of operation({ ...request, requestId }, call)) {
            count += 1;
            const { step, warning, plan } = progress;
            const kind = step?.id ?? (warning ? `warning ${count}` : Object.keys(progress).join());
            const messages = new Map(log.get().messages).set(kind, { count, progress });
            log.set({ messages });
            if (plan?.app) retain(requestId, plan.app, log);
            yield progress;
          }
        } catch (thrown) {
          end(asCoveyError(thrown));
          throw thrown;
        } finally {
          end();
        }
      },
    follow: async function* (app, id, signal) {
      const found = operations.get(id);
      if (found?.app !== app) {
        throw new CoveyError('not-found', `This peer has no step details for operation ${id}.`, {
          hint: `Run \`covey history ${app}\` to see its outcome.`,
        });
      }
      let sentCount = 0;
      for await (const { messages, end } of found.log.changes(signal)) {
        const fresh = [...messages.values()].filter(({ count }) => count > sentCount);
        for (const { progress } of fresh.toSorted((a, b) => a.count - b.count)) yield progress;
        sentCount = Math.max(sentCount, ...fresh.map(({ count }) => count));
        if (end?.error) throw end.error;
        if (end) return;
        await sleep(BATCH_INTERVAL_MS, signal);
      }
    },
  };
}

/** Streams the progress of an operation that this peer coordinates. */
export const nodeStepsHandler =
  (log: Pick<ProgressLog, 'follow'>): RpcHandlers['Peer']['Steps'] =>
  ({ app, id }, { signal }) =>
    log.follow(app, id, signal);

/** Streams the progress of any operation from its coordinator. */
export function stepsHandler(deps: Pick<ClusterContext, 'kv' | 'peer'>): RpcHandlers['Cluster']['Steps'] {
  return async function* ({ app, id }, { signal }) {
    yield* deps
      .peer(await coordinatorOf(deps, app, id, signal))
      .Steps({ app, id }, { signal, idle: 'never' });
  };
}

async function coordinatorOf(
  { kv }: Pick<ClusterContext, 'kv'>,
  app: string,
  id: string,
  signal: AbortSignal,
): Promise<string> {
  const history = await loadHistory(kv, app, signal);
  const finished = history?.findLast((each) => each.id === id);
  if (finished) return finished.coordinator;
  const lock = await kv.get(lockKey(app), { signal });
  const holder = lock?.session === undefined ? undefined : parseLockHolder(lock.value);
  if (holder?.requestId === id) return holder.node;
  throw new CoveyError('not-found', `There is no operation ${id} on ${app}.`, {
    hint: `Run \`covey history ${app}\` to list the recent operations.`,
  });
}
