import { usualStartupMs } from '../../app/history.ts';
import {
  formatHold,
  HANDOVER_HOLD,
  type Hold,
  type HoldState,
  holdKey,
  isHoldFinished,
  MAX_EXTRA_HOLD_S,
  parseHold,
} from '../../app/hold.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { retryWhileConsulStalls } from '../../consul/stall-retry.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { retry } from '../../lib/retry.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { HoldRequest } from '../actions/action.ts';
import type { EngineContext } from '../context.ts';
import { lockLostError } from '../journal.ts';
import { loadHistory } from './log.ts';

/** How long a node's proxies may take to serve a generation. */
const GENERATION_DEADLINE_MS = 60_000;

const RECONNECT_DELAY_MS = 250;

/** The app is down while its next sites are withdrawn, so a slow Consul may delay its restart only this long. */
const WITHDRAWAL_TIMEOUT_MS = 5_000;

/** A startup that is quicker than this fits into `cutover.hold`, together with an undo. */
const MIN_SLOW_STARTUP_S = 5;

/** One operation's hold on the requests for its app. */
export interface RequestHold {
  /**
   * Starts holding requests on `node` instead of serving them on `from`, and resolves once both
   * nodes have applied the hold. Any other node that keeps sending to `from` causes a warning,
   * possibly later. If either node cannot even serve the app's current record, nothing is held,
   * because the operation may be the fix for that. The hold of an app that `isDown` is not
   * timed, and needs no confirmation.
   * Errors: `unavailable` if a node that served the record does not apply the hold; `conflict` if
   * the lock is lost; those of `Kv`.
   */
  begin(request: HoldRequest, generation: number, signal: AbortSignal): Promise<void>;
  /** Takes over the hold that the previous master has started for its handover to this node, if there is one. */
  adoptHandover(signal: AbortSignal): Promise<void>;
  /**
   * Returns how long requests have waited beyond the request's `longer`, in milliseconds, or
   * undefined if none are held.
   */
  waited(): number | undefined;
  /**
   * Returns the app's usual startup time in milliseconds, if the hold was extended by twice that
   * time: once for the new release, and once for an undo.
   */
  startup(): number | undefined;
  /** Returns the milliseconds since both nodes applied the hold, or undefined if none is active. */
  heldFor(): number | undefined;
  /** Returns the milliseconds since the first request may have been held, or undefined. */
  age(): number | undefined;
  /**
   * Returns the commit's writes that end the hold. Requests continue to the new record's master
   * (`open`) or to the original node (`returned`). If no requests are held, a new record deletes
   * any earlier hold, so that its nodes no longer affect the routes.
   */
  endOps(to: 'open' | 'returned'): KvOp[];
  /**
   * Replaces the next release's sites with the recorded ones, which the containers that an undo
   * restarts may call. Requests stay held. A failure is only logged, because the undo must continue.
   */
  withdrawNextSites(signal: AbortSignal): Promise<void>;
  /**
   * Lets the requests continue to the original node, however far `begin` got. Errors: `conflict`.
   */
  returnRequests(signal: AbortSignal): Promise<void>;
}

/**
 * The node that will serve the app (`node`) and the one that serves it now (`from`). They are the
 * same unless the app moves.
 */
type HoldEndpoints = Pick<Hold, 'node' | 'from' | 'longer' | 'next'>;

