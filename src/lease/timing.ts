/**
 * The timing of the failover lease. The master measures from just before it sent the last renewal
 * that Consul accepted, on a clock that advances during suspend. The slave measures from when it
 * saw that renewal, which is later. No two clocks are compared: an app's term always elapses later
 * on the slave than on the master, and by then the master has frozen the app. A slave's direct
 * confirmation counts as a renewal on both sides. With the default term:
 *
 *    0 s  the last renewal
 *    5 s  a renewal alone no longer shows that no failover has begun
 *    8 s  the host's watchdog freezes the app
 *   10 s  the slave may take over from a machine that does not respond
 *   25 s  the slave may take over from a machine that responds
 */

/** How long a renewal rules out a failover. It equals the shortest failover delay. */
export const DEFAULT_LEASE_TERM_MS = 10_000;

/** An app's failover delay lengthens its term up to this limit, because a manual failover waits for it. */
export const MAX_LEASE_TERM_MS = 60_000;

/** Returns the time from the last renewal until the app is frozen. */
export const freezeDelayMs = (termMs: number): number => termMs - 2_000;

/**
 * Returns the longest gap after which a renewal alone keeps the lease valid. It leaves the other nodes
 * time to see the renewal, because a manual failover does not write the lease.
 */
export const renewalGapMs = (termMs: number): number => termMs - 5_000;

/** Returns how long a failover waits after a renewal or a confirmation. It is just below the term. */
export const promiseMs = (termMs: number): number => termMs - 500;

/** A frozen app is killed after this time, which closes its connections and frees its memory. */
export const KILL_FROZEN_AFTER_MS = 10 * 60_000;

/** Short enough that Consul can lose its leader and elect another before the lease expires. */
export const LEASE_RENEW_INTERVAL_MS = 1_000;

export const LEASE_RENEW_RETRY_MS = 300;

/** The timeout of one renewal. It leaves time for three attempts, and for a leader election. */
export const LEASE_RENEW_TIMEOUT_MS = 1_200;

/** The timeout of a confirmation, and of a renewal after three failures. The nodes may only be slow. */
export const LEASE_SLOW_TIMEOUT_MS = 4_000;

/** With a renewal older than this, the master asks its slaves. */
export const LEASE_CONFIRM_AFTER_MS = 1_500;

export const LEASE_CONFIRM_INTERVAL_MS = 500;

/** The master asks this often while it renews its lease, to know each slave's epoch before a gap. */
export const LEASE_EPOCH_INTERVAL_MS = 10_000;

/** How often the master checks which apps are frozen or must be killed. */
export const LEASE_CHECK_INTERVAL_MS = 200;

/** If Docker does not confirm a stop within this time, the request is repeated. */
export const LEASE_STOP_TIMEOUT_MS = 3_000;

/**
 * The slave starts the steps that change nothing this much earlier, and acquires the lease when the
 * delay has elapsed. If the master is back by then, that work is discarded.
 */
export const FAILOVER_HEAD_START_MS = 4_000;

/** By this time at least two consecutive renewals were missed, even allowing for network delay. */
export const LEASE_OVERDUE_AFTER_MS = 4_000;

/** If the master is seen alive this long after its last renewal, only its peer may have failed. */
export const LEASE_UNGUARDED_AFTER_MS = 5_000;

/** How late Consul may notice a dead node: it probes every second, then suspects for 4 s. */
export const CONSUL_DETECTION_LAG_MS = 9_000;

/** How late a node may notice and report that it can no longer reach another node's peer. */
export const GOSSIP_DETECTION_LAG_MS = 8_000;

/** How long the watchdog may need for one round. */
export const WATCHDOG_SLACK_MS = 500;

/**
 * The failover delay for a master whose machine still responds. If its apps have overloaded it, it has
 * 17 s without their load to recover. They then continue there, and do not overload one node after another.
 */
export const BROKEN_MASTER_DELAY_MS = 25_000;

/** The failover delay for the apps that were stopped with Docker. An upgrade of Docker needs less time. */
export const STOPPED_DOCKER_DELAY_MS = 5 * 60_000;

export const HANDOVER_GRACE_SECONDS = 2;

/** In a handover, Docker has this long to stop an app gracefully before the watchdog kills it. */
export const HANDOVER_KILL_AFTER_MS = 3_000;

/** A timer can fire slightly early. */
export const TIMER_SLACK_MS = 50;
