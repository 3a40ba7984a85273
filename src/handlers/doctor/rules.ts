import { type AccessRules, ADMINS_ONLY, READERS } from '../../access/rules.ts';

export const DOCTOR_ACCESS_RULES: AccessRules = {
  Doctor: { does: 'run diagnostics on nodes', staff: READERS },
  PeerLog: { does: 'read the logs of peers', staff: ADMINS_ONLY },
};
