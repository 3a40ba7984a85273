import { nameInAddress } from './identity.ts';
import type { AppRecord } from './record.ts';

/**
 * Whether the app's compose project is only its name, without a hash. Any node may then have a project
 * of that name that someone has started by hand.
 */
export const hasPlainProject = ({ repo_url: repo, trial }: Pick<AppRecord, 'repo_url' | 'trial'>): boolean =>
  nameInAddress(repo) !== undefined && !trial;

/** Returns the field that makes a `clear` step spare such a project. */
export const clearScopeOf = (record: AppRecord): { onlyManaged?: true } =>
  hasPlainProject(record) ? { onlyManaged: true } : {};

export const isManagedContainer = ({ workingDir }: { workingDir: string }, deployRoot: string): boolean =>
  workingDir.startsWith(`${deployRoot}/`);
