import { type AccessRules, noApps, READERS } from '../../access/rules.ts';

export const SITE_ACCESS_RULES: AccessRules = {
  // The request names a host instead of an app, so the handler compares the owner.
  CheckDomain: { does: 'check domains', staff: READERS, tenant: noApps },
};