export function createRequestHold(
  deps: EngineContext,
  options: { app: string; lock: Lock; requestId: string; warn: (warning: Problem) => void },
): RequestHold {
  const { app, lock, requestId: operation, warn } = options;
  const key = holdKey(app);
  let active: HoldEndpoints | undefined;
  let held: { since: number; ready: number; stopSeconds: number; startupSeconds: number } | undefined;

  /** Writes the hold and returns its index. */
  const write = async (endpoints: HoldEndpoints, state: HoldState, signal: AbortSignal): Promise<number> => {
    const value = formatHold({ ...endpointsOf(endpoints), operation, state });
    const ops: KvOp[] = [lock.guard, { op: 'set', key, value }];
    const written = await retryWhileConsulStalls(() => deps.kv.transaction(ops, signal), signal);
    if (!written.ok) throw lockLostError(app);
    return written.indexes.get(key) ?? 0;
  };

  /** Reads the hold from Consul, because the coordinator that wrote it may have died. */
  const readOwnHold = async (signal: AbortSignal): Promise<Hold | undefined> => {
    const found = await deps.kv.get(key, { signal, consistent: true });
    const hold = found && parseHold(found.value);
    return hold?.operation === operation ? hold : undefined;
  };

  /**
   * Returns the nodes that do not confirm the generation. Only the `required` nodes get the full
   * acknowledgement timeout, because clients are waiting.
   */
  const findUnconfirmed = async (
    generation: number,
    nodes: readonly string[],
    required: readonly string[],
    signal: AbortSignal,
  ) => {
    const { acknowledge, hold } = deps.timeouts;
    const unconfirmed = await findUnconfirmedNodes(deps, { app, generation, nodes, required }, (node) =>
      AbortSignal.any([signal, timeoutSignal(required.includes(node) ? acknowledge : hold)]),
    );
    signal.throwIfAborted();
    return unconfirmed;
  };

  const loadStartupSeconds = async (stopSeconds: number, signal: AbortSignal): Promise<number> => {
    const history = await loadHistory(deps.kv, app, signal).catch((thrown: unknown) => {
      signal.throwIfAborted();
      deps.logger.warn(`Cannot adapt the hold to the app's startup time: ${asCoveyError(thrown).message}`);
      return undefined;
    });
    const seconds = Math.ceil(usualStartupMs(history ?? []) / 1_000);
    return seconds < MIN_SLOW_STARTUP_S
      ? 0
      : Math.min(seconds, Math.floor((MAX_EXTRA_HOLD_S - stopSeconds) / 2));
  };

  const adoptHandover = async (signal: AbortSignal): Promise<void> => {
    const found = await deps.kv.get(key, { signal, consistent: true });
    const hold = found && parseHold(found.value);
    if (hold?.operation === HANDOVER_HOLD && hold.state === 'held' && hold.node === deps.node) active = hold;
  };

  return {
    begin: async (request, generation, signal) => {
      const {
        node,
        from,
        longer: stopSeconds = 0,
        next,
        isAdaptive,
        isDown,
        changesMaster,
        hasNewLinks,
      } = request;
      if (isDown) {
        if (changesMaster) await adoptHandover(signal);
        const adopted = active;
        active = { node, from, ...adopted, next };
        // A node rejects forwarded requests until it has applied the hold.
        if (changesMaster && !adopted)
          await findUnconfirmed(await write(active, 'preparing', signal), [node], [], signal);
        // Most apps start without their sites, so a node that does not confirm them is no error.
        const nodes = hasNewLinks ? liveMemberNames(await deps.members()) : [node];
        await findUnconfirmed(await write(active, 'held', signal), nodes, [], signal);
        return;
      }
      const startupSeconds = isAdaptive ? await loadStartupSeconds(stopSeconds, signal) : 0;
      const endpoints = { node, from, longer: stopSeconds + 2 * startupSeconds };
      const masters = [...new Set([from, node])];
      const failing = (await findUnconfirmed(generation, masters, [], signal)).filter(
        ({ isUnreachable }) => !isUnreachable,
      );
      if (failing.length > 0) {
        const message = joinSentences([
          `Requests are not held during this operation: ${describeUnconfirmedNodes(failing)}`,
        ]);
        return warn(createWarning('requests-not-held', { message }));
      }
      const assertApplied = async (index: number) => {
        const problems = describeUnconfirmedNodes(await findUnconfirmed(index, masters, masters, signal));
        if (problems === '') return;
        throw new CoveyError('unavailable', `Cannot hold the requests for ${app}: ${problems}`, {
          hint: 'Run `covey node doctor --all` to check that HAProxy and Caddy are running, then run the command again.',
        });
      };
      // The new master must be ready to receive, and the old one to forward, before requests are
      // held.
      if (node !== from) await assertApplied(await write(endpoints, 'preparing', signal));
      // If the app stays on its node, nothing changes on the other nodes.
      const reroutingNodes = node === from ? [] : liveMemberNames(await deps.members());
      const since = performance.now();
      const index = await write(endpoints, 'held', signal);
      const applied = assertApplied(index);
      // Clients are waiting by now, so do not await the other nodes. Their requests are forwarded.
      const others = reroutingNodes.filter((each) => !masters.includes(each));
      findUnconfirmed(index, others, [], signal).then(
        (unconfirmed) => {
          for (const { node: late, problem } of unconfirmed) {
            const message = joinSentences([
              problem,
              `${late} still sends requests to ${from}, which forwards them.`,
            ]);
            warn(createWarning('requests-forwarded', { node: late, message }));
          }
        },
        () => undefined, // the operation has ended, so there is no caller left to warn
      );
      await applied;
      held = { since, ready: performance.now(), stopSeconds, startupSeconds };
      active = { ...endpoints, next };
      // No client may reach the next sites, so they follow the hold. They load while the app stops.
      if (next !== undefined) await write(active, 'held', signal);
    },
    adoptHandover,
    waited: () => held && Math.max(0, performance.now() - held.since - held.stopSeconds * 1_000),
    startup: () => (held?.startupSeconds ? held.startupSeconds * 1_000 : undefined),
    heldFor: () => held && performance.now() - held.ready,
    age: () => held && performance.now() - held.since,
    endOps: (state) => {
      if (active)
        return [{ op: 'set', key, value: formatHold({ ...endpointsOf(active), operation, state }) }];
      return state === 'open' ? [{ op: 'delete', key }] : [];
    },
    withdrawNextSites: async (until) => {
      const signal = AbortSignal.any([until, timeoutSignal(WITHDRAWAL_TIMEOUT_MS)]);
      try {
        const hold = await readOwnHold(signal);
        if (hold?.state !== 'held' || hold.next === undefined) return;
        const index = await write({ ...hold, next: undefined }, 'held', signal);
        await findUnconfirmed(index, [hold.node], [], signal);
      } catch (thrown) {
        deps.logger.warn(
          `Cannot restore the sites of ${app} before its restart: ${asCoveyError(thrown).message}`,
        );
      }
    },
    returnRequests: async (signal) => {
      const hold = await readOwnHold(signal);
      if (hold === undefined || isHoldFinished(hold)) return;
      const { node, from, state } = hold;
      // In the state `preparing`, only the receiving node has changed anything.
      const hasRerouted = node !== from && state !== 'preparing';
      for (const next of hasRerouted ? (['returning', 'returned'] as const) : (['returned'] as const)) {
        const index = await write(hold, next, signal);
        // Held requests must get a response, so the undo continues even if the node is unreachable.
        await findUnconfirmed(index, [from], [], signal);
      }
    },
  };
}

