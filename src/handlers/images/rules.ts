import { filterOutdatedForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byNameOrAll, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const IMAGE_ACCESS_RULES: AccessRules = {
  Outdated: {
    does: 'list outdated images',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterOutdatedForTenant },
  },
  ScheduleUpdates: { does: 'schedule updates', staff: WRITERS, tenant: ownApp },
};
