import type { ClusterContext } from '../../cluster/context.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { asCoveyError, CoveyError, nodeNotFoundError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { pollFor, pollUntil } from '../../lib/retry.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { findLastSafetyCopies, waitUntilHistoryIsElsewhere } from '../volumes/index.ts';
import {
  assertNodeHasNoApps,
  assertNodeMayLeave,
  assertNoOperationOnNode,
  assertNoQuorumMember,
  type Membership,
} from './membership.ts';

const DRAIN_HINT = 'Run `covey node drain NODE --replicas` to move its apps and replicas to other nodes.';

const LEFT_POLL_INTERVAL_MS = 200;

/**
 * Permanently removes a live node from the cluster. No app or operation may still need the node,
 * and it must not have the only copy of a retained snapshot.
 */
export function leaveHandler(
  deps: ClusterContext & { membership: Pick<Membership, 'leave'> },
): RpcHandlers['Cluster']['Leave'] {
  const { kv, logger } = deps;
  async function assertUnneeded(node: string, signal: AbortSignal): Promise<void> {
    assertNodeMayLeave(node, await deps.members());
    await assertNoQuorumMember(node, kv, signal);
    await assertNodeHasNoApps(node, { kv, hint: DRAIN_HINT, signal });
    await assertNoOperationOnNode(node, kv, signal);
  }
  return async ({ node, abandonSnapshots }, { signal, caller }) => {
    await assertUnneeded(node, signal);
    if (!abandonSnapshots) {
      await waitUntilHistoryIsElsewhere(deps, node, signal);
      // The wait may have been long.
      await assertUnneeded(node, signal);
    }
    const remainingSnapshots = abandonSnapshots ? [] : await findLastSafetyCopies(deps, node, signal);
    logger.info({ target: node, by: caller.name }, 'The node is leaving the cluster');
    // A node that removes itself cannot wait for confirmation, because its Consul agent stops.
    if (node === deps.node) await deps.membership.leave(signal);
    else await requestLeave(deps, node, signal);
    return { node, remainingSnapshots };
  };
}

/** A node's Consul agent needs up to 30 s to leave. */
const LEAVE_DEADLINE_MS = 60_000;

/**
 * Makes another node leave. That node may shut down before it responds, so the call also succeeds
 * if Consul reports that the node has left.
 */
async function requestLeave(deps: ClusterContext, node: string, signal: AbortSignal): Promise<void> {
  try {
    await deps.peer(node).Leave({}, { signal, deadline: LEAVE_DEADLINE_MS });
    await waitUntilLeft(deps, node, signal);
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'unavailable' || !(await waitUntilLeft(deps, node, signal)))
      throw thrown;
  }
}

export function nodeLeaveHandler(deps: {
  node: string;
  membership: Pick<Membership, 'leave'>;
}): RpcHandlers['Peer']['Leave'] {
  return async (_request, { signal }) => {
    await deps.membership.leave(signal);
    return { node: deps.node };
  };
}

/**
 * Waits until the local Consul agent reports that the node has left, because later calls rely on
 * its member list. Returns false on timeout.
 */
async function waitUntilLeft(
  { members, timeouts, logger }: Pick<ClusterContext, 'members' | 'timeouts' | 'logger'>,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  const state = async () => (await members()).find(({ name }) => name === node)?.state ?? 'left';
  const times = { intervalMs: LEFT_POLL_INTERVAL_MS, timeoutMs: timeouts.acknowledge };
  if (await pollUntil(async () => (await state()) === 'left', times, signal)) return true;
  logger.warn({ target: node }, 'The local Consul agent does not report yet that the node has left');
  return false;
}

const FAILOVER_HINT =
  'If the node is the master of an app, fail over with `covey failover now APP`, or remove the app with `covey app destroy APP --lost`. ' +
  'If it is the replica of an app, run `covey move APP --to MASTER --replica NODE`, or pass `--no-replica` instead of `--replica`.';

/**
 * Removes a permanently lost node from the cluster. A node that has already left is removed from
 * every node's member list.
 */
