import { filterReleasesForTenant } from '../../access/response-filters.ts';
import { type AccessRules, byNameOrAll, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const RELEASE_ACCESS_RULES: AccessRules = {
  Releases: {
    does: 'list releases',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: filterReleasesForTenant },
  },
  // Viewers may not read an app's source code.
  ReleaseChanges: { does: 'compare releases', staff: WRITERS, tenant: ownApp },
};
