/**
 * The timing of the failover lease. The master measures from just before it sent the last renewal
 * that Consul accepted, on a clock that advances during suspend. The slave measures from when it
 * saw that renewal, which is later. No two clocks are compared: the shortest failover delay
 * (`MIN_FAILOVER_DELAY_MS` in src/app/definition/takeover.ts) always elapses later on the slave
 * than on the master, and by then the master has stopped the app.
 *
 *    0 s  the last renewal
 *    5 s  the master stops its apps
 *    7 s  containers that are still running are killed
 *   10 s  the slave may take over
 */

/** Short enough that Consul can lose its leader and elect another before the lease expires. */
export const RENEW_EVERY = 1_000;

export const RETRY_RENEWAL = 300;

/** The timeout of one renewal. It leaves time for three attempts, and for a leader election. */
export const RENEWAL_DEADLINE = 1_200;

export const STOP_AFTER = 5_000;

/**
 * How often the master checks whether it must stop its apps, and whether they run again afterwards.
 */
export const LOOK_EVERY = 200;

export const KILL_AFTER = 7_000;

/** If Docker does not confirm a stop within this time, the request is repeated. */
export const STOP_DEADLINE = 3_000;

/**
 * A peer that starts after its lease has expired tries to renew it for this long before it stops
 * the apps. They were unguarded in the meantime anyway, and most starting peers reach Consul.
 */
export const FIRST_TRY = 1_500;

/** Returns the grace period in seconds for stopping containers, `ageMs` after the last renewal. */
export function graceAt(ageMs: number): number {
  return Math.max(0, Math.min(2, Math.ceil((KILL_AFTER - ageMs) / 1000)));
}

/**
 * The slave starts the steps that change nothing this much earlier, and acquires the lease when the
 * delay has elapsed. If the master is back by then, that work is discarded.
 */
export const HEAD_START = 4_000;

/** By this time at least two consecutive renewals were missed, even allowing for network delay. */
export const SILENT_AFTER = 4_000;

/** If the master is seen alive this long after its last renewal, only its peer may have failed. */
export const UNGUARDED_AFTER = 5_000;

/** How late Consul may notice a dead node: it probes every second, then suspects for 4 s. */
export const CONSUL_LAG = 9_000;

/** How late a node may notice and report that it can no longer reach another node's peer. */
export const GOSSIP_LAG = 8_000;
