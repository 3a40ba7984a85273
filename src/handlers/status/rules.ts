import { filterAppsForTenant, filterStatusForTenant } from '../../access/response-filters.ts';
import { type AccessRules, ALL_STAFF, noApps, ownApp, READERS } from '../../access/rules.ts';

export const STATUS_ACCESS_RULES: AccessRules = {
  Apps: { does: 'list apps', staff: READERS, tenant: { ...noApps, filterResponse: filterAppsForTenant } },
  App: { does: 'inspect apps', staff: READERS, tenant: ownApp },
  Status: {
    does: 'view the status',
    staff: ALL_STAFF,
    tenant: { ...noApps, filterResponse: filterStatusForTenant },
  },
};
