import { type AccessRules, WRITERS } from '../../access/rules.ts';

export const INGRESS_ACCESS_RULES: AccessRules = {
  WithdrawTraffic: { does: 'drain nodes', staff: WRITERS },
};
