// The field `conversions` of a record, which shows whether two releases can read each other's databases.
import type { AppRecord } from '../record.ts';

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
  const added = [...new Set(volumes)].map((volume) => ({
    ...(target ?? record).conversions?.find((each) => each.volume === volume),
    volume,
    deploy_id: record.deploy_id ?? '',
  }));
  return { conversions: [...others, ...added] };
}

/** Returns the field with the time at which other volumes were merged into `volumes`. */
export const withMergeTime = (
  { conversions }: Converted,
  volumes: readonly string[],
  at: number,
): Converted => ({
  conversions: conversions?.map((each) =>
    volumes.includes(each.volume) ? { ...each, merged_at: at } : each,
  ),
});

/** Returns whether a snapshot lacks the data of volumes that were merged later. `at` is in microseconds. */
export const isBeforeMerge = (
  { conversions }: Converted,
  volume: string,
  { at }: { at: number | null },
): boolean =>
  conversions?.some((each) => each.volume === volume && (at ?? 0) / 1000 <= (each.merged_at ?? -1)) ?? false;
