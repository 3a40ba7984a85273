import type { ClusterContext } from '../../cluster/context.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';

/** A failover from a master that is really lost is delayed by at most this long. */
const PROBE_TIMEOUT_MS = 2_000;

/** Docker states in which a container can still write, now or without being started again. */
const ACTIVE_STATES = new Set(['running', 'restarting', 'paused']);

/**
 * Returns a check for an operation that an operator runs without the app's master. Consul also
 * reports a node as failed if only its agent is down, so the check queries the master's peer. It
 * passes if that peer does not respond: only the operator can tell a dead node from a cut-off one.
 *
 * Call the check before the operation, whose recovery abandons unfinished steps on the master, and
 * again under the lock, because the master may have changed. Each master is queried only once, and
 * one that is in `live` is not queried.
 * @throws CoveyError `refused`, from the check, if the app still runs on its master
 */
export function createLostMasterCheck(
  { peer, logger }: Pick<ClusterContext, 'peer' | 'logger'>,
  signal: AbortSignal,
): (app: ExistingRecord, live: readonly string[]) => Promise<void> {
  const queried = new Set<string>();

  async function activeContainers(app: string, node: string): Promise<string[]> {
    const timeout = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    try {
      const { containers } = await peer(node).Observe({}, { signal: AbortSignal.any([signal, timeout]) });
      return containers
        .filter((container) => container.app === app && ACTIVE_STATES.has(container.state))
        .map(({ name }) => name);
    } catch (thrown) {
      signal.throwIfAborted();
      // No error may prevent a failover, because a master that is lost can fail in any way.
      const reason = timeout.aborted ? 'timeout' : asCoveyError(thrown).message;
      logger.info(
        { app, target: node, reason },
        'The master did not report its containers and is treated as lost',
      );
      return [];
    }
  }

  return async ({ name, record: { master } }, live) => {
    if (live.includes(master) || queried.has(master)) return;
    queried.add(master);
    const containers = await activeContainers(name, master);
    if (containers.length === 0) return;
    throw new CoveyError(
      'refused',
      `${name} is still running on its master ${master}, although Consul does not report that node as alive.`,
      {
        hint: `Run \`docker restart covey-consul\` on ${master}. To continue without that node, power it off or run \`docker stop ${containers.join(' ')}\` on it, then run the command again.`,
      },
    );
  };
}
