import { filterVolumesForTenant } from '../../access/response-filters.ts';
import {
  type AccessRules,
  byName,
  byNameOrAll,
  noApps,
  ownApp,
  READERS,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import { CoveyError } from '../../lib/errors.ts';

export const cloneRule = {
  targetApps: byName,
  within: ({ to }: { to: string }, { tenant, found }: TenantCaller): void => {
    const [app] = found;
    if (to === '' || app === undefined || to.startsWith(`${app.project}_`)) return;
    throw new CoveyError('denied', `${tenant.name} may not write to the volume ${to}.`, {
      hint: `Use a name that starts with "${app.project}_", like the volumes of ${app.name}.`,
    });
  },
};

export const VOLUME_ACCESS_RULES: AccessRules = {
  Snapshot: { does: 'create snapshots', staff: WRITERS, tenant: ownApp },
  // The app may be destroyed, so the handler checks who owned it.
  DeleteSnapshots: { does: 'delete snapshots', staff: WRITERS, tenant: noApps },
  Clone: { does: 'copy volumes', staff: WRITERS, tenant: cloneRule },
  Snapshots: { does: 'list snapshots', staff: READERS, tenant: ownApp },
  Volumes: {
    does: 'list volumes',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterVolumesForTenant },
  },
};
