import { type AccessRules, byName, ownApp, type TenantCaller, WRITERS } from '../../access/rules.ts';
import { CoveyError } from '../../lib/errors.ts';

/**
 * Limits a tenant to files in volumes. A release directory would reveal how the node confines the
 * tenant's containers.
 */
function assertVolumeFiles(
  { release, fromBackup }: { release: boolean; fromBackup: boolean },
  { tenant }: TenantCaller,
): void {
  if (fromBackup)
    throw new CoveyError('denied', `${tenant.name} may not read files from backups.`, {
      hint: 'Ask an operator of the cluster to do this.',
    });
  if (!release) return;
  throw new CoveyError('denied', `${tenant.name} may not read files from release directories.`, {
    hint: "Use git to read the files of the release's commit.",
  });
}

/** Viewers may read logs but not files, because an app's data contains its users' passwords. */
export const FILE_ACCESS_RULES: AccessRules = {
  Files: {
    does: 'read files from volumes',
    staff: WRITERS,
    tenant: { targetApps: byName, within: assertVolumeFiles },
  },
  CopyIn: {
    does: 'copy files into apps',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
  CopyOut: { does: 'copy files out of apps', staff: WRITERS, tenant: ownApp },
};
