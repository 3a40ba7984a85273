import { createHash } from 'node:crypto';
import { z } from 'zod';
import { memoizeByObject } from '../../lib/memoize.ts';
import type { AppRecord } from '../record.ts';
import { type RecordTexts, routesInRecordTexts } from './old-routes.ts';
import { type AppRoutes, releaseRoutesSchema } from './routes.ts';

/** The fields of a record that determine its routes. */
export type RoutedRecord = RecordTexts & Pick<AppRecord, 'deploy_id' | 'routes'>;

const storedRoutesSchema = releaseRoutesSchema.extend({
  digest: z.string(),
  /** True if the sites and HAProxy's ports are left out, because the record's texts have them too. */
  is_short: z.boolean().optional(),
});

/** A Consul value is limited to 512 kB, and an operation's journal contains the record several times. */
const MAX_COMPLETE_ROUTES_BYTES = 16 * 1024;

/**
 * Identifies the release that stored routes describe. A coordinator of 0.5.0 carries the field over to
 * the next release, and an operator can edit the texts.
 */
const digestOf = ({ deploy_id: id, caddyfile, haproxy, ct }: RoutedRecord): string =>
  createHash('sha256')
    .update(JSON.stringify([id, caddyfile, haproxy, ct]))
    .digest('hex')
    .slice(0, 16);

/** Returns the record with the routes of its release. A master of 0.5.0 reports none. */
export function withStoredRoutes(record: AppRecord, routes: AppRoutes | undefined): AppRecord {
  const { routes: _, ...others } = record;
  if (routes === undefined) return others;
  const isShort = Buffer.byteLength(JSON.stringify(routes)) > MAX_COMPLETE_ROUTES_BYTES;
  const short = isShort && { sites: [], ports: routes.ports.filter(({ entry }) => !entry), is_short: true };
  return { ...others, routes: { digest: digestOf(record), ...routes, ...short } };
}

/** Returns an app's routes. They are partial if the record has none for its release. The record must not change. */
export const routesOf = memoizeByObject((record: RoutedRecord): AppRoutes => {
  const stored = storedRoutesSchema.safeParse(record.routes).data;
  if (stored === undefined || stored.digest !== digestOf(record)) return routesInRecordTexts(record);
  const { digest: _, is_short: isShort, ...routes } = stored;
  if (!isShort) return routes;
  const { sites, ports } = routesInRecordTexts(record);
  return { ...routes, sites, ports: [...ports, ...routes.ports] };
});

/** Returns the node ports that HAProxy opens for the `ports` of an app with settings. */
export const forwardedPortsOf = (record: RoutedRecord): number[] => [
  ...new Set(
    routesOf(record).ports.flatMap(({ kind, entry, published }) =>
      kind === 'port' && entry ? [published] : [],
    ),
  ),
];

/** Whether the app has a HAPROXY entry that covey has not generated, even an unreadable one. */
export const hasWrittenHaproxy = (record: RoutedRecord): boolean =>
  Object.keys(record.haproxy).some(
    (name) => !routesOf(record).ports.some(({ kind, entry }) => kind === 'port' && entry === name),
  );
