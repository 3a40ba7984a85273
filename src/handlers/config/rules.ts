import { type AccessRules, ADMINS_ONLY, noApps, READERS } from '../../access/rules.ts';

export const CONFIG_ACCESS_RULES: AccessRules = {
  Config: { does: 'read the cluster settings', staff: READERS },
  SetConfig: { does: 'change the cluster settings', staff: ADMINS_ONLY },
  // The handler allows changes only for admins.
  BaseDomain: { does: 'read the base domain', staff: READERS, tenant: noApps },
};
