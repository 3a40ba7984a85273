import { type AccessRules, WRITERS } from '../../../access/rules.ts';

export const PLACEMENT_ACCESS_RULES: AccessRules = {
  Cordon: { does: 'cordon nodes', staff: WRITERS },
};
