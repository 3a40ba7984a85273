// A backup can be older than an app's rules. A destroy therefore keeps the record of a restricted app, so
// that a restore does not open what was closed.
import { DESTROYED_RECORD_PREFIX } from './keys.ts';
import { lifetimeStartOf } from './lifetime.ts';
import type { AppRecord } from './record.ts';

export const destroyedRecordKey = (app: string): string => `${DESTROYED_RECORD_PREFIX}${app}`;

/** Previews have no backups. */
export const isKeptAfterDestroy = (record: AppRecord): boolean =>
  !record.trial &&
  [record.protection, record.port_protection, record.settings?.unpublished].some((list) => list?.length);

/** Whether two records belong to one app, and not to two apps that have had the same name. */
export const isSameApp = (one: AppRecord, other: AppRecord): boolean =>
  (lifetimeStartOf(one) ?? 0) === (lifetimeStartOf(other) ?? 0);
