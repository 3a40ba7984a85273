import { randomUUID } from 'node:crypto';
import { LEASE_PREFIX } from '../app/keys.ts';
import { DEFAULT_LEASE_TERM_MS, promiseMs } from './timing.ts';
import { type Lease, parseLease } from './value.ts';

/** The last observation of a node's lease. Times are readings of the `now` clock. */
interface Observation {
  lease: Lease;
  /** When the holder's latest write was first observed. */
  changedAt: number;
  hasChanged: boolean;
  /** The lease already existed when this peer began to watch, and has not been written since. */
  isInitial: boolean;
  /** The time of the holder's latest sign of life of any kind. It is never before `changedAt`. */
  seenAt: number;
}

/** This node's current view of another node's lease. Durations are in milliseconds. */
export interface ObservedLease {
  lease: Lease;
  /**
   * The time since this node saw the last renewal, or since it first saw the lease if there was
   * none.
   */
  silentFor: number;
  /**
   * Whether this node has seen a renewal, which shows that the holder was alive while being
   * observed.
   */
  hasChanged: boolean;
  /**
   * Whether this node has seen the lease appear or be replaced, and no renewal since. The slave may
   * be ahead, because it also counts its own confirmation as a renewal.
   */
  isNew: boolean;
  /** The time from the last observed renewal to the holder's latest sign of life of any kind. */
  seenAfter: number;
}

/** Tracks the lease renewals and other signs of life of other nodes. */
export interface LeaseObserver {
  updateLeases(entries: readonly { key: string; value: string }[]): void;
  /** Records that the node was alive at the time `at`, and possibly later. */
  markAlive(node: string, at: number): void;
  /** A confirmation by this node counts as a renewal. */
  leaseOf(node: string): ObservedLease | undefined;
  /**
   * Promises a master not to take over its apps during their terms. Returns the epoch, which changes
   * with each successful `withdraw` and with each restart of this peer.
   */
  confirm(master: string): string;
  /**
   * Must return 0 before a failover starts an app of the master. It then changes the epoch, so that no
   * later confirmation revives the lease. Otherwise it returns the milliseconds left of the last promise.
   * @param termMs the app's term in the master's lease
   */
  withdraw(master: string, termMs?: number): number;
}

export function createLeaseObserver(now: () => number): LeaseObserver {
  const observations = new Map<string, Observation>();
  const confirmations = new Map<string, { at: number; epoch: string | undefined }>();
  /** The previous peer may have made a promise until now. */
  const startedAt = now();
  let isInitial = true;
  const observe = (node: string, value: string): void => {
    const lease = parseLease(value);
    const previous = observations.get(node);
    if (lease === undefined) {
      observations.delete(node);
      return;
    }
    // A slave that takes over writes the lease too, but that is not a sign of life from its holder.
    const isSame =
      previous?.lease.incarnation === lease.incarnation && previous.lease.counter === lease.counter;
    // Any other change may come from a restored Consul backup, although the holder's peer is gone.
    const isRenewal =
      previous?.lease.incarnation === lease.incarnation
        ? previous.lease.counter < lease.counter
        : previous !== undefined && previous.lease.incarnation === lease.follows;
    if (previous && isSame) observations.set(node, { ...previous, lease });
    else observations.set(node, { lease, changedAt: now(), hasChanged: isRenewal, isInitial, seenAt: now() });
  };
  return {
    updateLeases: (entries) => {
      const keys = new Set(entries.map(({ key }) => key));
      for (const node of observations.keys())
        if (!keys.has(`${LEASE_PREFIX}${node}`)) observations.delete(node);
      for (const { key, value } of entries) observe(key.slice(LEASE_PREFIX.length), value);
      isInitial = false;
    },
    markAlive: (node, at) => {
      const observation = observations.get(node);
      if (observation && at > observation.seenAt) observations.set(node, { ...observation, seenAt: at });
    },
    leaseOf: (node) => {
      const observation = observations.get(node);
      if (observation === undefined) return undefined;
      const { lease, changedAt, seenAt } = observation;
      const renewedAt = Math.max(changedAt, confirmations.get(node)?.at ?? changedAt);
      const hasChanged = observation.hasChanged || renewedAt > changedAt;
      return {
        lease,
        hasChanged,
        isNew: !hasChanged && !observation.isInitial,
        silentFor: now() - renewedAt,
        seenAfter: Math.max(0, seenAt - renewedAt),
      };
    },
    confirm: (master) => {
      const epoch = confirmations.get(master)?.epoch ?? randomUUID();
      confirmations.set(master, { at: now(), epoch });
      return epoch;
    },
    withdraw: (master, termMs = DEFAULT_LEASE_TERM_MS) => {
      const last = confirmations.get(master);
      const remainingMs = Math.max(0, (last?.at ?? startedAt) + promiseMs(termMs) - now());
      if (remainingMs === 0 && last) confirmations.set(master, { ...last, epoch: undefined });
      return remainingMs;
    },
  };
}
