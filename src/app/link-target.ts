import { hadNameAt, lifetimeStartOf, nameAt } from './lifetime.ts';
import type { AppLink } from './links.ts';
import type { NamedRecord } from './record.ts';

/** Returns the fields that identify an app as the target of a link. `now` is in Unix milliseconds. */
export const linkTargetFieldsOf = (
  { name, record }: NamedRecord,
  now: number,
): Pick<AppLink, 'app' | 'at' | 'origin'> => ({
  app: name,
  // The clock of the node that renamed the target may be ahead of this one.
  at: Math.max(now, ...(record.former_names ?? []).map(({ until }) => until)),
  origin: lifetimeStartOf(record) ?? 0,
});

/** Returns whether this is the app that the link was made to, and not another one with its name. */
export function isLinkTarget({ app, at, origin }: AppLink, { name, record }: NamedRecord): boolean {
  if (typeof origin !== 'number') return hadNameAt(name, record, { name: app, at });
  return origin === (lifetimeStartOf(record) ?? 0) && nameAt(name, record, at) === app;
}
