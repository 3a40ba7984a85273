import type { AppRecord } from './record.ts';

/** The fields of a record that distinguish an app from earlier apps with the same name. */
export type AppLifetime = Pick<AppRecord, 'created_at' | 'continues' | 'former_names'>;

/**
 * Returns whether this app had the name `name` at the time `at` (Unix milliseconds). An app from
 * before version 0.4.0 has no creation time, and is treated as if it had always existed.
 */
export function hadNameAt(
  app: string,
  lifetime: AppLifetime,
  { name, at }: { name: string; at: number },
): boolean {
  const { created_at: createdAt, continues } = lifetime;
  const existed = at >= (createdAt ?? 0) || continues?.some(({ from, until }) => from <= at && at <= until);
  return Boolean(existed) && name === nameAt(app, lifetime, at);
}

/** Returns the name that the app had at the time `at`, or its first name if it did not exist yet. */
export const nameAt = (app: string, { former_names: formerNames }: AppLifetime, at: number): string =>
  formerNames?.find(({ until }) => until > at)?.name ?? app;

/** Returns the earliest time at which the app existed, or undefined if that is unknown. */
export const lifetimeStartOf = ({ created_at: createdAt, continues }: AppLifetime): number | undefined =>
  continues?.[0]?.from ?? createdAt ?? undefined;

/** Returns `continues` for an app that is restored from a backup with this record and this time. */
export const periodsUntil = (
  { created_at: createdAt, continues }: AppLifetime,
  until: number,
): AppRecord['continues'] => [...(continues ?? []), { from: createdAt ?? 0, until }];

/**
 * Returns whether a snapshot with this date (Unix milliseconds) has the data of an earlier volume
 * of the same name, which this app or an earlier one has removed. Such a snapshot is not a replica of this app.
 */
export const isEarlierData = (
  { earlier_data: earlier }: Pick<AppRecord, 'earlier_data'>,
  { volume, at }: { volume: string; at: number },
): boolean => earlier?.some((each) => each.volume === volume && at <= each.until) ?? false;
