import type { Clock } from '../lib/clock.ts';
import { CoveyError } from '../lib/errors.ts';
import type { ObservedLease } from './observer.ts';
import { LEASE_PROMISE_MS, TIMER_SLACK_MS } from './timing.ts';
import { slaveInLease } from './value.ts';

interface LeaseExpiryDeps {
  /** Returns the master's lease as this node sees it now. */
  observe(): ObservedLease | undefined;
  /** Calls `LeaseObserver.withdraw` on the slave. */
  withdraw(slave: string): Promise<number>;
  time: Clock;
}

/**
 * Waits until a master has stopped an app with automatic failover, for lack of both a renewal in Consul
 * and a confirmation by its slave. Returns at once for any other app.
 * @throws CoveyError `refused` if the master gets either
 */
export async function waitUntilLeaseExpires(
  { observe, withdraw, time }: LeaseExpiryDeps,
  { app, master }: { app: string; master: string },
  signal: AbortSignal,
): Promise<void> {
  async function remainingMs(): Promise<number> {
    const observed = observe();
    if (!observed?.lease.apps.includes(app)) return 0;
    const slave = slaveInLease(observed.lease, app);
    const promisedMs = slave === undefined ? 0 : await withdraw(slave);
    return Math.max(0, LEASE_PROMISE_MS - observed.silentFor, promisedMs);
  }
  const waitMs = await remainingMs();
  if (waitMs === 0) return;
  await time.sleep(waitMs + TIMER_SLACK_MS, signal);
  signal.throwIfAborted();
  if ((await remainingMs()) === 0) return;
  throw new CoveyError(
    'refused',
    `${master} still renews its lease, so ${app} may be running there, although Consul does not report that node as alive.`,
    {
      hint: `Repair the network or the Consul agent of ${master}. To continue without that node, power it off, then run the command again.`,
    },
  );
}
