import { filterEventsForTenant, MAX_LIST_LIMIT } from '../../../access/response-filters.ts';
import { type AccessRules, isValidLimit, noApps, READERS, WRITERS } from '../../../access/rules.ts';

export const EVENT_BRIDGE_ACCESS_RULES: AccessRules = {
  Events: {
    does: 'list events',
    staff: READERS,
    tenant: {
      ...noApps,
      rewriteRequest: (request) => (isValidLimit(request) ? { ...request, limit: MAX_LIST_LIMIT } : request),
      filterResponse: filterEventsForTenant,
    },
  },
  Event: { does: 'fire events', staff: WRITERS },
};
