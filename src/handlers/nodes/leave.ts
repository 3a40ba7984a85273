import { liveNames } from '../../cluster/view.ts';
import type { LeaveReply } from '../../generated/covey/v1/LeaveReply.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { sleep, sleepOrThrow } from '../../lib/sleep.ts';
import type { Handler, Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import {
  assertIdle,
  assertMayLeave,
  assertNoMember,
  assertWithoutApps,
  type Membership,
  noNode,
} from './membership.ts';

const DRAIN = 'Run `covey drain NODE --replicas` to move its apps and replicas to other nodes.';

/** Between two looks whether Consul has heard of it, in milliseconds. */
const LOOK = 200;

/** A living node that has no part in anything goes for good. */
export function leaveCluster(deps: Deps): Handlers['Cluster']['Leave'] {
  const { kv, logger } = deps;
  return async ({ node }, { signal, caller }) => {
    assertMayLeave(node, await deps.members());
    await assertNoMember(node, kv, signal);
    await assertWithoutApps(node, { kv, hint: DRAIN, signal });
    await assertIdle(node, kv, signal);
    logger.info({ node, by: caller.name }, 'The node is leaving the cluster');
    // Its own Consul tells nothing more then.
    if (node === deps.node) await deps.membership.leave(signal);
    else await haveLeave(deps, node, signal);
    return { node };
  };
}

/** A node's Consul agent needs up to 30 s to leave. */
const LEAVE_DEADLINE_MS = 60_000;

/** The node may be off before its answer is here: what counts is what Consul says. */
async function haveLeave(deps: Deps, node: string, signal: AbortSignal): Promise<void> {
  try {
    await deps.peer(node).Leave({}, { signal, deadline: LEAVE_DEADLINE_MS });
    await untilLeft(deps, node, signal);
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'unavailable' || !(await untilLeft(deps, node, signal))) throw thrown;
  }
}

export function leaveHere(deps: {
  node: string;
  membership: Pick<Membership, 'leave'>;
}): Handler<unknown, LeaveReply> {
  return async (_request, { signal }) => {
    await deps.membership.leave(signal);
    return { node: deps.node };
  };
}

/** Whether this node's Consul says so too, in time: what is asked next goes by it. */
async function untilLeft(
  { members, bounds, logger }: Pick<Deps, 'members' | 'bounds' | 'logger'>,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  const end = Date.now() + bounds.acknowledge;
  const state = async () => (await members()).find(({ name }) => name === node)?.state ?? 'left';
  while ((await state()) !== 'left') {
    if (Date.now() > end) {
      logger.warn({ node }, 'The local Consul agent does not report yet that the node has left');
      return false;
    }
    await sleepOrThrow(LOOK, signal);
  }
  return true;
}

const TAKE_OVER =
  'If the node is the master of an app, fail over with `covey deploy … --from-replica`, or remove the app with `covey destroy --lost`. ' +
  'If it is the slave of an app, run `covey deploy` with another slave or without one.';

/** Takes out a node that is lost for good, or one that has left off the list of each node. */
export function removeNode(deps: Deps): Handlers['Cluster']['RemoveNode'] {
  const { kv, logger, membership } = deps;
  return async ({ node }, { signal, caller }) => {
    const state = (await deps.members()).find(({ name }) => name === node)?.state;
    if (state === 'alive') {
      throw new CoveyError('refused', `Cannot remove ${node}, because it is alive.`, {
        hint: `Run \`covey drain ${node} --replicas\`, then \`covey leave ${node}\`. A node does not have to leave the cluster for a reboot.`,
      });
    }
    await assertWithoutApps(node, { kv, hint: TAKE_OVER, signal });
    if (state === 'failed') {
      logger.info({ node, by: caller.name }, 'Removing the failed node from the cluster');
      await membership.remove(node, { forget: false, signal });
      await untilLeft(deps, node, signal);
      // If only Raft listed the node here, the other agents have not been notified.
      const isListed = (await deps.members()).some(({ name }) => name === node);
      if (!isListed) await forgetEverywhere(deps, node, signal);
    } else {
      // Also where only others still list it: what was left undone the same command completes.
      if (!(await forgetEverywhere(deps, node, signal))) throw noNode(node);
      logger.info({ node, by: caller.name }, 'Removed the node from the member list');
    }
    return { node };
  };
}

/** From one answer of a peer that still lists the node to the next question, in milliseconds. */
const AGAIN = 200;

/**
 * Each live node's Consul takes a node that has left off its list, by its own peer: Consul sends it
 * to the others too, but passes over what another one says where the two lists were compared since,
 * and then keeps the node for days.
 * @returns whether any of them listed it
 * @throws CoveyError `timeout`: some may still list it
 */
async function forgetEverywhere(
  { peer, members, bounds }: Pick<Deps, 'peer' | 'members' | 'bounds'>,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(bounds.acknowledge)]);
  let wasListed = false;

  /** Why it may still list it; undefined where it does not. */
  async function lacking(at: string): Promise<string | undefined> {
    let reason = 'The peer did not respond.';
    while (!limit.aborted) {
      try {
        if (!(await peer(at).Forget({ node }, { signal: limit })).listed) return undefined;
        wasListed = true;
        reason = 'Consul still lists the node.';
      } catch (thrown) {
        // An answer that was not waited for is no reason.
        if (!limit.aborted) reason = asCoveyError(thrown).message;
      }
      await sleep(AGAIN, limit);
    }
    return reason;
  }

  const live = liveNames(await members());
  const found = await Promise.all(live.map(async (at) => ({ at, reason: await lacking(at) })));
  signal.throwIfAborted();
  const left = found.filter(({ reason }) => reason !== undefined);
  if (left.length === 0) return wasListed;
  const message = joinSentences([
    `${node} may still be on the member list of ${left.map(({ at }) => at).join(', ')}.`,
    ...left.map(({ at, reason }) => `${at}: ${reason}`),
  ]);
  throw new CoveyError('timeout', message, {
    hint: 'Run the command again when `covey nodes` shows that these peers are reachable. Otherwise, the entry expires after a day.',
  });
}

export function forgetHere({
  members,
  membership,
}: Pick<Deps, 'members'> & { membership: Pick<Membership, 'remove'> }): Handlers['Peer']['Forget'] {
  return async ({ node }, { signal }) => {
    const stateHere = async () => (await members()).find(({ name }) => name === node)?.state;
    const state = await stateHere();
    if (state === undefined) return { listed: false };
    // That is seen to be dead soon, or has come back, which who asks gets to know.
    if (state === 'alive') return { listed: true };
    try {
      await membership.remove(node, { forget: true, signal });
    } catch (thrown) {
      // Another node may have been quicker: Consul knows no such node then.
      if ((await stateHere()) !== undefined) throw thrown;
    }
    return { listed: true };
  };
}
