import { type AccessRules, ADMINS_ONLY, READERS, WRITERS } from '../../access/rules.ts';

export const INGRESS_ACCESS_RULES: AccessRules = {
  WithdrawTraffic: { does: 'drain nodes', staff: WRITERS },
  Dns: { does: 'read the DNS settings', staff: READERS },
  SetDns: { does: 'change the DNS settings', staff: ADMINS_ONLY },
  FloatingIp: { does: 'read the floating IP', staff: READERS },
  SetFloatingIp: { does: 'change the floating IP', staff: ADMINS_ONLY },
};
