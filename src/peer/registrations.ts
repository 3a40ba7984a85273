import { checksOf } from '../app/definition/checks.ts';
import { lockKey } from '../app/keys.ts';
import { recordOf, type View } from '../cluster/view.ts';
import type { Locks } from '../consul/lock.ts';
import type { Registration } from '../consul/registration.ts';
import { registerChecks } from '../engine/actions/routes.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { sleep } from '../lib/sleep.ts';

const AGAIN = 60_000;

/**
 * Registers own apps anew whose checks were registered by another token than that of now, or by
 * none: since the cluster was closed, the agent can't tell the others of these. Ends by the signal.
 */
export async function tendRegistrations(
  deps: {
    node: string;
    registration: Registration;
    internalCertificates: boolean;
    locks: Pick<Locks, 'holder'>;
    view: () => View | undefined;
    logger: Logger;
    every?: number;
  },
  signal: AbortSignal,
): Promise<void> {
  const { node, registration, locks, view, logger, every = AGAIN } = deps;
  while (!signal.aborted) {
    const services = await registration.registered(signal);
    for (const { app, isCurrent } of services) {
      if (app === undefined || isCurrent) continue;
      // An operation registers and clears by itself.
      if ((await locks.holder(lockKey(app), signal)) !== undefined) continue;
      const record = recordOf(view(), app);
      if (record?.master !== node) continue;
      try {
        await registerChecks(deps, app, checksOf(record), signal);
        logger.info({ app }, "Registered the app's checks in Consul again with the current token");
      } catch (thrown) {
        if (signal.aborted) return;
        // It is tried again with the next round, and the others have theirs now.
        logger.warn(
          { app },
          `Cannot register the app's checks in Consul again: ${asCoveyError(thrown).message}`,
        );
      }
    }
    await sleep(every, signal);
  }
}
