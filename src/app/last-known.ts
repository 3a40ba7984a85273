import { z } from 'zod';
import { readJson } from '../lib/json.ts';
import { type AppRecord, parseDeployDate, parseRecord } from './record.ts';

const knownAppStateSchema = z.union([
  z.object({
    /** The exact text of the last known record, which conflicts with the one in Consul. */
    record: z.string(),
    /** The index of the conflicting record in Consul, or 0 if Consul has none. */
    instead: z.number(),
  }),
  /** An operation destroyed the app. The value is the revision of its last record. */
  z.object({ destroyed: z.number() }),
]);

/** The value of `covey/known/APP`. It informs all nodes, including those that were offline. */
export type KnownAppState = z.output<typeof knownAppStateSchema>;

/** Returns undefined for an unreadable value. The record then applies as if the key were absent. */
export function parseLastKnown(value: string): KnownAppState | undefined {
  return readJson(value, knownAppStateSchema);
}

export const formatLastKnown = (known: KnownAppState): string => JSON.stringify(known);

type Versioned = Pick<AppRecord, 'revision' | 'deploy_id' | 'previous_deploy_id' | 'deploy_date'>;

/** Returns unix milliseconds, or slightly more (`nextRevision`). A destroyed marker stores this value. */
export const lastRevision = ({ revision, deploy_date }: Versioned): number =>
  revision ?? parseDeployDate(deploy_date) ?? 0;

/**
 * Returns the revision for a new record. It is a timestamp, so it increases even if Consul has lost
 * the previous record. It also exceeds all known revisions, even if the clock is wrong.
 * @param before the record that the new one replaces
 * @param destroyed the last revision of a destroyed app with this name
 */
export function nextRevision(now: number, before: Versioned | undefined, destroyed = 0): number {
  return Math.max(now, (before === undefined ? 0 : lastRevision(before)) + 1, destroyed + 1);
}

/** Whether covey wrote `one` after `other`. A manual edit does not make a record newer or older. */
export function isNewerRecord(one: Versioned, other: Versioned): boolean {
  // A manually rewritten record may lack the revision. That does not make it older.
  if (other.revision === undefined && other.deploy_id && one.deploy_id === other.deploy_id) return false;
  if (one.revision !== other.revision) return lastRevision(one) > lastRevision(other);
  // A version without revisions wrote both records, or wrote the later one and copied the revision.
  if (one.deploy_id === other.deploy_id) return false;
  if (other.previous_deploy_id && other.previous_deploy_id === one.deploy_id) return false;
  if (one.previous_deploy_id && one.previous_deploy_id === other.deploy_id) return true;
  return lastRevision({ ...one, revision: undefined }) > lastRevision({ ...other, revision: undefined });
}

/**
 * The sources of an app's record. Each is undefined if it has no value. `inConsul` is the record in
 * Consul, and `known` is the value of `covey/known/APP`.
 */
export interface RecordSources {
  inConsul: string | undefined;
  known: KnownAppState | undefined;
  /** The record that this node has used until now. */
  remembered: string | undefined;
}

/**
 * Returns the source whose record is authoritative: Consul, unless covey wrote a later record.
 * Returns undefined if the app does not exist.
 */
export function chooseRecordSource(
  name: string,
  { inConsul, known, remembered }: RecordSources,
): keyof RecordSources | undefined {
  const others = [
    ...(known && 'record' in known
      ? [{ by: 'known' as const, record: tryParseRecord(name, known.record) }]
      : []),
    ...(remembered === undefined || remembered === inConsul
      ? []
      : [{ by: 'remembered' as const, record: tryParseRecord(name, remembered) }]),
  ];
  let best: { by: keyof RecordSources; record: AppRecord | undefined } | undefined;
  if (inConsul !== undefined) {
    if (others.length === 0) return 'inConsul';
    best = { by: 'inConsul', record: tryParseRecord(name, inConsul) };
    // The record is unreadable, probably after a manual edit. That is reported, and the app's last
    // working configuration stays active.
    if (best.record === undefined) return 'inConsul';
  }
  const destroyed = known && 'destroyed' in known ? known.destroyed : undefined;
  for (const other of others) {
    const isLater =
      best?.record && other.record ? isNewerRecord(other.record, best.record) : best === undefined;
    const isDestroyed =
      destroyed !== undefined && (other.record === undefined || lastRevision(other.record) <= destroyed);
    if (isLater && !isDestroyed) best = other;
  }
  return best?.by;
}

function tryParseRecord(name: string, value: string): AppRecord | undefined {
  try {
    return parseRecord(name, value);
  } catch {
    return undefined; // the cluster view reports the error
  }
}
