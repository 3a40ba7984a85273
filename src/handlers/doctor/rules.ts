import { type AccessRules, READERS } from '../../access/rules.ts';

export const DOCTOR_ACCESS_RULES: AccessRules = {
  Doctor: { does: 'run diagnostics on nodes', staff: READERS },
};
