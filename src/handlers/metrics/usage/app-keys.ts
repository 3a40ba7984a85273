import type { AppRecord } from '../../../app/record.ts';
import { appIn, type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { SeriesEntries } from './series-store.ts';

/**
 * Identifies the history of an app. It includes the owner, so that a node that has missed a destroy
 * never returns the history to the next tenant who uses the name.
 */
export interface OwnedAppName {
  app: string;
  /** Empty for an operator's app. */
  owner: string;
}

export const ownerIn = (record: AppRecord | undefined): string => record?.owner ?? '';

/** Returns the store key of an app, or of one of its sites. The former is a prefix of the latter. */
export const usageKeyOf = ({ app, owner }: OwnedAppName, host = ''): string => `${app}\t${owner}\t${host}`;

export function parseUsageKey(key: string): OwnedAppName & { host: string } {
  const [app = '', owner = '', host = ''] = key.split('\t');
  return { app, owner, host };
}

/** Moves the history of renamed apps to their new names, and drops that of destroyed apps. */
export function reconcileUsageKeys({ entries }: SeriesEntries, view: Pick<ClusterView, 'apps'>): void {
  for (const [key, entry] of [...entries]) {
    const { app, owner, host } = parseUsageKey(key);
    const current = appIn(view, app);
    if (current && ('error' in current || ownerIn(current.record) === owner)) continue;
    entries.delete(key);
    const renamed = recordedAppsIn(view).find(
      ({ record }) =>
        ownerIn(record) === owner &&
        record.former_names?.some(({ name, until }) => name === app && until > entry.createdAt),
    );
    if (renamed) entries.set(usageKeyOf({ app: renamed.name, owner }, host), entry);
  }
}
