import { createHash } from 'node:crypto';
import { z } from 'zod';
import { memoizeByObject } from '../../lib/memoize.ts';
import type { AppRecord } from '../record.ts';
import { type RecordTexts, routesInRecordTexts } from './old-routes.ts';
import { type AppRoutes, releaseRoutesSchema } from './routes.ts';

/** The fields of a record that determine its routes. */
export type RoutedRecord = RecordTexts & Pick<AppRecord, 'deploy_id' | 'routes'>;

const storedRoutesSchema = releaseRoutesSchema.extend({ digest: z.string() });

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
  return routes ? { ...others, routes: { digest: digestOf(record), ...routes } } : others;
}

/** Returns an app's routes. They are partial if the record has none for its release. The record must not change. */
export const routesOf = memoizeByObject((record: RoutedRecord): AppRoutes => {
  const stored = storedRoutesSchema.safeParse(record.routes).data;
  if (stored === undefined || stored.digest !== digestOf(record)) return routesInRecordTexts(record);
  const { digest: _, ...routes } = stored;
  return routes;
});
