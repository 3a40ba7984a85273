import type { ClusterContext } from '../../cluster/context.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { waitUntilLeaseExpires } from '../../lease/expiry.ts';
import { systemClock } from '../../lib/clock.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';

type LostMasterDeps = Pick<ClusterContext, 'peer' | 'logger' | 'memory' | 'kv'>;

/** A failover from a master that is really lost is delayed by at most this long. */
const PROBE_TIMEOUT_MS = 2_000;

/** Docker states in which a container can still write, now or without being started again. */
const ACTIVE_STATES = new Set(['running', 'restarting', 'paused']);

/**
 * Returns a check for an operation that an operator runs without the app's master. Consul also
 * reports a node as failed if only its agent is down, so the check queries the master's peer. It
 * passes if that peer does not respond: only the operator can tell a dead node from a cut-off one. For
 * an app with automatic failover, it also waits until the master's lease has expired.
 *
 * Call the check before the operation, whose recovery abandons unfinished steps on the master, and
 * again under the lock, because the master may have changed or renewed its lease. Each master's peer is
 * queried only once, and one that is in `live` is not queried.
 * @throws CoveyError `refused`, from the check, if the app still runs on its master
 */
export function createLostMasterCheck(
  deps: LostMasterDeps,
  signal: AbortSignal,
): (app: ExistingRecord, live: readonly string[]) => Promise<void> {
  const { peer, logger } = deps;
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
    if (live.includes(master)) return;
    const containers = queried.has(master) ? [] : await activeContainers(name, master);
    queried.add(master);
    const expiry = {
      kv: deps.kv,
      observe: () => deps.memory.lease(master),
      withdraw: (slave: string, termMs: number) =>
        withdrawConfirmation(deps, { master, slave, termMs }, signal),
      time: systemClock,
    };
    if (containers.length === 0) return await waitUntilLeaseExpires(expiry, { app: name, master }, signal);
    throw new CoveyError(
      'refused',
      `${name} is still running on its master ${master}, although Consul does not report that node as alive.`,
      {
        hint: `Run \`docker restart covey-consul\` on ${master}. To continue without that node, power it off or run \`docker stop ${containers.join(' ')}\` on it, then run the command again.`,
      },
    );
  };
}

/** Returns the milliseconds left of the slave's promise, or 0 if the slave does not respond. */
async function withdrawConfirmation(
  { peer, logger }: LostMasterDeps,
  { master, slave, termMs }: { master: string; slave: string; termMs: number },
  signal: AbortSignal,
): Promise<number> {
  try {
    return (
      await peer(slave).WithdrawConfirmation({ master, termMs }, { signal, deadline: PROBE_TIMEOUT_MS })
    ).remainingMs;
  } catch (thrown) {
    signal.throwIfAborted();
    // If the slave is down too, the plan has a warning.
    logger.info(
      { target: slave, reason: asCoveyError(thrown).message },
      'The replica did not report its confirmations',
    );
    return 0;
  }
}
