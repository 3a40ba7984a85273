import { lockKey } from '../../app/keys.ts';
import { readHolder } from '../../consul/lock-holder.ts';
import { requestIdOf } from '../../engine/operations/request.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import type { Handlers, StreamHandler } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { operationsOf } from '../status/history.ts';

/** Operations that this peer coordinates or did last, each with some KB. */
const KEPT = 100;

/** What is said within so many milliseconds is told together: of each step the newest. */
const TOGETHER = 150;

/** What an operation has said so far. */
interface Said {
  /** The newest message of each kind, and of each step, with how many came before it. */
  messages: ReadonlyMap<string, { count: number; progress: Progress }>;
  end?: { error?: CoveyError };
}

/** What operations say, for others than who has asked for them. */
export interface Spoken {
  /** The same operation, of which is remembered what it says once there is a plan. */
  remembered<Request extends { requestId: string; planOnly: boolean }>(
    operation: StreamHandler<Request, Progress>,
  ): StreamHandler<Request, Progress>;
  /**
   * All of one, from its beginning until its end. Errors: `not-found` where this peer knows none;
   * its own.
   */
  follow(app: string, id: string, signal: AbortSignal): AsyncGenerator<Progress, void>;
}

export function createSpoken(): Spoken {
  const operations = new Map<string, { app: string; said: Watched<Said> }>();

  /** The same request again is done once, and says nothing of what it had done. */
  function keep(id: string, app: string, said: Watched<Said>): void {
    operations.delete(id);
    operations.set(id, { app, said });
    const [oldest] = operations.keys();
    if (operations.size > KEPT && oldest !== undefined) operations.delete(oldest);
  }

  return {
    remembered: (operation) =>
      async function* (request, call) {
        if (request.planOnly) return yield* operation(request, call);
        const requestId = requestIdOf(request.requestId);
        const said = createWatched<Said>({ messages: new Map() });
        const end = (error?: CoveyError) => {
          if (!said.get().end) said.set({ ...said.get(), end: error ? { error } : {} });
        };
        let count = 0;
        try {
          for await (const progress of operation({ ...request, requestId }, call)) {
            count += 1;
            const { step, warning, plan } = progress;
            const kind = step?.id ?? (warning ? `warning ${count}` : Object.keys(progress).join());
            const messages = new Map(said.get().messages).set(kind, { count, progress });
            said.set({ messages });
            if (plan?.app) keep(requestId, plan.app, said);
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
      let told = 0;
      for await (const { messages, end } of found.said.changes(signal)) {
        const fresh = [...messages.values()].filter(({ count }) => count > told);
        for (const { progress } of fresh.toSorted((a, b) => a.count - b.count)) yield progress;
        told = Math.max(told, ...fresh.map(({ count }) => count));
        if (end?.error) throw end.error;
        if (end) return;
        await sleep(TOGETHER, signal);
      }
    },
  };
}

/** Of an operation that this peer coordinates. */
export const stepsHere =
  (spoken: Pick<Spoken, 'follow'>): Handlers['Peer']['Steps'] =>
  ({ app, id }, { signal }) =>
    spoken.follow(app, id, signal);

/** Of any operation, from the node that coordinates it, or did. */
export function steps(deps: Pick<Deps, 'kv' | 'nodes'>): Handlers['Cluster']['Steps'] {
  return async function* ({ app, id }, { signal }) {
    yield* deps.nodes.follow(await coordinatorOf(deps, app, id, signal), { app, id }, signal);
  };
}

async function coordinatorOf(
  { kv }: Pick<Deps, 'kv'>,
  app: string,
  id: string,
  signal: AbortSignal,
): Promise<string> {
  const past = await operationsOf(kv, app, signal);
  const ended = past?.findLast((each) => each.id === id);
  if (ended) return ended.coordinator;
  const lock = await kv.get(lockKey(app), { signal });
  const holder = lock?.session === undefined ? undefined : readHolder(lock.value);
  if (holder?.requestId === id) return holder.node;
  throw new CoveyError('not-found', `There is no operation ${id} on ${app}.`, {
    hint: `Run \`covey history ${app}\` to list the recent operations.`,
  });
}
