import { type AccessRules, ownApp, READERS } from '../../access/rules.ts';

export const USAGE_ACCESS_RULES: AccessRules = {
  Traffic: { does: 'view traffic statistics', staff: READERS, tenant: ownApp },
  Loads: { does: 'view the load of nodes', staff: READERS },
};
