import type { Memory } from '../../cluster/memory.ts';
import type { KvEntry } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { updateKey } from '../../consul/update-key.ts';
import {
  BROKEN_MASTER_DELAY_MS,
  FAILOVER_HEAD_START_MS,
  LEASE_UNGUARDED_AFTER_MS,
} from '../../lease/timing.ts';
import { formatLease, leaseKey, leaseReleases, parseLease, termInLease } from '../../lease/value.ts';
import { type Clock, whileAwakeClock } from '../../lib/clock.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { FenceAction } from '../actions/coordinator.ts';
import type { EngineContext } from '../context.ts';
import { lockLostError } from '../journal.ts';

/**
 * Waits until `notBefore`, then revokes a node's lease under an app's lock, provided that the lease
 * has not been renewed. Consul does the comparison, so a renewal in flight either arrives first and
 * makes this fail, or never takes effect. Several apps of one holder may fail over at once, so a
 * revocation by another node is not treated as a renewal. The lease of a master that has released the
 * app stays as it is: that master starts the app again only if the lock is free.
 * Errors: `refused` if the lease was renewed or its holder was seen alive afterwards; `conflict` if
 * the app's lock is lost.
 */
export async function revokeLease(
  deps: Pick<EngineContext, 'kv' | 'node'> & {
    memory: Pick<Memory, 'lease'>;
    /** See `LeaseObserver.withdraw`. */
    withdraw(termMs: number): Promise<number>;
    time?: Clock;
  },
  lock: Pick<Lock, 'guard' | 'key'>,
  { app, holder, incarnation, counter, notBefore }: Omit<FenceAction, 'kind'> & { app: string },
  signal: AbortSignal,
): Promise<void> {
  const { kv, node, memory, time = whileAwakeClock } = deps;
  while (time.now() < notBefore) {
    signal.throwIfAborted();
    await time.sleep(notBefore - time.now(), signal);
  }
  const { lease: observed, seenAfter = 0, silentFor = 0 } = memory.lease(holder) ?? {};
  const isReleased = observed !== undefined && leaseReleases(observed, app);
  const isFrozen = observed?.watched && silentFor >= BROKEN_MASTER_DELAY_MS - FAILOVER_HEAD_START_MS;
  if (seenAfter > LEASE_UNGUARDED_AFTER_MS && !isReleased && !isFrozen)
    throw new CoveyError(
      'refused',
      `${holder} has stopped renewing its lease but was seen alive afterwards, so the app may still be running there.`,
      {
        hint: `Check the peer on ${holder}. If the machine is permanently lost, fail over with \`covey failover now ${app}\`.`,
      },
    );
  // No confirmation lets a master run an app that it has released.
  if (!isReleased && (await deps.withdraw(termInLease(observed ?? {}, app))) > 0)
    throw leaseRenewedError(holder);
  const revoke = (found: KvEntry | undefined) => {
    const lease = found && parseLease(found.value);
    if (isReleased && lease && leaseReleases(lease, app)) return undefined;
    if (isReleased || !found || lease?.incarnation !== incarnation || lease.counter !== counter)
      throw leaseRenewedError(holder);
    // `takes` changes the value, because Consul keeps the old index if a value is unchanged.
    return formatLease({ ...lease, taken_by: node, takes: (lease.takes ?? 0) + 1 });
  };
  const rejectedError = () => lockLostError(lock.key);
  await updateKey(kv, leaseKey(holder), revoke, { signal, others: [lock.guard], rejectedError });
}

function leaseRenewedError(holder: string): CoveyError {
  return new CoveyError('refused', `${holder} has renewed its lease, so it is not lost.`, {
    hint: `No action is needed: the app keeps running on ${holder}.`,
  });
}
