import { appChecksOf } from '../../app/definition/checks.ts';
import { lockKey } from '../../app/keys.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { Locks } from '../../consul/lock.ts';
import type { ServiceRegistry } from '../../consul/registration.ts';
import { registerChecks } from '../../engine/actions/routes.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';

const POLL_INTERVAL_MS = 60_000;

/**
 * Registers the Consul checks of this node's apps again if they were registered with another token
 * or without one. Once the cluster requires tokens, the agent cannot sync such checks to the
 * servers. Runs until the signal aborts.
 */
export async function reconcileRegistrations(
  deps: {
    node: string;
    registration: ServiceRegistry;
    internalCertificates: boolean;
    locks: Pick<Locks, 'holder'>;
    view: () => ClusterView | undefined;
    logger: Logger;
    every?: number;
  },
  signal: AbortSignal,
): Promise<void> {
  const { node, registration, locks, view, logger, every: intervalMs = POLL_INTERVAL_MS } = deps;
  const registerOutdated = async () => {
    const services = await registration.registered(signal);
    for (const { app, isCurrent } of services) {
      if (app === undefined || isCurrent) continue;
      // A running operation registers and deregisters the checks itself.
      if ((await locks.holder(lockKey(app), signal)) !== undefined) continue;
      const record = recordOf(view(), app);
      if (record?.master !== node) continue;
      try {
        await registerChecks(deps, app, appChecksOf(record), signal);
        logger.info({ app }, "Registered the app's checks in Consul again with the current token");
      } catch (thrown) {
        if (signal.aborted) return;
        // Continue with the other apps. This one is retried in the next round.
        logger.warn(
          { app },
          `Cannot register the app's checks in Consul again: ${asCoveyError(thrown).message}`,
        );
      }
    }
  };
  await poll(registerOutdated, { intervalMs }, signal);
}
