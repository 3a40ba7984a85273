import { filterClusterEventForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byNameOrAll, READERS } from '../../access/rules.ts';

export const EVENT_ACCESS_RULES: AccessRules = {
  Watch: {
    does: 'watch the cluster',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterClusterEventForTenant },
  },
};
