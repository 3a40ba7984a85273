import { nameInAddress } from './identity.ts';
import type { AppRecord } from './record.ts';

/**
 * Whether the app's compose project is only its name, without a hash. A node may then have a
 * project of the same name that covey has not started.
 */
export const hasPlainProject = ({ repo_url: repo, trial }: Pick<AppRecord, 'repo_url' | 'trial'>): boolean =>
  nameInAddress(repo) !== undefined && !trial;

/** Returns the field that makes a `clear` step spare such a project. */
export const clearScopeOf = (record: AppRecord): { onlyManaged?: true } =>
  hasPlainProject(record) ? { onlyManaged: true } : {};

/** Whether covey started the container, which is the case if it belongs to a release directory. */
export const isManagedContainer = ({ workingDir }: { workingDir: string }, deployRoot: string): boolean =>
  workingDir.startsWith(`${deployRoot}/`);
