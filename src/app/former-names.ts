import { z } from 'zod';
import { FORMER_NAMES_PREFIX } from './keys.ts';
import { type AppLifetime, lifetimeStartOf } from './lifetime.ts';

export const appRenameSchema = z.object({
  from: z.string(),
  to: z.string(),
  at: z.number(),
  since: z.number().optional(),
});

/**
 * One rename of an app. `since` is the time from which the app had the name `from`, if that is known.
 * Times are in Unix milliseconds.
 */
export type AppRename = z.output<typeof appRenameSchema>;

/** Returns the renames that led to an app's name, oldest first. */
export function renamesOf(app: string, lifetime: AppLifetime): AppRename[] {
  const all = lifetime.former_names ?? [];
  return all.map(({ name, until }, index) => {
    const since = all[index - 1]?.until ?? lifetimeStartOf(lifetime);
    return { from: name, to: all[index + 1]?.name ?? app, at: until, ...(since && { since }) };
  });
}

/**
 * Returns the later renames of the app that was named `name` at the time `at`, oldest first. A name
 * that is reused after a rename or a destroy belongs to another app from then on.
 */
export function renamesSince(name: string, at: number, renames: readonly AppRename[]): AppRename[] {
  const [next] = renames
    .filter((rename) => rename.from === name && rename.at > at && (rename.since ?? 0) <= at)
    .toSorted((one, other) => one.at - other.at);
  return next === undefined ? [] : [next, ...renamesSince(next.to, next.at, renames)];
}

/** Returns the latest name of the app that was named `name` at the time `at`. */
export const currentNameOf = (name: string, at: number, renames: readonly AppRename[]): string =>
  renamesSince(name, at, renames).at(-1)?.to ?? name;

/**
 * Returns the Consul entry that retains an app's renames after its record is removed, or none if it
 * was never renamed. The key includes a time, because a later app may have the same name.
 */
export function formerNamesEntries(app: string, lifetime: AppLifetime): { key: string; value: string }[] {
  const renames = renamesOf(app, lifetime);
  const last = renames.at(-1);
  return last ? [{ key: `${FORMER_NAMES_PREFIX}${app}@${last.at}`, value: JSON.stringify(renames) }] : [];
}
