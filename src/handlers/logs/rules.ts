import { type AccessRules, ownApp, READERS } from '../../access/rules.ts';

export const LOG_ACCESS_RULES: AccessRules = {
  SearchLogs: { does: 'read logs', staff: READERS, tenant: ownApp },
  Requests: { does: 'read logs', staff: READERS, tenant: ownApp },
};
