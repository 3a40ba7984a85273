import { JOURNAL_PREFIX } from '../../app/keys.ts';
import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ConsulMembers, Member } from '../../consul/members.ts';
import type { Engine } from '../../docker/engine.ts';
import { readJournal, unfinishedSteps } from '../../engine/journal.ts';
import { CoveyError, nodeNotFoundError } from '../../lib/errors.ts';
import { nodeRoleText } from '../../lib/failover-texts.ts';
import type { Logger } from '../../lib/logger.ts';

/** Permanent changes to the cluster's membership. */
export interface Membership {
  /**
   * Makes this node's Consul agent leave and stay stopped, and then notifies the other nodes. It
   * cannot be cancelled.
   */
  leave(signal: AbortSignal): Promise<void>;
  /**
   * Removes a node that is not alive from Consul's quorum immediately. With `forget`, also removes
   * it from the member list.
   */
  remove(node: string, options: { forget: boolean; signal: AbortSignal }): Promise<void>;
}

/**
 * Checks that a node can leave the cluster.
 * @throws CoveyError `not-found`, or `refused` if the node is not alive, is the only live node, or
 * is needed for Consul's majority
 */
export function assertNodeMayLeave(node: string, members: readonly Member[]): void {
  const member = members.find(({ name }) => name === node);
  if (!member) throw nodeNotFoundError(node);
  const { state, server } = member;
  if (state !== 'alive') {
    throw new CoveyError(
      'refused',
      `${node} cannot leave the cluster, because Consul reports it as "${state}".`,
      {
        hint: `If the node is permanently lost, run \`covey node remove ${node}\` through another node.`,
      },
    );
  }
  const others = members.filter(({ name, state: otherState }) => name !== node && otherState !== 'left');
  const alive = liveMemberNames(others);
  if (alive.length === 0) {
    throw new CoveyError('refused', `${node} cannot leave the cluster, because it is the only live node.`, {
      hint: 'To stop covey on the node, run `docker compose down` there.',
    });
  }
  const servers = others.filter((other) => other.server);
  const liveServers = liveMemberNames(servers);
  if (!server || liveServers.length > servers.length / 2) return;
  if (servers.length === 0)
    throw new CoveyError(
      'refused',
      `${node} cannot leave the cluster, because it is the only Consul voter.`,
      {
        hint: 'Wait until `covey node list` shows another voter.',
      },
    );
  const failed = servers.filter(({ state: otherState }) => otherState !== 'alive').map(({ name }) => name);
  const hint = 'Bring the failed nodes back first, or remove each with `covey node remove NODE`.';
  throw new CoveyError(
    'refused',
    `Consul would lose its majority without ${node}, because ${failed.join(', ')} failed.`,
    { hint },
  );
}

/**
 * Checks that the node is not the master or the slave of any app.
 * @throws CoveyError `refused`, also if a record is unreadable and may therefore name the node
 */
export async function assertNodeHasNoApps(
  node: string,
  { kv, hint, signal }: { kv: Kv; hint: string; signal: AbortSignal },
): Promise<void> {
  const { readable, unreadable } = await loadRecords(kv, signal);
  const inRole = (role: 'master' | 'slave') => {
    const apps = readable.filter(({ record }) => record[role] === node).map(({ name }) => name);
    return apps.length === 0 ? [] : [`the ${nodeRoleText(role)} of ${apps.join(', ')}`];
  };
  const parts = [...inRole('master'), ...inRole('slave')];
  if (parts.length > 0)
    throw new CoveyError('refused', `${node} is still ${parts.join(', and ')}.`, { hint });
  if (unreadable.length === 0) return;
  const names = unreadable.map(({ name }) => name).join(', ');
  throw new CoveyError('refused', `Cannot read the record of ${names}, which may still use ${node}.`, {
    hint: 'Run `covey status` to see the error, and correct the key `app/NAME` in Consul.',
  });
}

/**
 * Checks that the node runs no member of a quorum service.
 * @throws CoveyError `refused`
 */
export async function assertNoQuorumMember(node: string, kv: Kv, signal: AbortSignal): Promise<void> {
  const { readable } = await loadRecords(kv, signal);
  const parts = readable.flatMap(({ name, record: { balanced } }) =>
    balanced?.quorum && balanced.nodes.includes(node) ? [`${balanced.quorum.join(', ')} of ${name}`] : [],
  );
  if (parts.length === 0) return;
  throw new CoveyError('refused', `${node} still runs a quorum member of ${parts.join(', and of ')}.`, {
    hint: "Replace the node in the service's `covey.nodes` label in the compose file, then commit and deploy the change.",
  });
}

/**
 * Checks that no unfinished operation has a step on the node.
 * @throws CoveyError `refused`
 */
export async function assertNoOperationOnNode(node: string, kv: Kv, signal: AbortSignal): Promise<void> {
  for (const { key } of await kv.list(JOURNAL_PREFIX, { signal, consistent: true })) {
    const app = key.slice(JOURNAL_PREFIX.length);
    const entry = (await readJournal(kv, app, signal))?.entry;
    if (!entry) continue;
    const steps = entry.committed ? unfinishedSteps(entry) : entry.steps;
    if (!steps.some((step) => step.node === node)) continue;
    throw new CoveyError('refused', `An unfinished ${entry.operation} of ${app} still needs ${node}.`, {
      hint: `Wait until \`covey app history ${app}\` shows that it has finished. If its coordinator has died, another peer recovers the operation within a minute.`,
    });
  }
}

/**
 * Implements leaving the cluster and removing other nodes. Docker would restart a Consul agent that
 * has left, and it would join again. So `leave` first disables the container's restart policy, and
 * removes the container afterwards. Its volume is retained.
 */
export function createMembership(deps: {
  members: Pick<ConsulMembers, 'leave' | 'forceLeave'>;
  engine: Pick<Engine, 'container' | 'setRestartPolicy' | 'removeContainer'>;
  gossip: Pick<NodeGossip, 'leave'>;
  container: string;
  logger: Logger;
}): Membership {
  const { members, engine, gossip, container, logger } = deps;

  return {
    leave: async (signal) => {
      // If Consul does not run in Docker, its own supervisor sees a clean exit.
      const consul = await engine.container(container, { signal });
      if (consul) await engine.setRestartPolicy(consul.id, 'no', { signal });
      try {
        await members.leave();
      } catch (thrown) {
        if (consul) await engine.setRestartPolicy(consul.id, 'unless-stopped');
        throw thrown;
      }
      gossip.leave();
      logger.warn(
        "This node has left the cluster. Run `docker compose down` to stop covey's remaining containers.",
      );
      if (consul) await engine.removeContainer(consul.id, { force: true });
    },
    remove: (node, options) => members.forceLeave(node, options),
  };
}
