import type { Kv } from '../consul/kv.ts';
import type { Clock } from '../lib/clock.ts';
import { CoveyError } from '../lib/errors.ts';
import type { ObservedLease } from './observer.ts';
import { promiseMs, TIMER_SLACK_MS } from './timing.ts';
import { leaseKey, parseLease, slaveInLease, termInLease } from './value.ts';

interface LeaseExpiryDeps {
  kv: Pick<Kv, 'get'>;
  /** Returns the master's lease as this node sees it now. */
  observe(): ObservedLease | undefined;
  /** Calls `LeaseObserver.withdraw` on the slave. */
  withdraw(slave: string, termMs: number): Promise<number>;
  time: Clock;
}

/**
 * Waits until a master has frozen an app with automatic failover, for lack of both a renewal in Consul
 * and a confirmation by its slave. Returns at once for any other app. The app stays frozen only if the
 * caller holds its lock.
 * @throws CoveyError `refused` if the master gets either, and the errors of `Kv`
 */
export async function waitUntilLeaseExpires(
  { kv, observe, withdraw, time }: LeaseExpiryDeps,
  { app, master }: { app: string; master: string },
  signal: AbortSignal,
): Promise<void> {
  async function remainingMs(): Promise<number> {
    const observed = observe();
    // This node may not have seen the last renewal yet.
    const found = await kv.get(leaseKey(master), { consistent: true, signal });
    const lease = found && parseLease(found.value);
    if (!lease?.apps.includes(app)) return 0;
    const isSeen =
      observed?.lease.incarnation === lease.incarnation && observed.lease.counter === lease.counter;
    const termMs = termInLease(lease, app);
    const slave = slaveInLease(lease, app);
    const promisedMs = slave === undefined ? 0 : await withdraw(slave, termMs);
    return Math.max(0, promiseMs(termMs) - (isSeen ? observed.silentFor : 0), promisedMs);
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
