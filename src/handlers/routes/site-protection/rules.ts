import { type AccessRules, ownApp, READERS, WRITERS } from '../../../access/rules.ts';

export const SITE_PROTECTION_ACCESS_RULES: AccessRules = {
  Protect: { does: 'change the protection of sites', staff: WRITERS, tenant: ownApp },
  OpenSite: { does: 'open protected sites', staff: READERS, tenant: ownApp },
};
