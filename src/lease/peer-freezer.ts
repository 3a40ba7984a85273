import { findFreezerCgroups, requestFreeze, thawCgroup } from '../docker/cgroup-freezer.ts';
import type { Engine } from '../docker/engine.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { activeContainersOf } from './stopping.ts';
import { LEASE_STOP_TIMEOUT_MS } from './timing.ts';
import type { HostWatchdog } from './watchdog.ts';

/**
 * Freezes the containers of these apps, and thaws the other containers that are frozen for the lease.
 * Never throws. Returns false if the kernel's freezer is not available, so that the apps must be killed.
 */
export type FreezeApps = (apps: readonly string[]) => Promise<boolean>;

/** Returns the function with which the peer freezes apps while the host's watchdog does not work. */
export function createPeerFreezer(deps: {
  engine: Pick<Engine, 'activeContainers'>;
  watchdog: Pick<HostWatchdog, 'frozenContainers' | 'markFrozen'>;
  /** The mount point of the host's cgroups. */
  cgroups?: string;
  logger: Pick<Logger, 'error'>;
}): FreezeApps {
  const { engine, watchdog, cgroups = '/run/cgroup', logger } = deps;
  const errors = createLogFilter();

  function logFailure(thrown: unknown): void {
    const { message } = asCoveyError(thrown);
    if (errors.isNew(message)) logger.error(`Cannot freeze or thaw the apps for the lease: ${message}`);
  }

  async function freezeOnly(ids: readonly string[]): Promise<boolean> {
    const others = watchdog.frozenContainers().filter((id) => !ids.includes(id));
    if (ids.length + others.length === 0) return true;
    const found = await findFreezerCgroups(cgroups, [...ids, ...others]);
    for (const id of [...ids, ...others]) {
      const cgroup = found.get(id);
      if (ids.includes(id)) watchdog.markFrozen(id, true);
      if (cgroup) await (ids.includes(id) ? requestFreeze(cgroup) : thawCgroup(cgroup));
      if (!ids.includes(id)) watchdog.markFrozen(id, false);
    }
    // A single container has no cgroup while Docker waits to restart it.
    return ids.length === 0 || found.size > 0;
  }

  return async (apps) => {
    const signal = AbortSignal.timeout(LEASE_STOP_TIMEOUT_MS);
    const containers =
      apps.length === 0 ? [] : await activeContainersOf(engine, apps, signal).catch(logFailure);
    // A kill would need Docker too, so the next call tries again.
    if (!containers) return true;
    return await freezeOnly(containers.map(({ id }) => id)).catch((thrown: unknown) => {
      logFailure(thrown);
      return false;
    });
  };
}
