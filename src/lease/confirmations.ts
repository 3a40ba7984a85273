// While a master cannot renew its lease in Consul, its slaves confirm the lease directly. Only an app's
// slave takes it over automatically, and with each confirmation it promises not to do so for
// `LEASE_PROMISE_MS`.

import { z } from 'zod';
import { type Clock, startDeadline } from '../lib/clock.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { LEASE_RENEW_TIMEOUT_MS, LEASE_STOP_AFTER_MS } from './timing.ts';

/** For each slave, when the request for its last accepted confirmation was sent, and its epoch. */
export const confirmationsSchema = z.record(z.string(), z.object({ at: z.number(), epoch: z.string() }));
type StoredConfirmations = z.output<typeof confirmationsSchema>;

/** Asks a slave to confirm this node's lease. Returns the epoch: see `LeaseObserver.confirm`. */
export type RequestConfirmation = (slave: string, signal: AbortSignal) => Promise<string>;

export interface LeaseConfirmations {
  /** Returns the time of the slave's last accepted confirmation, or minus infinity. */
  timeOf(slave: string): number;
  /** Asks the slaves concurrently. Never throws. */
  request(slaves: readonly string[], signal: AbortSignal): Promise<void>;
  stored(): StoredConfirmations;
}

export function createLeaseConfirmations(
  deps: {
    confirm: RequestConfirmation;
    /** Returns when the last renewal that Consul has accepted was sent. */
    renewedAt(): number;
    time: Clock;
    logger: Pick<Logger, 'info' | 'warn'>;
  },
  initial: StoredConfirmations = {},
): LeaseConfirmations {
  const { time, logger } = deps;
  const accepted = new Map(Object.entries(initial));
  const logFilter = createLogFilter();
  const timeOf = (slave: string) => accepted.get(slave)?.at ?? Number.NEGATIVE_INFINITY;

  async function requestFrom(slave: string, signal: AbortSignal): Promise<void> {
    const sentAt = time.now();
    const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, signal);
    try {
      const epoch = await deps.confirm(slave, deadline.signal);
      // After a gap, only an unchanged epoch shows that no failover has begun in the meantime.
      const isInTime = time.now() - Math.max(deps.renewedAt(), timeOf(slave)) < LEASE_STOP_AFTER_MS;
      if (!isInTime && epoch !== accepted.get(slave)?.epoch) return;
      if (sentAt - timeOf(slave) > LEASE_STOP_AFTER_MS)
        logger.info(`The slave ${slave} confirms the failover lease, so its apps keep running`);
      accepted.set(slave, { at: sentAt, epoch });
      logFilter.clear(slave);
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      if (!signal.aborted && logFilter.isNew(message, slave))
        logger.warn(`The slave ${slave} does not confirm the failover lease: ${message}`);
    } finally {
      deadline.done();
    }
  }

  return {
    timeOf,
    request: async (slaves, signal) => {
      await Promise.all(slaves.map((slave) => requestFrom(slave, signal)));
    },
    stored: () => Object.fromEntries(accepted),
  };
}
