import {
  type AccessRules,
  ADMINS_ONLY,
  byName,
  READERS,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import { CoveyError } from '../../lib/errors.ts';
import { cloneRule } from '../volumes/index.ts';

/**
 * Tenants may not restore backups, which could contain data of an earlier app with the same name.
 */
function assertNotFromBackup({ fromBackup }: { fromBackup: boolean }, { tenant }: TenantCaller): void {
  if (!fromBackup) return;
  throw new CoveyError('denied', `${tenant.name} may not restore from backups.`, {
    hint: 'Ask an operator of the cluster to do this.',
  });
}

export const restoreRule = {
  targetApps: byName,
  within: (request: { to: string; fromBackup: boolean }, caller: TenantCaller): void => {
    assertNotFromBackup(request, caller);
    cloneRule.within(request, caller);
  },
};

export const BACKUP_ACCESS_RULES: AccessRules = {
  Restore: { does: 'restore volumes', staff: WRITERS, tenant: restoreRule },
  // The source may be destroyed, so the handler checks who owned it.
  RestoreInto: {
    does: 'restore volumes',
    staff: WRITERS,
    tenant: { targetApps: byName, within: assertNotFromBackup },
  },
  OpenMoment: {
    does: 'open earlier states of apps',
    staff: WRITERS,
    tenant: { targetApps: byName, within: assertNotFromBackup },
  },
  // Not for tenants: a backup can contain the secrets of an earlier app with the same name.
  Backup: { does: 'create backups', staff: WRITERS },
  BackupCluster: { does: "back up Consul's data", staff: WRITERS },
  // The restored data controls access.
  RestoreCluster: { does: 'restore users and tokens', staff: ADMINS_ONLY },
  ProveBackup: { does: 'verify backups', staff: WRITERS },
  Backups: { does: 'list backups', staff: READERS },
  BackupStore: { does: 'view the backup store', staff: READERS },
  SetBackupStore: { does: 'configure the backup store', staff: WRITERS },
};
