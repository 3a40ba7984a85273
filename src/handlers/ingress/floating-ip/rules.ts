import { type AccessRules, ADMINS_ONLY, READERS } from '../../../access/rules.ts';

export const FLOATING_IP_ACCESS_RULES: AccessRules = {
  FloatingIp: { does: 'read the floating IP', staff: READERS },
  SetFloatingIp: { does: 'change the floating IP', staff: ADMINS_ONLY },
};
