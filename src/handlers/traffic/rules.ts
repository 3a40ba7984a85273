import { type AccessRules, ownApp, WRITERS } from '../../access/rules.ts';

export const TRAFFIC_ACCESS_RULES: AccessRules = {
  Block: { does: 'block clients', staff: WRITERS, tenant: ownApp },
};