function endpointsOf({ node, from, longer, next }: HoldEndpoints): HoldEndpoints {
  return { node, from, ...(longer && { longer }), ...(next && { next }) };
}

export const describeUnconfirmedNodes = (unconfirmed: readonly UnconfirmedNode[]): string =>
  joinSentences(unconfirmed.map(({ problem }) => problem));

/** A node that does not serve the expected generation, with the reason. */
interface UnconfirmedNode {
  node: string;
  /** A message for `joinSentences` that starts with the name of the node. */
  problem: string;
  /** True if the node did not respond in time, so that its routes are unknown. */
  isUnreachable: boolean;
}

/**
 * Queries the nodes in parallel, and returns those that do not serve the app's generation, in the
 * given order. A `required` node that does not accept the connection may be paused, so it is called again
 * until its signal aborts.
 */
export async function findUnconfirmedNodes(
  { peer }: Pick<EngineContext, 'peer'>,
  options: { app: string; generation: number; nodes: readonly string[]; required?: readonly string[] },
  signalOf: (node: string) => AbortSignal,
): Promise<UnconfirmedNode[]> {
  const { app, generation, nodes, required = [] } = options;
  const responses = await Promise.all(
    nodes.map(async (node): Promise<UnconfirmedNode[]> => {
      const signal = signalOf(node);
      const query = () =>
        peer(node).AwaitGeneration({ app, generation }, { signal, deadline: GENERATION_DEADLINE_MS });
      const shouldRetry = ({ reason }: CoveyError) => reason === 'no-response' && required.includes(node);
      try {
        const { error } = await retry(query, { intervalMs: RECONNECT_DELAY_MS, shouldRetry }, signal);
        return error
          ? [{ node, problem: `${node} cannot apply the app's routes: ${error}`, isUnreachable: false }]
          : [];
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        const reason =
          code === 'timeout' ? 'It did not respond in time, and may be overloaded or paused.' : message;
        const problem = `${node} has not confirmed the app's routes: ${reason}`;
        return [{ node, problem, isUnreachable: true }];
      }
    }),
  );
  return responses.flat();
}
