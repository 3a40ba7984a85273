import { nameInAddress } from './identity.ts';
import type { AppRecord } from './record.ts';

/**
 * Whether the app's compose project is only its name, without a hash. A node may then have a
 * project of the same name that covey has not started.
 */
export function hasPlainProject(
  record: Pick<AppRecord, 'repo_url' | 'trial' | 'former_names' | 'restored_from'>,
): boolean {
  const hasChosenName = Boolean(record.former_names?.length || record.restored_from);
  return (nameInAddress(record.repo_url) !== undefined || hasChosenName) && !record.trial;
}

/** Returns the field that makes a `clear` step spare such a project. */
export const clearScopeOf = (record: AppRecord): { onlyManaged?: true } =>
  hasPlainProject(record) ? { onlyManaged: true } : {};

/** Whether covey started the container, which is the case if it belongs to a release directory. */
export const isManagedContainer = ({ workingDir }: { workingDir: string }, deployRoot: string): boolean =>
  workingDir.startsWith(`${deployRoot}/`);
