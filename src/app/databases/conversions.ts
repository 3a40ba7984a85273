// The field `conversions` of a record, which shows whether two releases can read each other's databases.
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import type { AppRecord } from '../record.ts';
import type { PastRelease } from '../releases.ts';

type Converted = Pick<AppRecord, 'conversions'>;

/** Returns the ID of the deploy that last converted a database in the volume, or undefined if none has. */
export const conversionIdOf = ({ conversions }: Converted, volume: string): string | undefined =>
  conversions?.find((each) => each.volume === volume)?.deploy_id;

/**
 * Returns the field for the record of a deploy that converts `volumes`.
 * @param target the release that a rollback returns to
 */
export function conversionsField(
  record: Pick<AppRecord, 'conversions' | 'deploy_id'>,
  { volumes, target }: { volumes: readonly string[]; target: Converted | undefined },
): Converted {
  if (volumes.length === 0 && !record.conversions) return {};
  const others = ((target ?? record).conversions ?? []).filter(({ volume }) => !volumes.includes(volume));
  const added = [...new Set(volumes)].map((volume) => ({ volume, deploy_id: record.deploy_id ?? '' }));
  return { conversions: [...others, ...added] };
}

/**
 * Returns the past release that wrote a replica which the current release cannot read, or undefined.
 * @param replicas volume -> the time of its replica in Unix milliseconds
 */
export function findReleaseForReplicas(
  current: Converted,
  releases: readonly PastRelease[],
  replicas: Readonly<Record<string, { at: number }>>,
): PastRelease | undefined {
  for (const [volume, replica] of Object.entries(replicas)) {
    // The dates of a release's last snapshot and of its replicas come from the same node's clock.
    const writer = releases.find(({ ended }) => {
      const endedAtUs = parseSnapshotName(ended?.snapshots[volume] ?? '')?.at ?? 0;
      return replica.at <= endedAtUs / 1000;
    });
    if (writer && conversionIdOf(writer.record, volume) !== conversionIdOf(current, volume)) return writer;
  }
  return undefined;
}
