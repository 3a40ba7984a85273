import { type AccessRules, noApps, READERS } from '../../access/rules.ts';

export const CERTIFICATE_ACCESS_RULES: AccessRules = {
  RootCertificate: { does: 'download the root certificate', staff: READERS, tenant: noApps },
};
