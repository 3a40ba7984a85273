import type { Member, Members } from '../consul/members.ts';
import type { Engine } from '../docker/engine.ts';
import type { Membership } from '../handlers/nodes/membership.ts';
import type { Logger } from '../lib/logger.ts';
import { poll } from '../lib/retry.ts';
import { written } from '../lib/state-file.ts';
import type { Replicas } from '../volumes/replicas.ts';
import type { Pins } from '../volumes/transfer/pins.ts';
import type { NodeGossip } from './gossip/gossip.ts';

/**
 * How a node goes. Docker would start a Consul that has left, and that would come back: so its
 * container is told to stay stopped, and goes afterwards. Its volume stays.
 */
export function createMembership(deps: {
  members: Pick<Members, 'leave' | 'expel'>;
  engine: Pick<Engine, 'container' | 'setRestartPolicy' | 'removeContainer'>;
  gossip: Pick<NodeGossip, 'leave'>;
  container: string;
  logger: Logger;
}): Membership {
  const { members, engine, gossip, container, logger } = deps;

  return {
    leave: async (signal) => {
      // Where Consul does not run in Docker, whoever starts it there sees that it ended well.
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
    remove: (node, options) => members.expel(node, options),
  };
}

export interface ForgetLeft {
  members: () => Promise<Member[]>;
  pins: Pick<Pins, 'peers' | 'forget'>;
  replicas: Pick<Replicas, 'peers' | 'forget'>;
  logger: Logger;
  every?: number;
  /** How long a node has to be gone: one that joins again soon goes on with what both have. */
  after?: number;
  /** A clock in milliseconds that is never set; changed by tests. */
  now?: () => number;
}

/**
 * Lets go of the snapshots that are kept since a node has them too, when that has left for good: a
 * purge then takes them as any other. Ends by the signal.
 */
export async function forgetLeft(
  { members, pins, replicas, logger, ...times }: ForgetLeft,
  signal: AbortSignal,
): Promise<void> {
  const { every = 60_000, after = 3_600_000, now = () => performance.now() } = times;
  /** Since when each is not among the members, as far as this peer has seen. */
  const missing = new Map<string, number>();

  async function look(): Promise<void> {
    const peers = new Set([...pins.peers(), ...replicas.peers()]);
    if (peers.size === 0) return;
    const present = (await members()).filter(({ state }) => state !== 'left').map(({ name }) => name);
    for (const name of present) missing.delete(name);
    for (const node of [...peers].filter((name) => !present.includes(name))) {
      const since = missing.get(node) ?? now();
      missing.set(node, since);
      if (now() < since + after) continue;
      logger.info({ node }, 'No longer retaining the snapshots shared with a node that has left the cluster');
      await written(logger, pins.forget({ peer: node }));
      await written(logger, replicas.forget(node));
    }
  }

  await poll(
    look,
    {
      intervalMs: every,
      reportRepeats: true,
      onError: ({ message }) => logger.debug(`Cannot check which nodes have left: ${message}`),
    },
    signal,
  );
}
