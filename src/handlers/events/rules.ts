import { filterClusterEventForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byNameOrAll, READERS, WRITERS } from '../../access/rules.ts';

export const EVENT_ACCESS_RULES: AccessRules = {
  TestNotification: { does: 'send test notifications', staff: WRITERS },
  Watch: {
    does: 'watch the cluster',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterClusterEventForTenant },
  },
};
