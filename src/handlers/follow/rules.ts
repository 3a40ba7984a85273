import { type AccessRules, ownApp, WRITERS } from '../../access/rules.ts';

export const FOLLOW_ACCESS_RULES: AccessRules = {
  Follow: { does: 'configure automatic deploys', staff: WRITERS, tenant: ownApp },
};
