import { isIP } from 'node:net';
import { z } from 'zod';
import { CoveyError } from '../../../lib/errors.ts';

const MAX_NODES = 1_000;
const pem = z.string().startsWith('-----BEGIN ').max(10_000);

export const nodeAddressSchema = z.object({
  /** Equals the address if only the address is known. */
  name: z.string().min(1).max(255),
  address: z.string().refine((address) => isIP(address) !== 0),
});

export type NodeAddress = z.output<typeof nodeAddressSchema>;

/** One run of `covey cluster recover`. `ClusterRecovery` in peer.proto documents the fields. */
export const recoveryRecordSchema = z.object({
  id: z.uuid(),
  earlier: z.array(z.uuid()).max(1_000),
  at: z.iso.datetime(),
  survivors: z.array(nodeAddressSchema).min(1).max(MAX_NODES),
  lost: z.array(nodeAddressSchema).max(MAX_NODES),
  voters: z
    .array(z.object({ name: z.string(), id: z.guid(), address: z.string().max(64) }))
    .min(1)
    .max(MAX_NODES),
  gossipKey: z.base64().length(44),
  certificate: pem,
  privateKey: pem,
});

export type RecoveryRecord = z.output<typeof recoveryRecordSchema>;

/** Validates a record from another node. Errors: `invalid`, without the keys. */
export function parseRecoveryRecord(value: unknown): RecoveryRecord {
  const { data, error } = recoveryRecordSchema.safeParse(value);
  if (data) return data;
  const field = error.issues[0]?.path.join('.') || 'recovery';
  throw new CoveyError('invalid', `The field ${field} of the cluster recovery is invalid.`);
}

/**
 * Returns whether `record` continues the history of a node whose last recovery is `own`. Of two
 * independent recoveries, neither supersedes the other.
 */
export const supersedes = (record: RecoveryRecord, own: RecoveryRecord | undefined): boolean =>
  own === undefined || record.earlier.includes(own.id);

export const includesNode = (nodes: readonly { name: string }[], node: string): boolean =>
  nodes.some(({ name }) => name === node);

export const joinNodeNames = (nodes: readonly { name: string }[]): string =>
  nodes.map(({ name }) => name).join(', ');
