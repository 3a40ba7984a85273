import { filterRenderForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byName, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const ROUTE_ACCESS_RULES: AccessRules = {
  // Not for viewers: a CADDYFILE can contain secrets.
  Render: {
    does: 'view the proxy configuration',
    staff: WRITERS,
    tenant: { targetApps: byName, filterResponse: filterRenderForTenant },
  },
  Maintenance: { does: 'change the maintenance mode of apps', staff: WRITERS, tenant: ownApp },
  Protect: { does: 'change the protection of sites', staff: WRITERS, tenant: ownApp },
  OpenSite: { does: 'open protected sites', staff: READERS, tenant: ownApp, siteUser: true },
};
