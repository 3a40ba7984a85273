import type { ClusterContext } from '../../cluster/context.ts';
import { poll } from '../../lib/retry.ts';
import { logFailedWrite } from '../../lib/state-file.ts';
import type { ReplicationStates } from '../../volumes/replicas.ts';
import type { SnapshotPins } from '../../volumes/transfer/pins.ts';

export interface DepartedNodeCleanupDeps extends Pick<ClusterContext, 'logger' | 'members'> {
  pins: Pick<SnapshotPins, 'peers' | 'forget'>;
  replicas: Pick<ReplicationStates, 'peers' | 'forget'>;
  every?: number;
  /**
   * How long a node must be gone, in milliseconds. A node that joins again sooner can continue from
   * the common snapshots.
   */
  after?: number;
  /** A monotonic clock in milliseconds, which tests replace. */
  now?: () => number;
}

/**
 * Unpins the snapshots shared with nodes that have left the cluster permanently, so that a purge
 * treats them like any other. Runs until the signal aborts.
 */
export async function runDepartedNodeCleanup(
  { members, pins, replicas, logger, ...times }: DepartedNodeCleanupDeps,
  signal: AbortSignal,
): Promise<void> {
  const { every: intervalMs = 60_000, after: graceMs = 3_600_000, now = () => performance.now() } = times;
  /** When this peer first noticed that each node is no longer a member. */
  const missingSince = new Map<string, number>();

  async function cleanUp(): Promise<void> {
    const peers = new Set([...pins.peers(), ...replicas.peers()]);
    if (peers.size === 0) return;
    const present = (await members()).filter(({ state }) => state !== 'left').map(({ name }) => name);
    for (const name of present) missingSince.delete(name);
    for (const node of [...peers].filter((name) => !present.includes(name))) {
      const since = missingSince.get(node) ?? now();
      missingSince.set(node, since);
      if (now() < since + graceMs) continue;
      logger.info(
        { target: node },
        'No longer retaining the snapshots shared with a node that has left the cluster',
      );
      await logFailedWrite(logger, pins.forget({ peer: node }));
      await logFailedWrite(logger, replicas.forget(node));
    }
  }

  await poll(
    cleanUp,
    {
      intervalMs,
      reportRepeats: true,
      onError: ({ message }) => logger.debug(`Cannot check which nodes have left: ${message}`),
    },
    signal,
  );
}