export function removeNodeHandler(
  deps: ClusterContext & { membership: Pick<Membership, 'remove'> },
): RpcHandlers['Cluster']['RemoveNode'] {
  const { kv, logger, membership } = deps;
  return async ({ node }, { signal, caller }) => {
    const state = (await deps.members()).find(({ name }) => name === node)?.state;
    if (state === 'alive') {
      throw new CoveyError('refused', `Cannot remove ${node}, because it is alive.`, {
        hint: `Run \`covey node drain ${node} --replicas\`, then \`covey node leave ${node}\`. A node does not have to leave the cluster for a reboot.`,
      });
    }
    await assertNodeHasNoApps(node, { kv, hint: FAILOVER_HINT, signal });
    if (state === 'failed') {
      logger.info({ target: node, by: caller.name }, 'Removing the failed node from the cluster');
      await membership.remove(node, { forget: false, signal });
      await waitUntilLeft(deps, node, signal);
      // If only Raft listed the node here, the other agents have not been notified.
      const isListed = (await deps.members()).some(({ name }) => name === node);
      if (!isListed) await forgetEverywhere(deps, node, signal);
    } else {
      // This also runs if only other nodes still list the node, so that repeating the command
      // completes an interrupted removal.
      if (!(await forgetEverywhere(deps, node, signal))) throw nodeNotFoundError(node);
      logger.info({ target: node, by: caller.name }, 'Removed the node from the member list');
    }
    return { node };
  };
}

/** The delay before a peer that may still list the node is queried again. */
const FORGET_RETRY_DELAY_MS = 200;

/**
 * Makes the peer of each live node remove a departed node from its own Consul agent's member list.
 * Consul also broadcasts such a removal, but an agent ignores the broadcast if the two agents have
 * synchronized their lists in the meantime, and then lists the node for days.
 * @returns whether any of them listed the node
 * @throws CoveyError `timeout` if some may still list it
 */
async function forgetEverywhere(
  { peer, members, timeouts }: Pick<ClusterContext, 'peer' | 'members' | 'timeouts'>,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  const timeoutSignal = AbortSignal.any([signal, AbortSignal.timeout(timeouts.acknowledge)]);
  let wasListed = false;

  /** Returns undefined once `at` no longer lists the node, or on timeout the reason why it may. */
  async function forgetOn(at: string): Promise<string | undefined> {
    let reason = 'The peer did not respond.';
    async function forget(): Promise<true | undefined> {
      try {
        if (!(await peer(at).Forget({ node }, { signal: timeoutSignal })).listed) return true;
        wasListed = true;
        reason = 'Consul still lists the node.';
      } catch (thrown) {
        // A call that the timeout has aborted does not replace the previous reason.
        if (!timeoutSignal.aborted) reason = asCoveyError(thrown).message;
      }
      return undefined;
    }
    return (await pollFor(forget, { intervalMs: FORGET_RETRY_DELAY_MS }, timeoutSignal)) ? undefined : reason;
  }

  const live = liveMemberNames(await members());
  const results = await Promise.all(live.map(async (at) => ({ at, reason: await forgetOn(at) })));
  signal.throwIfAborted();
  const failures = results.filter(({ reason }) => reason !== undefined);
  if (failures.length === 0) return wasListed;
  const message = joinSentences([
    `${node} may still be on the member list of ${failures.map(({ at }) => at).join(', ')}.`,
    ...failures.map(({ at, reason }) => `${at}: ${reason}`),
  ]);
  throw new CoveyError('timeout', message, {
    hint: 'Run the command again when `covey node list` shows that these peers are reachable. Otherwise, the entry expires after a day.',
  });
}

export function forgetHandler({
  members,
  membership,
}: Pick<ClusterContext, 'members'> & {
  membership: Pick<Membership, 'remove'>;
}): RpcHandlers['Peer']['Forget'] {
  return async ({ node }, { signal }) => {
    const stateHere = async () => (await members()).find(({ name }) => name === node)?.state;
    const state = await stateHere();
    if (state === undefined) return { listed: false };
    // Consul will soon detect that the node is dead, or the node is back. The caller finds out
    // which by querying again.
    if (state === 'alive') return { listed: true };
    try {
      await membership.remove(node, { forget: true, signal });
    } catch (thrown) {
      // Another node may have removed the node first, in which case Consul rejects the name.
      if ((await stateHere()) !== undefined) throw thrown;
    }
    return { listed: true };
  };
}
