import { type AccessRules, ownApp, WRITERS } from '../../../access/rules.ts';

export const LIFECYCLE_ACCESS_RULES: AccessRules = {
  Stop: { does: 'stop apps', staff: WRITERS, tenant: ownApp },
  Start: { does: 'start apps', staff: WRITERS, tenant: ownApp },
  Restart: { does: 'restart apps', staff: WRITERS, tenant: ownApp },
};
