import { z } from 'zod';
import { LEASE_PREFIX } from '../app/keys.ts';
import { readJson } from '../lib/json.ts';
import { DEFAULT_LEASE_TERM_MS } from './timing.ts';

/**
 * The value of `covey/lease/<node>`. It is the node's promise to freeze these apps if it can no
 * longer renew the lease. Only the node's peer writes it, and a slave that takes over, whose write
 * makes the peer's next renewal fail.
 */
const leaseSchema = z.looseObject({
  /** Identifies one run of the peer process that wrote the lease. */
  incarnation: z.string(),
  /**
   * Increases with each renewal, because Consul does not change the index of an unchanged value.
   */
  counter: z.number(),
  /** The apps that the node promises to freeze in time. A slave takes over only these. */
  apps: z.array(z.string()),
  /** The slave that may take over each app, and that the node asks for confirmations. */
  slaves: z.record(z.string(), z.string()).optional(),
  /** How long a renewal rules out the failover of an app, in milliseconds, if longer than the default. */
  terms: z.record(z.string(), z.number()).optional(),
  /** False if the peer was stopped deliberately, so that all but the `released` apps keep running unguarded. */
  guarded: z.boolean(),
  /** The incarnation that wrote the lease before this one. */
  follows: z.string().optional(),
  /** True if the host's watchdog freezes the apps in time, even if the peer or Docker does not. */
  watched: z.boolean().optional(),
  /** The apps that the node has stopped for their slaves to take over, each with the node's fault. */
  released: z.record(z.string(), z.string()).optional(),
  /** The node that took over an app, and with it the lease. */
  taken_by: z.string().optional(),
  /** The number of takeovers since the last renewal. */
  takes: z.number().optional(),
});

export type Lease = z.output<typeof leaseSchema>;

export const leaseKey = (node: string): string => `${LEASE_PREFIX}${node}`;

/** Returns the app's slave, or undefined if the lease names none, as that of an older peer does. */
export const slaveInLease = ({ slaves = {} }: Pick<Lease, 'slaves'>, app: string): string | undefined =>
  Object.hasOwn(slaves, app) ? slaves[app] : undefined;

export const termInLease = ({ terms = {} }: Pick<Lease, 'terms'>, app: string): number =>
  (Object.hasOwn(terms, app) ? terms[app] : undefined) ?? DEFAULT_LEASE_TERM_MS;

/** Whether the lease lets this slave take over the app. */
export const leaseCovers = (lease: Lease, app: string, slave: string): boolean =>
  lease.apps.includes(app) && (slaveInLease(lease, app) ?? slave) === slave;

/** Whether the master has stopped the app for its slave to take over. */
export const leaseReleases = ({ released = {} }: Lease, app: string): boolean => Object.hasOwn(released, app);

export const formatLease = (lease: Lease): string => JSON.stringify(lease);

/**
 * Returns undefined for an unreadable value. No slave acts on such a lease, and its node rewrites
 * it.
 */
export const parseLease = (value: string): Lease | undefined => readJson(value, leaseSchema);
