/**
 * The timing of the failover lease. The master measures from just before it sent the last renewal
 * that Consul accepted, on a clock that advances during suspend. The slave measures from when it
 * saw that renewal, which is later. No two clocks are compared: the shortest failover delay
 * (`MIN_FAILOVER_DELAY_MS` in src/app/definition/takeover.ts) always elapses later on the slave
 * than on the master, and by then the master has stopped the app. A slave's direct confirmation counts as
 * a renewal on both sides.
 *
 *    0 s  the last renewal
 *    5 s  the master stops its apps
 *    7 s  containers that are still running are killed
 *    8 s  the host's watchdog freezes the containers that still run, or kills them if the peer works
 *   10 s  the slave may take over from a machine that does not respond
 *   17 s  the watchdog kills the frozen containers
 *   25 s  the slave may take over from a machine that responds
 */

/** Short enough that Consul can lose its leader and elect another before the lease expires. */
export const LEASE_RENEW_INTERVAL_MS = 1_000;

export const LEASE_RENEW_RETRY_MS = 300;

/** The timeout of one renewal. It leaves time for three attempts, and for a leader election. */
export const LEASE_RENEW_TIMEOUT_MS = 1_200;

export const LEASE_STOP_AFTER_MS = 5_000;

/** With a renewal older than this, the master asks its slaves. That leaves time for two timeouts. */
export const LEASE_CONFIRM_AFTER_MS = 1_500;

export const LEASE_CONFIRM_INTERVAL_MS = 500;

/** How long a slave's confirmation rules out a failover. It is just below the shortest failover delay. */
export const LEASE_PROMISE_MS = 9_500;

/**
 * How often the master checks whether it must stop its apps, and whether they run again afterwards.
 */
export const LEASE_CHECK_INTERVAL_MS = 200;

export const LEASE_KILL_AFTER_MS = 7_000;

/**
 * With more containers than this, all are killed at once. Docker runs a process for each signal, so
 * after a grace period it could not kill them all before the slave takes over (bench/fencing.ts).
 */
export const MAX_GRACEFUL_STOPS = 30;

/** If Docker does not confirm a stop within this time, the request is repeated. */
export const LEASE_STOP_TIMEOUT_MS = 3_000;

/**
 * A peer that starts after its lease has expired tries to renew it for this long before it stops
 * the apps. They were unguarded in the meantime anyway, and most starting peers reach Consul.
 */
export const LEASE_STARTUP_GRACE_MS = 1_500;

/** Returns the grace period in seconds for stopping containers, `ageMs` after the last renewal. */
export function stopGraceSeconds(ageMs: number): number {
  return Math.max(0, Math.min(2, Math.ceil((LEASE_KILL_AFTER_MS - ageMs) / 1000)));
}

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

/** A freeze is reversible, so a peer that restarts slowly only delays the requests. */
export const WATCHDOG_FREEZE_AFTER_MS = 8_000;

/** How long the watchdog may need for one round. */
export const WATCHDOG_SLACK_MS = 500;

export const WATCHDOG_KILL_AFTER_MS = 17_000;

/**
 * The failover delay for a master whose machine still responds. If its apps have overloaded it, it has
 * 8 s without them to recover. They then restart there, and do not overload one node after another.
 */
export const BROKEN_MASTER_DELAY_MS = 25_000;

/** In a handover, Docker has this long to stop an app gracefully before the watchdog kills it. */
export const HANDOVER_KILL_AFTER_MS = 3_000;

/** A timer can fire slightly early. */
export const TIMER_SLACK_MS = 50;
