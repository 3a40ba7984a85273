import { type AccessRules, byNameOrAll, noApps, READERS } from '../../access/rules.ts';

/** The handlers apply a tenant's limits, because only they have the templates. */
export const CATALOG_ACCESS_RULES: AccessRules = {
  Catalog: { does: 'list templates', staff: READERS, tenant: noApps },
  Template: { does: 'read templates', staff: READERS, tenant: { targetApps: byNameOrAll } },
  TemplateLogos: { does: 'list templates', staff: READERS, tenant: noApps },
};
