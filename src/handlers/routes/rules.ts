import { filterRenderForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byName, WRITERS } from '../../access/rules.ts';

export const ROUTE_ACCESS_RULES: AccessRules = {
  // Not for viewers: a CADDYFILE can contain secrets.
  Render: {
    does: 'view the proxy configuration',
    staff: WRITERS,
    tenant: { targetApps: byName, filterResponse: filterRenderForTenant },
  },
};
