import { z } from 'zod';
import { LEASE_PREFIX } from '../app/keys.ts';
import { readJson } from '../lib/json.ts';

/**
 * What a node says in `covey/lease/<node>`: it stops these apps when it can't say so any longer.
 * Only its peer writes it, and a slave that takes over, so that the peer's next renewal fails.
 */
const leaseSchema = z.looseObject({
  /** One life of the peer that wrote it. */
  incarnation: z.string(),
  /** Grows with each renewal: Consul gives no new index to a value that is the same. */
  counter: z.number(),
  /** Names of the apps that it stops in time; a slave takes over no other. */
  apps: z.array(z.string()),
  /** False: the peer was stopped on purpose, and its apps run on without it. */
  guarded: z.boolean(),
  /** The node that took over an app, and with that the lease. */
  taken_by: z.string().optional(),
  /** How often since it was renewed. */
  takes: z.number().optional(),
});

export type Lease = z.output<typeof leaseSchema>;

export const leaseKey = (node: string): string => `${LEASE_PREFIX}${node}`;

export const formatLease = (lease: Lease): string => JSON.stringify(lease);

/** Undefined for what can't be read: then nobody takes over by it, and its node writes it anew. */
export const parseLease = (value: string): Lease | undefined => readJson(value, leaseSchema);
