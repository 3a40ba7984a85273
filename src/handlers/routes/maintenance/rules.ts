import { type AccessRules, ownApp, WRITERS } from '../../../access/rules.ts';

export const MAINTENANCE_ACCESS_RULES: AccessRules = {
  Maintenance: { does: 'change the maintenance mode of apps', staff: WRITERS, tenant: ownApp },
};
