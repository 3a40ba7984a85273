import { isDeepStrictEqual } from 'node:util';
import { durableOf } from '../app/durable.ts';
import type { AppRecord } from '../app/record.ts';
import { createAppFilter } from '../cluster/app-queries.ts';
import { type ClusterView, recordOf } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';

/** Returns the app for Caddy with the protected sites and the durable writes of its record. */
export function withProtectionOf(app: CaddyApp, record: AppRecord): CaddyApp {
  const protectedSites = record.protection?.length ? record.protection.map(({ site }) => site) : undefined;
  const durable = durableOf(record);
  const isUnchanged = isDeepStrictEqual([app.protectedSites, app.durable], [protectedSites, durable]);
  return isUnchanged ? app : { ...app, protectedSites, durable };
}

/**
 * Returns the last good parts with the protection of the current records, so that an app in
 * quarantine does not stay public. The part of an unreadable record retains its protection.
 */
export function withCurrentProtection(
  parts: ReadonlyMap<string, CaddyApp>,
  view: ClusterView,
): ReadonlyMap<string, CaddyApp> {
  const wereProtected = [...parts.values()].filter(
    ({ protectedSites, durable }) => protectedSites ?? durable,
  );
  const affected = [...wereProtected, ...protectedAppsIn(view)];
  if (affected.length === 0) return parts;
  const current = new Map(parts);
  for (const { name } of affected) {
    const [part, record] = [parts.get(name), recordOf(view, name)];
    if (part && record) current.set(name, withProtectionOf(part, record));
  }
  return current;
}

const protectedAppsIn = createAppFilter(({ record }) => record.protection?.length || durableOf(record));
