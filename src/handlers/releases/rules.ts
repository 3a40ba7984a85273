import { filterReleasesForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byNameOrAll, READERS } from '../../access/rules.ts';

export const RELEASE_ACCESS_RULES: AccessRules = {
  Releases: {
    does: 'list releases',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterReleasesForTenant },
  },
};
