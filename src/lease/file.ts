import { join } from 'node:path';
import { z } from 'zod';
import type { Logger } from '../lib/logger.ts';
import { logStateLoss, openStateFile, type StateFile } from '../lib/state-file.ts';

/**
 * For each slave: its epoch, when the request for its last confirmation was sent, and when the first
 * confirmation of that epoch arrived. Version 0.4.0 does not store `since`.
 */
const confirmationsSchema = z.record(
  z.string(),
  z.object({ at: z.number(), epoch: z.string(), since: z.number().optional() }),
);

/** The lease state that a peer needs after a restart, when Consul may be unreachable. */
const storedLeaseSchema = z.object({
  /** The machine's boot ID. `renewedAt` is meaningful only within that boot. */
  boot: z.string(),
  /**
   * When the last accepted renewal was sent, on the clock since boot, or null if there was none.
   */
  renewedAt: z.number().nullable(),
  incarnation: z.string(),
  /** The earlier incarnations in the same boot, latest first. Version 0.1.0 does not store them. */
  earlier: z.array(z.string()).optional(),
  apps: z.array(z.string()),
  /** For each app, the slaves that a lease in Consul may name. */
  slaves: z.record(z.string(), z.array(z.string())).optional(),
  /** The fields of `CoveredApp` for each app. Version 0.4.0 does not store them. */
  validity: z.record(z.string(), z.object({ validAt: z.number().nullable(), termMs: z.number() })).optional(),
  confirmations: confirmationsSchema.optional(),
  guarded: z.boolean(),
  /** The apps whose lease is valid, and that it has not killed. Read only if `validity` is absent. */
  running: z.array(z.string()).optional(),
  /** The apps with a handover. */
  handovers: z.array(z.string()).optional(),
  /** The projects that the watchdog stops after a boot. Without this field, it stops nothing. */
  watched: z.array(z.string()).optional(),
});

export type StoredLease = z.output<typeof storedLeaseSchema>;

export type LeaseFile = StateFile<StoredLease | null>;

export function openLeaseFile(directory: string, logger: Logger): Promise<LeaseFile> {
  return openStateFile(join(directory, 'lease.json'), {
    schema: storedLeaseSchema.nullable(),
    empty: null,
    loss: logStateLoss(logger, 'apps with automatic failover are frozen until Consul responds'),
    // After a power cut, the node must know every app that another node may have taken over.
    sync: true,
  });
}
