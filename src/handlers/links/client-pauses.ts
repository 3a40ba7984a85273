// When an app stops, the connections of its links close, also in the middle of a query. The clients'
// nodes therefore hold new requests beforehand, and let those in flight finish.

import { isHoldFinished } from '../../app/hold.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { linksTo } from '../../cluster/links.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { NodeLinks } from '../../engine/actions/links.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Watched } from '../../lib/watched.ts';
import type { NodeProxies } from '../../proxy/node-proxies.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** The longest wait for a client's requests in flight. Its new requests are held meanwhile. */
export const CLIENT_DRAIN_MS = 3_000;

/**
 * The longest pause after the drain. Many of the client's requests may not need the link, so they must
 * not wait for a slow deploy of its target. Those that need it then wait for their connection.
 */
const MAX_PAUSE_MS = 10_000;

/** The time limit for one client's node, which must reload HAProxy and then drain. */
const PAUSE_CALL_MS = 8_000;

/** How long HAProxy keeps the sockets for released requests. */
const LINGER_MS = 60_000;

/** The other nodes of a multi-node app would continue to serve it. */
const isPausable = (record: AppRecord): boolean =>
  record.domains.length > 0 && !record.balanced && !isAppStopped(record);

/** Returns the function with which an app's master pauses the clients. An unreachable one is skipped. */
export function createClientPauser({
  peer,
  memory,
}: Pick<ClusterContext, 'peer' | 'memory'>): NodeLinks['pauseClients'] {
  return async (target, { signal, report }) => {
    const clients = new Set(linksTo(memory.view(), target).map(({ client }) => client));
    const pauses = [...clients]
      .filter(({ record }) => isPausable(record))
      .map(({ name, record }) =>
        peer(record.master)
          .PauseRequests({ app: name, target }, { signal, deadline: PAUSE_CALL_MS })
          .catch((thrown) => report(`cannot hold the requests of ${name}: ${asCoveyError(thrown).message}`)),
      );
    await Promise.all(pauses);
  };
}

export interface PauseDeps {
  node: string;
  view: Pick<Watched<ClusterView | undefined>, 'get' | 'changes'>;
  pause: NodeProxies['pause'];
  /** Waits at most `CLIENT_DRAIN_MS` for the requests in flight to a project. */
  drain(project: string, signal: AbortSignal): Promise<void>;
  /** False if this node's settings turn holds off. */
  holds: boolean;
  logger: Pick<Logger, 'warn'>;
  /** Aborts when the peer stops. */
  signal: AbortSignal;
  times?: { pauseMs: number; lingerMs: number };
}

/**
 * Handles `PauseRequests`. The pause exists only in this node's memory and ends by itself, so it needs
 * neither the client's lock nor an undo.
 */
export function pauseRequestsHandler(deps: PauseDeps): RpcHandlers['Peer']['PauseRequests'] {
  const { node, view, pause, logger, times = { pauseMs: MAX_PAUSE_MS, lingerMs: LINGER_MS } } = deps;
  /** The newest pause of each app. An earlier one must not end it. */
  const newest = new Map<string, symbol>();

  async function waitForHoldToFinish(target: string, earlierIndex: number): Promise<void> {
    const limit = AbortSignal.any([deps.signal, AbortSignal.timeout(times.pauseMs)]);
    for await (const current of view.changes(limit)) {
      const hold = current?.holds?.get(target);
      if (hold && hold.index > earlierIndex && isHoldFinished(hold)) return;
    }
  }

  async function resume(app: string, id: symbol): Promise<void> {
    if (newest.get(app) !== id) return;
    await pause(app, 'open', deps.signal);
    await sleep(times.lingerMs, deps.signal);
    if (newest.get(app) !== id) return;
    newest.delete(app);
    await pause(app, undefined, deps.signal);
  }

  return async ({ app, target }, { signal }) => {
    const record = recordOf(view.get(), app);
    if (!deps.holds || record?.master !== node) return {};
    const id = Symbol(app);
    newest.set(app, id);
    const earlierIndex = view.get()?.holds?.get(target)?.index ?? 0;
    const drained = pause(app, 'held', signal).then(() => deps.drain(projectOf(app), signal));
    // The caller gets the error of `drained`, and the pause must end after it too.
    Promise.allSettled([drained])
      .then(() => waitForHoldToFinish(target, earlierIndex))
      .then(() => resume(app, id))
      .catch((thrown) => {
        if (!deps.signal.aborted)
          logger.warn(`Cannot resume the requests of ${app}: ${asCoveyError(thrown).message}`);
      });
    await drained;
    return {};
  };
}
