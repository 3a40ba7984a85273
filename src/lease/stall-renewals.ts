// The peer's event loop can be blocked for seconds: starting a process waits for the disk and the CPU,
// and so does any code that has been paged out. A thread then repeats the keeper's last renewal. It
// decides nothing, and stops as soon as another node has written the lease.

import type { Clock } from '../lib/clock.ts';
import { DEFAULT_LEASE_TERM_MS, LEASE_RENEW_INTERVAL_MS, renewalGapMs } from './timing.ts';
import type { Lease } from './value.ts';

/** A lease that Consul has accepted. */
export interface AcceptedRenewal {
  key: string;
  lease: Lease;
  sentAt: number;
}

/** The thread renews a lease of this age. A keeper that works is always earlier. */
const RENEW_AFTER_MS = 2 * LEASE_RENEW_INTERVAL_MS;

/** A keeper that is silent for longer counts as hanging, so that its apps fail over. */
const MAX_STALL_MS = 30_000;

interface LeaseEntry {
  key: string;
  lease: Lease;
  index: number;
}

/** `read` and `write` never throw. */
export interface StallRenewalDeps {
  read(key: string, timeoutMs: number): Promise<LeaseEntry | undefined>;
  /** Writes the lease if it still has this index. */
  write(entry: LeaseEntry, timeoutMs: number): Promise<boolean>;
  /** Reports that the lease has been valid from the keeper's renewal `since` until `at`. */
  report(since: number, at: number): void;
  time: Clock;
}

/** Continues a renewal of the keeper until the signal aborts, which the keeper's next renewal must cause. */
export async function renewDuringStall(
  { read, write, report, time }: StallRenewalDeps,
  first: AcceptedRenewal,
  signal: AbortSignal,
): Promise<void> {
  let { sentAt } = first;
  // After a longer gap, only the keeper can find out whether an app has failed over.
  const remainingMs = () => sentAt + renewalGapMs(DEFAULT_LEASE_TERM_MS) - time.now();
  const isOver = () => signal.aborted || remainingMs() <= 0;
  while (sentAt - first.sentAt < MAX_STALL_MS) {
    await time.sleep(Math.max(0, sentAt + RENEW_AFTER_MS - time.now()), signal);
    // The keeper may have sent another renewal just before it was blocked.
    const found = isOver() ? undefined : await read(first.key, remainingMs());
    if (found === undefined || !isContinuationOf(first.lease, found.lease) || isOver()) return;
    const nextSentAt = time.now();
    const lease = { ...found.lease, counter: found.lease.counter + 1 };
    if (!(await write({ ...found, lease }, remainingMs())) || isOver()) return;
    sentAt = nextSentAt;
    report(first.sentAt, sentAt);
  }
}

const isContinuationOf = (earlier: Lease, lease: Lease): boolean =>
  lease.incarnation === earlier.incarnation &&
  lease.counter >= earlier.counter &&
  lease.taken_by === undefined &&
  lease.guarded &&
  lease.watched === true;
