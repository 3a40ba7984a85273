import { type AccessRules, READERS, WRITERS } from '../../../access/rules.ts';

export const RECORD_ACCESS_RULES: AccessRules = {
  Records: { does: 'compare records', staff: READERS },
  SettleRecords: { does: 'resolve record conflicts', staff: WRITERS },
};
