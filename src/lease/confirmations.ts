// While a master cannot renew its lease in Consul, its slaves confirm the lease directly. Only an app's
// slave takes it over automatically, and with each confirmation it promises not to do so during the
// app's term.

import { type Clock, startDeadline } from '../lib/clock.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import type { QuietPeriod } from './coverage.ts';
import type { StoredLease } from './file.ts';
import { LEASE_SLOW_TIMEOUT_MS } from './timing.ts';

type StoredConfirmations = NonNullable<StoredLease['confirmations']>;

/** Asks a slave to confirm this node's lease. Returns the epoch: see `LeaseObserver.confirm`. */
export type RequestConfirmation = (slave: string, signal: AbortSignal) => Promise<string>;

export interface LeaseConfirmations {
  /** Returns the period in which the slave has had its current epoch, and so has allowed no failover. */
  periodOf(slave: string): QuietPeriod | undefined;
  /** Requests to one slave may overlap, so that a slow response still counts. Never throws. */
  request(slave: string, signal: AbortSignal): Promise<void>;
  stored(): StoredConfirmations;
}

export function createLeaseConfirmations(
  { confirm, time, logger }: { confirm: RequestConfirmation; time: Clock; logger: Pick<Logger, 'warn'> },
  initial: StoredConfirmations = {},
): LeaseConfirmations {
  const latest = new Map(Object.entries(initial));
  const logFilter = createLogFilter();

  function periodOf(slave: string): QuietPeriod | undefined {
    const last = latest.get(slave);
    return last && { since: last.since ?? last.at, at: last.at };
  }

  async function request(slave: string, signal: AbortSignal): Promise<void> {
    const sentAt = time.now();
    const deadline = startDeadline(time, LEASE_SLOW_TIMEOUT_MS, signal);
    try {
      const epoch = await confirm(slave, deadline.signal);
      const period = periodOf(slave);
      if (period && sentAt < period.at) return;
      const since = period && latest.get(slave)?.epoch === epoch ? period.since : time.now();
      latest.set(slave, { at: sentAt, epoch, since });
      logFilter.clear(slave);
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      if (!signal.aborted && logFilter.isNew(message, slave))
        logger.warn(`The replica ${slave} does not confirm the failover lease: ${message}`);
    } finally {
      deadline.done();
    }
  }

  return { periodOf, request, stored: () => Object.fromEntries(latest) };
}
