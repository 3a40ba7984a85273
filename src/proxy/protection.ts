import { isDeepStrictEqual } from 'node:util';
import type { AppRecord } from '../app/record.ts';
import { createAppFilter } from '../cluster/app-queries.ts';
import { type ClusterView, recordOf } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';

/** Returns the app for Caddy with the protected sites of its record. */
export function withProtectedSites(app: CaddyApp, { protection }: AppRecord): CaddyApp {
  const protectedSites = protection?.length ? protection.map(({ site }) => site) : undefined;
  return isDeepStrictEqual(app.protectedSites, protectedSites) ? app : { ...app, protectedSites };
}

/**
 * Returns the last good parts with the protection of the current records, so that an app in
 * quarantine does not stay public. The part of an unreadable record retains its protection.
 */
export function withCurrentProtection(
  parts: ReadonlyMap<string, CaddyApp>,
  view: ClusterView,
): ReadonlyMap<string, CaddyApp> {
  const wereProtected = [...parts.values()].filter(({ protectedSites }) => protectedSites);
  const affected = [...wereProtected, ...protectedAppsIn(view)];
  if (affected.length === 0) return parts;
  const current = new Map(parts);
  for (const { name } of affected) {
    const [part, record] = [parts.get(name), recordOf(view, name)];
    if (part && record) current.set(name, withProtectedSites(part, record));
  }
  return current;
}

const protectedAppsIn = createAppFilter(({ record }) => record.protection?.length);
