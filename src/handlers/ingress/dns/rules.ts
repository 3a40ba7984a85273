import { type AccessRules, ADMINS_ONLY, READERS } from '../../../access/rules.ts';

export const DNS_ACCESS_RULES: AccessRules = {
  Dns: { does: 'read the DNS settings', staff: READERS },
  SetDns: { does: 'change the DNS settings', staff: ADMINS_ONLY },
};
